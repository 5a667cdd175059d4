package gateway

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
)

var upgrader = websocket.Upgrader{
	ReadBufferSize: transport.FreeBytes,
	Subprotocols:   []string{"Bearer"},
	CheckOrigin:    func(*http.Request) bool { return true }, // checkSite has done this
}

// webSocket carries one call of the JSON API over a WebSocket (RFC 6455), with one request or response in each
// message. It implements transport.Exchange. It never holds a whole message, so the call pays for its memory
// as it does over HTTP.
type webSocket struct {
	conn    *httpConn
	socket  *websocket.Conn
	body    net.Conn       // delivers the contents of the client's messages
	message io.WriteCloser // the response that is being written, or nil
}

// serveWebSocket upgrades an HTTP/1 connection, serves one call on it, and closes it.
func (s *Server) serveWebSocket(w http.ResponseWriter, r *http.Request) {
	s.cfg.Conns.Add(1) // trackConn stops counting the connection at the upgrade
	defer s.cfg.Conns.Done()
	socket, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return // Upgrade has responded
	}
	body, pipe := net.Pipe()
	ws := &webSocket{conn: httpConnOf(r), socket: socket, body: body}
	manyRequests := strings.HasSuffix(r.URL.Path, "/watch") || strings.HasSuffix(r.URL.Path, "/keepalive")
	var reader sync.WaitGroup
	reader.Go(func() { ws.copyRequests(pipe, manyRequests) })
	defer context.AfterFunc(ws.conn.client.Context(), ws.Abort)() // http.Server.Close ignores upgraded connections
	defer ws.conn.Close()
	defer reader.Wait()
	defer ws.finish()

	post := r.Clone(r.Context())
	post.Method = http.MethodPost
	post.Body = body
	post.ContentLength = -1
	if protocols := websocket.Subprotocols(r); len(protocols) == 2 && protocols[0] == "Bearer" {
		// etcd takes the token from this header, because a browser cannot set any other.
		post.Header.Set("Authorization", protocols[1])
	}
	s.ServeExchange(ws, post)
}

// copyRequests writes the client's messages to pipe. When the client leaves, copyRequests cancels the call.
func (ws *webSocket) copyRequests(pipe io.WriteCloser, many bool) {
	defer ws.Abort()
	buffer := make([]byte, transport.FreeBytes)
	for {
		_, message, err := ws.socket.NextReader()
		if err != nil {
			return
		}
		// A write fails once the call takes no more requests. NextReader reports a failed read again.
		_, err = io.CopyBuffer(pipe, message, buffer)
		if err == nil && !many {
			_ = pipe.Close() // closing a pipe cannot fail
		}
	}
}

// finish sends the last response, and makes copyRequests return within lingerTime.
func (ws *webSocket) finish() {
	_ = ws.body.Close() // closing a pipe cannot fail
	ws.Flush()
	normal := websocket.FormatCloseMessage(websocket.CloseNormalClosure, "")
	_ = ws.socket.WriteMessage(websocket.CloseMessage, normal) // the client may have left
	ws.conn.limitReading(lingerTime)
}

// Write implements http.ResponseWriter. As in etcd, a message does not end with a newline.
func (ws *webSocket) Write(b []byte) (n int, err error) {
	if ws.message == nil {
		ws.message, err = ws.socket.NextWriter(websocket.TextMessage)
	}
	if err == nil {
		_, err = ws.message.Write(bytes.TrimSuffix(b, []byte("\n")))
	}
	return len(b), err
}

// Flush implements http.Flusher. It ends the current message.
func (ws *webSocket) Flush() {
	if ws.message != nil {
		_ = ws.message.Close() // a failed write closes the connection
		ws.message = nil
	}
}

// Abort implements transport.Exchange.
func (ws *webSocket) Abort() {
	ws.conn.client.Evict()
	_ = ws.body.Close() // closing a pipe cannot fail
}

// Conn implements transport.Exchange.
func (ws *webSocket) Conn() (net.Conn, transport.Client) { return ws.conn.Conn, ws.conn.client }

// SetReadDeadline implements transport.Exchange.
func (ws *webSocket) SetReadDeadline(t time.Time) error { return ws.body.SetReadDeadline(t) }

// Expect implements transport.Exchange. A WebSocket has no flow control of its own.
func (*webSocket) Expect(int) {}

// Header implements http.ResponseWriter. A WebSocket message has no header.
func (*webSocket) Header() http.Header { return http.Header{} }

// WriteHeader implements http.ResponseWriter. The client learns of an error from the text of the message.
func (*webSocket) WriteHeader(int) {}

// EnableFullDuplex is called by http.ResponseController.
func (*webSocket) EnableFullDuplex() error { return nil }
