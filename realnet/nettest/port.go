package nettest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/internal/reserve"
)

// ReservePort returns a TCP port that stays reserved until the test ends. See reserve.Port.
func ReservePort(t *testing.T) int {
	t.Helper()
	port, release, err := reserve.Port()
	require.NoError(t, err)
	t.Cleanup(release)
	return port
}
