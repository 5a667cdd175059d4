package adminclient

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

// TestConnectError distinguishes a stopped node from a remote node with a local-only admin port.
func TestConnectError(t *testing.T) {
	refused := errors.New("connection refused")
	for _, n := range []config.Node{{IPs: []string{"127.0.0.1"}}, {IPs: []string{"127.0.0.2", "::1"}}, {IPs: []string{"192.0.2.7"}, AdminIP: "192.0.2.7"}} {
		require.ErrorIs(t, connectError(&n, refused), client.ErrUnavailable, "%+v", n)
	}
	require.ErrorIs(t, connectError(&config.Node{IPs: []string{"192.0.2.7"}}, refused), ErrLoopbackOnly)
}
