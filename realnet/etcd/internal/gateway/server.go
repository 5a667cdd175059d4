package gateway

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
	"github.com/openvstorage/arakoon-go/realnet/internal/site"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

const (
	// idleTime is how long an HTTP connection stays open between requests. It is longer than the
	// corresponding time of common connection pools (90 s in Go, 5 min in OkHttp). A client whose
	// update meets a connection that is being closed cannot know whether the update was executed.
	idleTime = 10 * time.Minute
	// maxHeaderLines limits the header of an HTTP request. A parsed line needs up to 20 times as much
	// memory as its text, so transport.MaxHeaderBytes alone would allow too much.
	maxHeaderLines = 100
	// headerReadBytes is how much is read at a time while a header is incomplete.
	headerReadBytes = 1 << 10
)

// Config holds the settings of a Server.
type Config struct {
	Methods transport.Methods
	Routes  []Routes // the services that are available as JSON
	// Mux holds the other pages of the port. NewServer adds the paths of the JSON API to it.
	Mux *http.ServeMux
	// HostNames returns the names under which a browser may access the node without TLS.
	HostNames func() []string

	Limits           etcdlimits.Options
	HandshakeTimeout time.Duration // limits the wait for the header of a request
	StallTime        time.Duration // limits each wait in the middle of a transfer
	Warnings         *guard.Warnings
	// Conns counts the open connections. It lets the owner wait for the handlers, which
	// http.Server.Close does not do.
	Conns *sync.WaitGroup
}

// Server is an HTTP/1 server. Its listener must return only connections from NewConn.
type Server struct {
	*http.Server
	cfg Config
}

// NewServer returns a Server that is ready to serve.
func NewServer(cfg Config) *Server {
	s := &Server{cfg: cfg}
	api := s.newAPI()
	cfg.Mux.Handle("/v3/", api)
	cfg.Mux.Handle("/v3beta/", api)
	s.Server = &http.Server{
		Handler:                      http.HandlerFunc(s.serveHTTP1),
		DisableGeneralOptionsHandler: true,
		ReadHeaderTimeout:            cfg.HandshakeTimeout,
		IdleTimeout:                  idleTime,
		MaxHeaderBytes:               transport.MaxHeaderBytes,
		ErrorLog:                     log.New(errorLog{cfg.Warnings}, "", 0),
		ConnState:                    s.trackConn,
		ConnContext: func(_ context.Context, nc net.Conn) context.Context {
			c := nc.(*httpConn)
			return context.WithValue(c.client.Context(), httpConnKey{}, c)
		},
	}
	return s
}

// errorLog turns the error log of the HTTP server into rate-limited warnings.
type errorLog struct{ warnings *guard.Warnings }

// Write implements io.Writer.
func (l errorLog) Write(line []byte) (int, error) {
	l.warnings.Warn("HTTP server error", "reason", string(bytes.TrimSpace(line)))
	return len(line), nil
}

// trackConn follows the state of a connection.
func (s *Server) trackConn(nc net.Conn, state http.ConnState) {
	switch state {
	case http.StateNew:
		s.cfg.Conns.Add(1)
	case http.StateActive:
	case http.StateIdle:
		c := nc.(*httpConn)
		c.headerLines.Store(0)
		c.inRequest.Store(false)
		c.client.SetIdle()
		if c.finished.Load() {
			_ = c.Close() // the header that would have announced this may have left earlier
		}
	case http.StateClosed, http.StateHijacked:
		s.cfg.Conns.Done()
	}
}

func (s *Server) serveHTTP1(w http.ResponseWriter, r *http.Request) {
	c := httpConnOf(r)
	if c.client.AwaitTurn() != nil || c.client.Context().Err() != nil {
		panic(http.ErrAbortHandler) // net/http had buffered these bytes before the connection was closed
	}
	c.inRequest.Store(true)
	if r.Body != http.NoBody {
		// net/http discards a body that the handler has not read. It must not wait for it forever.
		c.limitReading(s.cfg.HandshakeTimeout)
	}
	s.serve(w, r)
}

// ServeExchange serves a request that has arrived over HTTP/2 or a WebSocket.
func (s *Server) ServeExchange(stream transport.Exchange, r *http.Request) {
	c := &httpConn{server: s, stream: stream}
	c.Conn, c.client = stream.Conn()
	s.serve(stream, r.WithContext(context.WithValue(r.Context(), httpConnKey{}, c)))
}

