package clustercmd

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/adminclient"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func TestServeAlone_UsesTheEndpointOfANodeWithoutACluster(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"serving": true}`)
	}))
	defer server.Close()
	endpoint := config.Node{Name: "m0", IPs: []string{"127.0.0.1"}, ClientPort: server.Listener.Addr().(*net.TCPAddr).Port}

	member := endpoint
	member.MessagingPort = 2380
	require.ErrorIs(t, serveAlone(t.Context(), &config.Config{}, &member), adminclient.ErrNoAdminPort)
	require.NoError(t, serveAlone(t.Context(), &config.Config{}, &endpoint))
}
