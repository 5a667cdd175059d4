package etcd

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// webConn is an HTTP/1.1 client that a test controls step by step.
type webConn struct {
	t *testing.T
	net.Conn
	in *bufio.Reader
}

func (c *cluster) beginWeb(conn net.Conn) webConn {
	stop := context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	c.t.Cleanup(func() { stop(); _ = conn.Close() })
	return webConn{c.t, conn, bufio.NewReader(conn)}
}

func (c *cluster) dialWeb(node int, user string) webConn {
	config := c.tlsOf(user)
	config.NextProtos = []string{"http/1.1"}
	conn, err := tls.Dial("tcp", c.address(node), config)
	require.NoError(c.t, err)
	require.Equal(c.t, "http/1.1", conn.ConnectionState().NegotiatedProtocol)
	return c.beginWeb(conn)
}

// dialWebObserved is like connectObserved for HTTP/1.1.
func (c *cluster) dialWebObserved() (webConn, *conn) {
	client, server := c.connectObserved()
	return c.beginWeb(client), server
}

func (w webConn) send(text string) {
	w.t.Helper()
	_, err := io.WriteString(w, text)
	require.NoError(w.t, err)
}

func postHeader(path string, length int) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: n0\r\nContent-Length: %d\r\n\r\n", path, length)
}

func chunkedHeader(path string) string {
	return "POST " + path + " HTTP/1.1\r\nHost: n0\r\nTransfer-Encoding: chunked\r\n\r\n"
}

func chunk(text string) string { return fmt.Sprintf("%x\r\n%s\r\n", len(text), text) }

func (w webConn) header() *http.Response {
	w.t.Helper()
	response, err := http.ReadResponse(w.in, nil)
	require.NoError(w.t, err)
	return response
}

// response returns the status code and the body of the next response, separated by a space.
func (w webConn) response() string {
	w.t.Helper()
	response := w.header()
	body, err := io.ReadAll(response.Body)
	require.NoError(w.t, err)
	return fmt.Sprint(response.StatusCode, " ", string(body))
}

func (w webConn) get(path string) string {
	w.t.Helper()
	w.send("GET " + path + " HTTP/1.1\r\nHost: n0\r\n\r\n")
	return w.response()
}

func (w webConn) post(path, body string) string {
	w.t.Helper()
	w.send(postHeader(path, len(body)) + body)
	return w.response()
}

// result decodes the next chunk, which must be exactly one message of a stream.
func (w webConn) result(m proto.Message) {
	w.t.Helper()
	line, err := w.in.ReadString('\n')
	require.NoError(w.t, err)
	length, err := strconv.ParseInt(strings.TrimSpace(line), 16, 32)
	require.NoError(w.t, err)
	text := make([]byte, length+2)
	_, err = io.ReadFull(w.in, text)
	require.NoError(w.t, err)
	require.Equal(w.t, "}\n\r\n", string(text[length-2:]))
	var message struct{ Result json.RawMessage }
	require.NoError(w.t, json.Unmarshal(text, &message))
	require.NoError(w.t, protojson.Unmarshal(message.Result, m))
}

func (w webConn) awaitClosed(c *cluster) {
	w.t.Helper()
	_, _ = io.Copy(io.Discard, w.in)
	require.NoError(w.t, c.ctx.Err(), "the node has kept the connection")
}

func putJSON(valueBytes int) string {
	return `{"key":"aw==","value":"` + base64.StdEncoding.EncodeToString(make([]byte, valueBytes)) + `"}`
}

const watchJSON = `{"create_request":{"key":"aw=="}}`

// Limit: JSON request to the etcd port
func TestHTTP(t *testing.T) {
	t.Parallel()
	shared := newCluster(t, 1, minMemory)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *cluster)
	}{
		{"probes respond like etcd's", testProbes},
		{"probes fail on an unhealthy node", testFailingProbes},
		{"JSON counts as client traffic", testJSONTraffic},
		{"one connection survives errors", testGatewayErrors},
		{"each streamed message is one chunk", testChunks},
		{"a WebSocket carries one call", testWebSockets},
		{"web pages are refused", testCrossSite},
		{"requests are limited", testJSONLimits},
		{"requests wait for memory", testJSONWaits},
		{"transfers hold claims until the client leaves", testJSONTransfers},
		{"the certificate names the user", testHTTPRoles}, // adds the first user, so it must come last
	} {
		t.Run(test.name, func(t *testing.T) {
			c := *shared
			c.t = t
			test.run(t, &c)
		})
		shared.awaitAllReleased(0)
	}
}

