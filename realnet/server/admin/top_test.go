package admin

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// Any local user could listen on that port, and would receive the token of the caller.
func TestTop_DoesNotDialTheLoopbackPortOfAnotherMachine(t *testing.T) {
	errDialled := errors.New("dialled")
	s := &Server{cfg: Config{Name: "n0", Nodes: peer.Nodes{{Name: "n0", IPs: []string{"192.0.2.1"}}}}}
	s.cfg.AdminDialer.Connect = func(context.Context, string, string) (net.Conn, error) { return nil, errDialled }
	fetch := func(ip, adminIP string, port int) error {
		m := &clusterinfo.Member{Name: "n1", IPs: []string{ip}, AdminIP: adminIP, AdminPort: port}
		_, err := s.fetchClients(t.Context(), m, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/top", nil))
		return err
	}
	require.ErrorContains(t, fetch("192.0.2.2", "", 4080), "admin_ip")
	require.ErrorContains(t, fetch("192.0.2.2", "192.0.2.2", 0), "admin_port")
	require.ErrorIs(t, fetch("192.0.2.2", "0.0.0.0", 4080), errDialled)
	require.ErrorIs(t, fetch("192.0.2.1", "", 4080), errDialled, "on the same machine")
	require.ErrorIs(t, fetch("127.0.0.2", "", 4080), errDialled, "on the same machine")
}
