package term

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Scripts depend on the exit codes, so this table is a contract.
func TestExitCodes(t *testing.T) {
	for _, c := range []struct {
		err  error
		code int
	}{
		{nil, 0},
		{errors.New("anything"), 1},
		{UsageErrorf("x"), 2},
		{&config.Error{Code: config.ExitSyntax}, 2},
		{&config.Error{Code: config.ExitConfig}, 66},
		{&client.Error{Err: client.ErrNotFound}, 3},
		{&client.Error{Err: client.ErrAssertionFailed}, 4},
		{&client.Error{Err: client.ErrNoMaster, Cause: context.DeadlineExceeded}, 5},
		{&client.Error{Err: client.ErrUnavailable}, 5},
		{&client.Error{Err: client.ErrStale}, 5},
		{&client.Error{Err: client.ErrOutcomeUnknown, Cause: context.DeadlineExceeded}, 6},
		{context.DeadlineExceeded, 6},
		{&client.Error{Err: client.ErrLimit}, 8},
		{Silent(fmt.Errorf("said: %w", client.ErrNoMaster)), 5},
	} {
		require.Equal(t, c.code, ExitCode(c.err), "%v", c.err)
	}
}

// The client recognizes these errors by their texts, and its own tests must not import the replica.
func TestClientRecognizesTheErrorsOfAFullNode(t *testing.T) {
	for _, full := range []error{replica.ErrDiskFull, replica.ErrSizeLimit} {
		require.True(t, (&client.Error{Err: client.ErrLimit, Message: full.Error()}).NoSpace(), full)
	}
}