func testProbes(t *testing.T, c *cluster) {
	w := c.dialWeb(0, "root")
	for _, probe := range [][2]string{
		{"/version", `200 {"etcdserver":"3.7.0","etcdcluster":"3.7.0","storage":"3.7.0"}`},
		{"/health?exclude=NOSPACE", `200 {"health":"true","reason":""}`},
		{"/livez", "200 ok\n"},
		{"/readyz", "200 ok\n"},
		{"/readyz/non_learner?verbose", "200 [+]non_learner ok\nok\n"},
		{"/readyz?verbose&exclude=non_learner&exclude=data_corruption", "200 [+]serializable_read ok\n[+]linearizable_read ok\nok\n"},
		{"/readyz/nothing", "404 404 page not found\n"},
	} {
		require.Equal(t, probe[1], w.get(probe[0]))
	}
	require.Contains(t, w.get("/metrics"), "\narakoon_is_master 1\n")
}

func testJSONTraffic(t *testing.T, c *cluster) {
	const valueBytes = 3000
	before := c.ports[0].Stats()
	w := c.dialWeb(0, "root")
	require.Regexp(t, "^200 ", w.post("/v3/kv/put", putJSON(valueBytes)))
	require.Regexp(t, "^200 ", w.post("/v3/kv/range", `{"key":"AA==","range_end":"AA=="}`))
	after := c.ports[0].Stats()
	require.InDelta(t, valueBytes, after.BytesIn-before.BytesIn, 200)
	require.InDelta(t, valueBytes, after.BytesOut-before.BytesOut, 200)
}

// unhealthyNode is a learner with a full disk that has lost its master.
type unhealthyNode struct{ backend.Node }

func (unhealthyNode) Clock() core.Time       { return core.Never }
func (unhealthyNode) Status() replica.Status { return replica.Status{DiskFull: true} }

func testFailingProbes(t *testing.T, c *cluster) {
	port := c.ports[0]
	mux := (&Server{cfg: port.cfg, node: unhealthyNode{port.node}}).newPages()
	for _, probe := range [][2]string{
		{"/health", `503 {"health":"false","reason":"ALARM NOSPACE"}`},
		{"/health?exclude=NOSPACE", `503 {"health":"false","reason":"RAFT NO LEADER"}`},
		{"/health?exclude=NOSPACE&serializable=true", `200 {"health":"true","reason":""}`},
		{"/livez", "200 ok"},
		{"/readyz/linearizable_read", "503 [-]linearizable_read failed: etcdserver: no leader"},
		{"/readyz/non_learner", "503 [-]non_learner failed: not supported for learner"},
	} {
		w := httptest.NewRecorder()
		mux.ServeHTTP(w, httptest.NewRequestWithContext(c.ctx, http.MethodGet, probe[0], nil))
		require.Equal(t, probe[1], fmt.Sprint(w.Code, " ", strings.TrimSpace(w.Body.String())))
	}
}

func testGatewayErrors(t *testing.T, c *cluster) {
	w := c.dialWeb(0, "root")
	for _, call := range [][3]string{
		{"/v3/kv/put", ` {"key":"aw==","value":"fSJcfQ==","x":"}\"\\"} trailing`, `^200 .*"revision":`},
		{"/v3beta/kv/range", `{"key":"aw=="}`, `^200 .*"value":"fSJcfQ=="`},
		{"/v3/kv/range", "", `^400 .*key is not provided`},
		{"/v3/kv/range", `{"key":`, `^400 .*"unexpected EOF"`},
		{"/v3/kv/range", `nonsense`, `^400 .*invalid character`},
		{"/v3/kv/range", `{"key":"` + strings.Repeat("!", 100_000) + `"}`, `^400 .*invalid value.{1,300}$`},
		{"/v3/kv/put", `{"key":"aw==","lease":77}`, `^404 .*requested lease not found`},
		{"/v3/lease/keepalive", `{"ID":77} {"ID":78} {"ID":`, `^200 .*"77"}}\n.*"78"}}\n$`},
		{"/v3/maintenance/downgrade", `{}`, `^501 `},
		{"/v3/nothing", `{}`, `^404 .*Not Found`},
	} {
		require.Regexp(t, call[2], w.post(call[0], call[1]))
	}
}

