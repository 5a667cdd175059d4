package etcd

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

func TestSharedPort_ServesTheNativeProtocolAsStrictlyAsTheClientPort(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{Connections: 8}, func(cfg *server.Config) {
		cfg.Nodes[0].ClientPort = cfg.Nodes[0].EtcdPort
		cfg.TLS.ValidateService = true
	})
	dial := func(config *tls.Config) *client.Client {
		native, err := client.New(client.Config{Cluster: "ricky", TLS: config, DialTimeout: nettest.Timeout,
			ResponseTimeout: nettest.Timeout, Nodes: []client.Node{{Name: "n0", Addresses: []string{c.address(0)}}}})
		require.NoError(t, err)
		t.Cleanup(func() { _ = native.Close() })
		return native
	}
	_, err := dial(c.tlsOf("root")).Get(c.ctx, "k")
	require.ErrorContains(t, err, "not found")
	_, err = dial(&tls.Config{RootCAs: c.tlsOf("root").RootCAs}).Get(c.ctx, "k")
	require.ErrorContains(t, err, certs.OwnMissing.String())
	_, err = dial(nil).Get(c.ctx, "k")
	require.ErrorContains(t, err, certs.PeerUsesTLS.String())

	for range 8 {
		c.watch(c.dial(0, "root")).create(&pb.WatchCreateRequest{Key: []byte("k")})
	}
	refused := c.dialWeb(0, "root")
	refused.send("GET /version HTTP/1.1\r\nHost: n0\r\n\r\n")
	_, err = refused.in.ReadByte()
	require.Error(t, err, "the slots for operators are only for the native protocol")
	_, err = dial(c.tlsOf("root")).Admin().Ping(c.ctx, "n0")
	require.NoError(t, err)
}

func TestHTTP2_RequestsShareAConnectionWithinTheLimits(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, minMemory)
	socket, conn := c.connectObserved()
	defer socket.Close()
	h2c := &http.Transport{Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
		DialContext: func(context.Context, string, string) (net.Conn, error) { return socket, nil }}
	h2c.Protocols.SetUnencryptedHTTP2(true)
	send := func(method, path string, body io.Reader) *http.Response {
		request, err := http.NewRequestWithContext(c.ctx, method, "http://n0"+path, body)
		require.NoError(t, err)
		response, err := h2c.RoundTrip(request)
		require.NoError(t, err)
		return response
	}
	status := func(method, path, body string) int {
		response := send(method, path, strings.NewReader(body))
		_, err := io.Copy(io.Discard, response.Body)
		require.NoError(t, err)
		return response.StatusCode
	}

	requests, more := io.Pipe()
	go func() { _, _ = fmt.Fprint(more, watchJSON) }()
	watch := send("POST", "/v3/watch", requests)
	require.Equal(t, http.StatusOK, status("POST", "/v3/kv/put", putJSON(1<<20)))
	lines := bufio.NewReader(watch.Body)
	for _, want := range []string{"created", "events"} {
		line, err := lines.ReadString('\n')
		require.NoError(t, err)
		require.Contains(t, line, want)
	}
	require.EqualValues(t, 1, conn.longCalls.Load())
	unread := send("POST", "/v3/kv/range", strings.NewReader(`{"key":"aw=="}`))
	require.Greater(t, c.pool(0, "medium_responses").Held, int64(1<<20))
	require.Equal(t, http.StatusOK, status("GET", "/metrics", ""))
	require.Equal(t, http.StatusTooManyRequests, status("POST", "/v3/kv/put", strings.Repeat(" ", 3<<20+1)))
	require.NoError(t, unread.Body.Close())
	require.NoError(t, watch.Body.Close())
	nettest.Eventually(t, "the calls end", func() bool { return conn.calls.Load() == 0 })
	c.awaitAllReleased(0)

	conn.useUpCalls()
	require.Equal(t, http.StatusTooManyRequests, status("POST", "/v3/kv/put", putJSON(1)))
	require.Equal(t, http.StatusOK, status("GET", "/health", ""))
}
