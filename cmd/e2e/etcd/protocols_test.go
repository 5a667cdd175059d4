//go:build e2e

package etcd

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func (p tlsPair) dial(t *testing.T, address string, protocols ...string) *tls.Conn {
	conn, err := tls.Dial("tcp", address, &tls.Config{RootCAs: p.client.RootCAs, NextProtos: protocols})
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(harness.Timeout)))
	return conn
}

// A case has a result for Arakoon only if the guide to proxies lists the difference.
func TestProtocolFeaturesMatchEtcd(t *testing.T) {
	p := startTLSPair(t)
	const host = " HTTP/1.1\r\nHost: m0\r\n"
	const login = "POST /v3/auth/authenticate" + host
	body := fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(loginRequest), loginRequest)
	large := strings.Repeat("a", 14_000)
	for _, c := range []struct{ request, etcd, arakoon string }{
		{"GET /health HTTP/1.0\r\n\r\n", "200", ""},
		{"OPTIONS / HTTP/1.0\r\n\r\n", "200", ""},
		{"OPTIONS *" + host + "\r\n", "200", ""},
		{"GET https://m0/health" + host + "\r\n", "200", ""},
		{"GET /" + host + "\r\n", "404", ""},
		{"POST /health" + host + "\r\n", "405", ""},
		{"GET /health" + host + "Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings:\r\n\r\n", "200", ""},
		{"POST /etcdserverpb.KV/Range" + host + "Content-Type: application/grpc\r\n\r\n", "404", ""},
		{login + "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n", "100", ""},
		{login + "Content-Type: application/x-www-form-urlencoded\r\n" + body, "200", ""},
		{login + fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x;a=b\r\n%s\r\n0\r\nA: b\r\n\r\n", len(loginRequest), loginRequest), "200", ""},
		{"HEAD /health" + host + "\r\n", "405", "200"},
		{login + "Origin: https://other.example\r\n" + body, "200", "403"},
		{login + "A: " + large + "\r\n" + body, "200", "431"},
		{"GET /v3/watch" + host + "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" +
			"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n", "101", ""},
	} {
		for i, want := range []string{c.etcd, cmp.Or(c.arakoon, c.etcd)} {
			conn := p.dial(t, p.addresses[i])
			_, err := io.WriteString(conn, c.request)
			require.NoError(t, err)
			response, err := http.ReadResponse(bufio.NewReader(conn), nil)
			require.NoError(t, err)
			assert.Equal(t, want, response.Status[:3], "store %d: %.200q", i, c.request)
		}
	}

	const check, empty = "POST /grpc.health.v1.Health/Check content-type application/grpc", "\x00\x00\x00\x00\x00"
	for _, tableBytes := range []uint32{0, 100, 1 << 16} {
		clients := []*frameClient{p.dialFrames(t, p.addresses[0], tableBytes), p.dialFrames(t, p.addresses[1], tableBytes)}
		for _, c := range []struct{ header, body, etcd, arakoon string }{
			{check, empty, "200 0", ""},
			{"GET /health", "", "200", ""},
			{"GET /health a " + large, "", "200", "431"},
			{check + "+proto grpc-timeout 99999999H", empty, "200 0", ""},
			{check + ";charset=utf-8 grpc-encoding identity", empty, "200 0", ""},
			{check + " grpc-encoding gzip", empty, "200 0", ""},
			{check + " grpc-encoding snappy", "\x01\x00\x00\x00\x01a", "200 12", ""},
			{check + " grpc-encoding gzip", "\x01\x00\x00\x00\x01a", "200 13", ""},
			{check + "-web", empty, "415", ""},
			{"GET" + check[len("POST"):], "", "405", ""},
			{"OPTIONS *", "", "200", ""},
			{"HEAD /version", "", "405", "200"},
			{"POST /v3/auth/authenticate expect 100-continue", loginRequest, "100 200", ""},
		} {
			for i, want := range []string{c.etcd, cmp.Or(c.arakoon, c.etcd)} {
				assert.Equal(t, want, clients[i].request(t, c.header, c.body), "store %d: %.200q", i, c.header)
			}
		}
	}
}