func testChunks(t *testing.T, c *cluster) {
	w, conn := c.dialWebObserved()
	w.send(chunkedHeader("/v3/watch") + chunk(watchJSON))
	require.Equal(t, http.StatusOK, w.header().StatusCode)
	var got pb.WatchResponse
	w.result(&got)
	require.True(t, got.Created)
	require.True(t, conn.slot.Busy())
	w.send(chunk(`{"progress_request":{}}`) + chunk(""))
	w.result(&got)
	require.EqualValues(t, noWatcher, got.WatchId)
	writer := c.dial(0, "root")
	for _, size := range []int{1, 1500, 1700, 3000, 1 << 20} {
		c.put(writer, "k", strings.Repeat("v", size))
		w.result(&got)
		require.Len(t, got.Events[0].Kv.Value, size)
	}
}

func testCrossSite(t *testing.T, c *cluster) {
	plain, _ := c.dialWebObserved()
	encrypted := c.dialWeb(0, "root")
	const post = "POST /v3/maintenance/status HTTP/1.1\r\n"
	for _, request := range [][3]string{
		{post + "Host: etcd.default.svc", "200", "200"},
		{post + "Host: localhost:2379\r\nOrigin: http://localhost:2379", "200", "200"},
		{post + "Host: localhost:2379\r\nOrigin: http://evil.example", "403", "403"},
		{post + "Host: localhost:2379\r\nOrigin: null", "403", "403"},
		{post + "Host: evil.example\r\nOrigin: http://evil.example", "403", "200"},
		{"GET /metrics HTTP/1.1\r\nHost: evil.example\r\nUser-Agent: Mozilla/5.0", "403", "200"},
	} {
		for i, w := range []webConn{plain, encrypted} {
			w.send(request[0] + "\r\n\r\n")
			require.Equal(t, request[1+i], w.response()[:3], request[0])
		}
	}
}

func testJSONLimits(t *testing.T, c *cluster) {
	w := c.dialWeb(0, "root")
	require.Regexp(t, "^200 ", w.post("/v3/kv/put", putJSON(mvcc.DefaultRequestBytes-100)))
	require.Regexp(t, "^429 .*at most", w.post("/v3/kv/put", strings.Repeat(" ", 3<<20+1)))
	const compare = `{"key":"eA==","result":"EQUAL","target":"MOD","mod_revision":0}`
	require.Regexp(t, "^200 ", w.post("/v3/kv/txn", `{"compare":[`+strings.Repeat(compare+",", 127)+compare+`]}`))
	// These requests are incomplete, so the limit on operations must apply before they are decoded.
	require.Regexp(t, "^400 .*too many operations", w.post("/v3/kv/txn", `{"compare":[`+strings.Repeat("{},", 10*etcdlimits.Options{}.Steps())))
	require.Regexp(t, "^400 .*too many operations", w.post("/v3/kv/txn", strings.Repeat(`{"success":[{"request_txn":`, 500)))

	for _, endless := range [][2]string{{"/v3/kv/put", "{}"}, {"/v3/watch", `{"x":"`}} {
		w, _ := c.dialWebObserved()
		w.send(chunkedHeader(endless[0]) + chunk(endless[1]))
		go func() {
			for err := error(nil); err == nil; {
				_, err = io.WriteString(w, chunk(strings.Repeat(" ", 1<<16)))
			}
		}()
		require.Regexp(t, "^429 ", w.response())
		require.NoError(t, w.Close())
	}
}

func testJSONWaits(t *testing.T, c *cluster) {
	release := c.exhaust(admission.Requests, 1<<20, admission.SmallBytes)
	known, unknown, dense := c.dialWeb(0, "root"), c.dialWeb(0, "root"), c.dialWeb(0, "root")
	put := putJSON(30_000)
	known.send(postHeader("/v3/kv/put", len(put)) + put)
	unknown.send(chunkedHeader("/v3/kv/put") + chunk(put) + chunk(""))
	txn := `{"compare":[` + strings.Repeat("{},", 100) + "{}]}" // the text alone needs no claim
	dense.send(postHeader("/v3/kv/txn", len(txn)) + txn)
	nettest.Eventually(t, "the requests wait", func() bool {
		return c.pool(0, "small_requests").Waiting+c.pool(0, "medium_requests").Waiting == 3
	})
	require.Regexp(t, "^200 .*result", c.dialWeb(0, "root").post("/v3/lease/keepalive", `{"ID":1}`))
	release()
	require.Regexp(t, "^200 ", known.response())
	require.Regexp(t, "^200 ", unknown.response())
	require.Regexp(t, "^400 .*key is not provided", dense.response())
}