// serve applies the checks for all HTTP requests, and then runs the handler.
func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	if len(r.Header) > maxHeaderLines {
		http.Error(w, errManyHeaderLines.Error(), http.StatusRequestHeaderFieldsTooLarge)
		return
	}
	if err := s.checkSite(r); err != nil {
		s.cfg.Warnings.Warn("refused an HTTP request from a web page", "remote", r.RemoteAddr, "reason", err)
		http.Error(w, err.Error(), http.StatusForbidden)
		return
	}
	// As in etcd, OPTIONS succeeds for any path. It is the default health check of HAProxy.
	if r.Method != http.MethodOptions {
		s.cfg.Mux.ServeHTTP(w, r)
	}
}

// checkSite rejects the requests that a third-party web page makes through a browser.
//
// Other clients may use any host name, such as that of a Kubernetes Service or a load balancer. So
// may a browser with TLS, because it refuses the node's certificate for an attacker's name.
func (s *Server) checkSite(r *http.Request) error {
	if err := site.CheckOrigin(r); err != nil {
		return err
	}
	if tlslistener.Describe(httpConnOf(r).Conn).Encrypted || !fromBrowser(r) {
		return nil
	}
	return site.CheckHost(r, s.cfg.HostNames())
}

// fromBrowser reports whether a browser may have sent the request. Browsers add Origin to every POST.
// Only the user agent reveals them in a plaintext GET for the same origin. Some health checkers also
// call themselves Mozilla, so that counts only for the one page that is worth stealing.
func fromBrowser(r *http.Request) bool {
	if r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != "" {
		return true
	}
	return r.URL.Path == "/metrics" && strings.HasPrefix(r.UserAgent(), "Mozilla/")
}

// httpConn wraps a client's socket beneath the HTTP/1 server. With HTTP/2 or a WebSocket, each request has an
// httpConn of its own, which must not be read, written or closed.
type httpConn struct {
	net.Conn
	server *Server
	client transport.Client
	stream transport.Exchange // nil for HTTP/1
	first  []byte             // bytes that were read from the socket before NewConn

	finished    atomic.Bool  // set if the connection must be closed after the current response
	inRequest   atomic.Bool  // whether the header of the current request is complete
	headerLines atomic.Int64 // lines that were read while inRequest was false
}

// NewConn returns the connection that the Server must be given for a socket. first holds the bytes
// that have already been read from the socket.
func (s *Server) NewConn(socket net.Conn, first []byte, client transport.Client) net.Conn {
	return &httpConn{Conn: socket, server: s, client: client, first: first}
}

type httpConnKey struct{}

func httpConnOf(r *http.Request) *httpConn { return r.Context().Value(httpConnKey{}).(*httpConn) }

var errManyHeaderLines = errors.New("the request has more than 100 header lines")

// Read implements net.Conn.
func (c *httpConn) Read(b []byte) (int, error) {
	if c.inRequest.Load() {
		return c.read(b)
	}
	if c.headerLines.Load() > maxHeaderLines {
		c.finished.Store(true)
		return 0, errManyHeaderLines
	}
	n, err := c.read(b[:min(len(b), headerReadBytes)])
	c.headerLines.Add(int64(bytes.Count(b[:n], []byte("\n"))))
	return n, err
}

func (c *httpConn) read(b []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.first)
	c.first = c.first[n:]
	return n, nil
}

// SetReadDeadline implements net.Conn. With HTTP/2, it affects only one request.
func (c *httpConn) SetReadDeadline(t time.Time) error {
	if c.stream != nil {
		return c.stream.SetReadDeadline(t)
	}
	return c.Conn.SetReadDeadline(t)
}

// abort ends the current response so that the client sees a failure.
func (c *httpConn) abort() {
	if c.stream != nil {
		c.stream.Abort()
	} else {
		c.client.Evict()
	}
}

// limitReading makes reads fail after the given time.
func (c *httpConn) limitReading(d time.Duration) {
	_ = c.SetReadDeadline(time.Now().Add(d)) // any error also makes the read fail
}

// Write implements net.Conn. It closes the connection if the client has stopped reading.
func (c *httpConn) Write(b []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(c.server.cfg.StallTime)) // any error also makes the write fail
	n, err := c.Conn.Write(b)
	if err != nil {
		c.client.Evict()
	}
	return n, err
}

// lingerTime is how long a client may go on sending after its last response.
const lingerTime = 500 * time.Millisecond

// Close implements net.Conn. If the client may still be sending, Close first discards its bytes for
// lingerTime. The connection would otherwise be reset, and the client might not receive the response.
func (c *httpConn) Close() error {
	if c.finished.Swap(false) && c.client.Context().Err() == nil && c.CloseWrite() == nil {
		c.limitReading(lingerTime)
		_, _ = io.Copy(io.Discard, c.Conn) // ends with the deadline or with the connection
	}
	return c.client.Close()
}

// CloseWrite half-closes the connection. The HTTP server calls it before Close so that the client
// receives the final response.
func (c *httpConn) CloseWrite() error { return guard.CloseWrite(c.Conn) }
