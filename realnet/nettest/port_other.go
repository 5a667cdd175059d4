//go:build !linux

package nettest

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
)

// ReservePort returns a TCP port of 127.0.0.1 that is free now. Only on Linux does the port stay
// reserved until the test ends.
func ReservePort(t *testing.T) int {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, l.Close())
	return PortOf(l)
}
