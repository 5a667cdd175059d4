package datacmd

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

func TestTestAndSet_AMismatchIsAFailedAssertion(t *testing.T) {
	require.Equal(t, 4, term.ExitCode(errNotSwapped))
}

func TestEtcdKeys_ALeaseIsShownAsByEtcdctl(t *testing.T) {
	o := entry(&term.App{}, keyspace.Entry{Key: "k", Version: 1, Lease: 0x094d77aa9e38260f}, false)
	require.Equal(t, "094d77aa9e38260f", o["lease"])
}