func TestWebSocketsMatchEtcd(t *testing.T) {
	p := startTLSPair(t)
	for _, address := range p.addresses {
		var login struct{ Token string }
		response, err := p.gateway(t, address).client.Post("https://"+address+"/v3/auth/authenticate", "",
			strings.NewReader(loginRequest))
		require.NoError(t, err)
		require.NoError(t, json.NewDecoder(response.Body).Decode(&login))
		require.NoError(t, response.Body.Close())

		dialer := websocket.Dialer{TLSClientConfig: &tls.Config{RootCAs: p.client.RootCAs},
			Subprotocols: []string{"Bearer", login.Token}}
		socket, _, err := dialer.Dial("wss://"+address+"/v3/watch", nil)
		require.NoError(t, err)
		require.NoError(t, socket.SetReadDeadline(time.Now().Add(harness.Timeout)))
		for _, step := range [][2]string{
			{`{"create_request":{"key":"L2s="}}`, `"created":true}}$`},
			{`{"cancel_request":{}}`, `"canceled":true}}$`},
			{`{"create_request":{"key":"aw=="}}`, `permission denied`},
		} {
			require.NoError(t, socket.WriteMessage(websocket.TextMessage, []byte(step[0])))
			_, message, err := socket.ReadMessage()
			require.NoError(t, err)
			assert.Regexp(t, step[1], string(message), address)
		}
		require.NoError(t, socket.Close())
	}
}

// frameClient sends requests over one HTTP/2 connection, with the rarely used features of its frames.
type frameClient struct {
	*http2.Framer
	stream  uint32
	block   bytes.Buffer
	encoder *hpack.Encoder
}

func (p tlsPair) dialFrames(t *testing.T, address string, tableBytes uint32) *frameClient {
	conn := p.dial(t, address, "http/1.1", "h2")
	require.Equal(t, "h2", conn.ConnectionState().NegotiatedProtocol)
	_, err := io.WriteString(conn, http2.ClientPreface)
	require.NoError(t, err)
	c := &frameClient{Framer: http2.NewFramer(conn, conn), stream: 1}
	c.ReadMetaHeaders = hpack.NewDecoder(tableBytes, nil)
	c.encoder = hpack.NewEncoder(&c.block)
	c.encoder.SetMaxDynamicTableSize(tableBytes)
	require.NoError(t, c.WriteSettings(http2.Setting{ID: http2.SettingHeaderTableSize, Val: tableBytes}, http2.Setting{ID: 99}))
	return c
}

// request returns the HTTP and gRPC status codes of a response. The words of header are the method, the path, and
// further names and values.
func (c *frameClient) request(t *testing.T, header, body string) string {
	c.stream += 2
	words := strings.Fields(header)
	words = append([]string{":method", words[0], ":scheme", "https", ":authority", "m0", ":path"}, words[1:]...)
	for field := range slices.Chunk(words, 2) {
		require.NoError(t, c.encoder.WriteField(hpack.HeaderField{Name: field[0], Value: field[1]}))
	}
	require.NoError(t, c.WritePing(false, [8]byte{}))
	require.NoError(t, c.WriteRawFrame(99, 0, 0, []byte("an unknown frame")))
	require.NoError(t, c.WritePriority(c.stream, http2.PriorityParam{Weight: 1}))
	require.NoError(t, c.WriteHeaders(http2.HeadersFrameParam{StreamID: c.stream, BlockFragment: c.block.Next(3),
		EndStream: body == "", PadLength: 9, Priority: http2.PriorityParam{Weight: 2}}))
	require.NoError(t, c.WriteContinuation(c.stream, true, c.block.Next(c.block.Len())))
	if body != "" {
		require.NoError(t, c.WriteDataPadded(c.stream, true, []byte(body), make([]byte, 255)))
	}
	var codes []string
	for {
		f, err := c.ReadFrame()
		require.NoError(t, err, header)
		if headers, ok := f.(*http2.MetaHeadersFrame); ok {
			for _, field := range headers.Fields {
				if field.Name == ":status" || field.Name == "grpc-status" {
					codes = append(codes, field.Value)
				}
			}
		}
		if h := f.Header(); h.StreamID == c.stream && (h.Flags.Has(http2.FlagDataEndStream) || h.Type == http2.FrameRSTStream) {
			return strings.Join(codes, " ")
		}
	}
}
