package gateway

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport/transporttest"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// port is a Server with stubs for the services.
type port struct {
	t *testing.T
	*transporttest.Port
}

func newPort(t *testing.T) port {
	var goroutines sync.WaitGroup
	s := NewServer(Config{
		Methods: transporttest.Methods,
		Routes: []Routes{
			RoutesOf(gw.RegisterKVHandlerClient, pb.NewKVClient),
			RoutesOf(gw.RegisterWatchHandlerClient, pb.NewWatchClient),
		},
		Mux:              http.NewServeMux(),
		HandshakeTimeout: nettest.Timeout,
		StallTime:        nettest.Timeout,
		Warnings:         guard.NewWarnings(slog.New(slog.DiscardHandler)),
		Conns:            &goroutines,
	})
	p := port{t, transporttest.Listen(t, s.NewConn)}
	goroutines.Go(func() { _ = s.Serve(p) }) // returns when the server is closed
	t.Cleanup(func() {
		require.NoError(t, s.Close())
		goroutines.Wait() // net/http keeps a connection for half a second after refusing a request
	})
	return p
}

// exchange sends a request on a new connection, and returns the header of the response.
func (p port) exchange(request string) *http.Response {
	client, _ := p.Dial()
	_, err := io.WriteString(client, request)
	require.NoError(p.t, err)
	response, err := http.ReadResponse(bufio.NewReader(client), nil)
	require.NoError(p.t, err)
	return response
}

func postHeader(path string, length int) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: n0\r\nContent-Length: %d\r\n\r\n", path, length)
}

func (p port) post(path, body string) *http.Response {
	return p.exchange(postHeader(path, len(body)) + body)
}

// Limit: Header of an HTTP request to the etcd port
func TestServer_LimitsTheHeaderButNotTheLinesOfTheBody(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	const get = "GET /version HTTP/1.1\r\nHost: n0\r\n"
	manyLines := p.exchange(get + strings.Repeat("a:\n", 1000) + "\r\n")
	require.Equal(t, http.StatusBadRequest, manyLines.StatusCode)
	longLine := p.exchange(get + "a: " + strings.Repeat("a", 2*transport.MaxHeaderBytes) + "\r\n\r\n")
	require.Equal(t, http.StatusRequestHeaderFieldsTooLarge, longLine.StatusCode)
	longBody := p.post("/v3/kv/range", strings.Repeat("\n", 5000)+`{"key":"eA=="}`)
	require.Equal(t, http.StatusOK, longBody.StatusCode)
	p.AwaitAllReleased()
}

func TestRequest_IsChargedFromItsFirstByteUntilTheClientDisconnects(t *testing.T) {
	t.Parallel()
	p := newPort(t)
	client, _ := p.Dial()
	_, err := io.WriteString(client, postHeader("/v3/kv/put", 100_000)+"{")
	require.NoError(t, err)
	nettest.Eventually(t, "the request is charged", func() bool {
		return p.Held("medium_requests") == etcdlimits.JSONCopies*100_000+flatStructureBytes
	})
	require.NoError(t, client.Close())
	p.AwaitAllReleased()
}