func testJSONTransfers(t *testing.T, c *cluster) {
	writer := c.dial(0, "root")
	for i := range 12 {
		c.put(writer, fmt.Sprint("l", i), strings.Repeat("v", 1<<20))
	}
	const all = `{"key":"bA==","range_end":"bQ=="}`
	var got pb.RangeResponse
	reader, _ := c.dialWebObserved()
	require.NoError(t, protojson.Unmarshal([]byte(reader.post("/v3/kv/range", `{"key":"bDA="}`)[len("200 "):]), &got))
	require.Len(t, got.Kvs[0].Value, 1<<20)

	reader.send(postHeader("/v3/kv/range", len(all)) + all)
	reader.header()
	require.Greater(t, c.pool(0, "large_responses").Held, int64(12<<20))
}

func testHTTPRoles(t *testing.T, c *cluster) {
	watcher, anonymous := c.dialWebObserved()
	watcher.send(chunkedHeader("/v3/lease/keepalive") + chunk(`{"ID":1}`))
	watcher.header()
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	nettest.Eventually(t, "the anonymous client has no role", func() bool { return !anonymous.hasRole() })
	anonymous.recheckRole()
	anonymous.recheckRole()
	watcher.awaitClosed(c)

	require.Regexp(t, "^200 ", c.dialWeb(0, "root").post("/v3/kv/put", putJSON(1)))
	mallory := c.dialWeb(0, "mallory")
	require.Regexp(t, "^403 .*permission denied", mallory.post("/v3/kv/put", putJSON(1<<20)))
	require.Regexp(t, "^200 ", mallory.get("/readyz"))
	require.Regexp(t, "^200 ", mallory.get("/metrics"))
	mallory.send(chunkedHeader("/v3/watch"))
	require.Regexp(t, `^403 {"error":.*permission denied`, mallory.response())
	mallory.awaitClosed(c)
}

// Limit: Silent HTTP clients of the etcd port
func TestHTTP_SilentClientsAreDisconnected(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	// The short limits apply to a second port, so that they cannot disturb the start of the cluster.
	cfg := c.ports[0].cfg
	cfg.Limits.HandshakeMS = 50
	cfg.Limits.ClientStallMS = 50
	port := &Server{cfg: cfg, node: c.ports[0].node, warnings: c.ports[0].warnings,
		ctx: c.ctx, draining: c.ctx, end: func() {}}
	l := nettest.Listen(t, "127.0.0.1:0")
	port.listen([]net.Listener{l})
	defer port.Close()
	for _, text := range []string{"", "GE", "GET /version HTTP/1.1\r\n", "GET /version HTTP/1.1\r\nHost: n0\r\nContent-Length: 9\r\n\r\n",
		postHeader("/v3/kv/put", 100_000) + "{", chunkedHeader("/v3/watch") + chunk("{")} {
		conn, err := net.Dial("tcp", l.Addr().String())
		require.NoError(t, err)
		w := c.beginWeb(conn)
		w.send(text)
		w.awaitClosed(c)
	}
	c.awaitAllReleased(0)
}

func TestHTTP_DrainEndsStreamsAndLetsShortCallsFinish(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	port := c.ports[0]
	idle, streaming, busy := c.dialWeb(0, "root"), c.dialWeb(0, "root"), c.dialWeb(0, "root")
	idle.get("/version")
	streaming.send(chunkedHeader("/v3/lease/keepalive") + chunk(`{"ID":1}`))
	streaming.header()
	streaming.result(&pb.LeaseKeepAliveResponse{})
	busy.send(postHeader("/v3/kv/put", len(putJSON(1))))
	nettest.Eventually(t, "the put begins", func() bool { return port.meters[pb.KV_Put_FullMethodName].started.Load() > 0 })

	port.Drain()
	idle.awaitClosed(c)
	streaming.awaitClosed(c)
	require.False(t, port.Drained())
	busy.send(putJSON(1))
	require.Regexp(t, "^200 ", busy.response())
	busy.awaitClosed(c)
	nettest.Eventually(t, "all connections have ended", port.Drained)
}
