package nettest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
)

// ReservePort returns a TCP port that stays reserved until the test ends. See sys.ReservePort.
func ReservePort(t *testing.T) int {
	t.Helper()
	port, release, err := sys.ReservePort()
	require.NoError(t, err)
	t.Cleanup(release)
	return port
}
