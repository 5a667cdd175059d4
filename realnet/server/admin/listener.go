package admin

import (
	"context"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// maxConnections is the maximum number of concurrent connections to the admin port.
const maxConnections = 64

// evictionPause spaces the TLS connections that enter a full port. Handshakes finish in bursts that can exceed
// maxConnections, and the last connections of a burst would evict the first before their requests are read. A
// handshake takes about as long as the pause, so the port is not much easier to saturate.
const evictionPause = time.Millisecond

// listener wraps a net.Listener to enforce the connection limit of the admin port.
type listener struct {
	net.Listener
	slots     *guard.Slots
	stall     time.Duration // write timeout for clients that stop reading
	warnings  *guard.Warnings
	setCaller func(*http.Request) // Server.setCaller
}

// connection is an accepted connection that holds one of the port's slots.
type connection struct {
	net.Conn
	slot   guard.Slot
	stall  time.Duration
	probed bool // whether it has sent a health probe
	// warnings logs clients that attempt TLS on this plaintext port. It is set to nil once the
	// first byte has been checked.
	warnings *guard.Warnings

	shared bool         // whether it was accepted by the etcd port
	unread []byte       // bytes that the etcd port has already taken from the socket
	only   http.Handler // if not nil, replaces all routes of the admin port
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c, prepared := conn.(*connection) // see shared.go
		if !prepared {
			c = &connection{Conn: conn}
		}
		conn = c.Conn
		c.stall = l.stall
		c.warnings = l.warnings
		if tlslistener.Describe(conn).Encrypted && l.slots.Stats().Open >= maxConnections {
			time.Sleep(evictionPause)
		}
		guard.BoundUnsent(conn)
		// Until its first request, a connection has the caller of a request without a token.
		l.setCaller(new(http.Request).WithContext(withConnection(context.Background(), c)))
		if l.slots.Acquire(&c.slot, conn.RemoteAddr(), func() { _ = conn.Close() }) {
			return c, nil
		}
		_ = conn.Close()
	}
}

// Read implements net.Conn. It rejects a connection that starts with a TLS handshake, because the
// HTTP server would otherwise keep waiting for the end of a request line.
func (c *connection) Read(b []byte) (int, error) {
	if len(c.unread) > 0 {
		n := copy(b, c.unread)
		c.unread = c.unread[n:]
		return n, nil
	}
	n, err := c.Conn.Read(b)
	if c.warnings != nil && n > 0 {
		if certs.BeginsTLS(b[0]) {
			c.warnings.Warn("refused a connection to the admin port: "+guard.Cause(certs.PeerUsesTLS.String()), "remote", c.RemoteAddr().String(), "next", certs.PeerUsesTLS.Next())
			_, _ = c.Write([]byte(certs.PlaintextResponse)) // fails only if the client has disconnected
			return 0, io.EOF
		}
		c.warnings = nil
	}
	return n, err
}

// Write implements net.Conn. It marks the connection as idle, because progress now depends on the
// client reading the response.
func (c *connection) Write(b []byte) (int, error) {
	c.slot.SetIdle()
	_ = c.SetWriteDeadline(time.Now().Add(c.stall)) // any error also makes the write fail
	return c.Conn.Write(b)
}

// CloseWrite half-closes the connection. The HTTP server calls it before Close so that the client
// receives the final response.
func (c *connection) CloseWrite() error { return guard.CloseWrite(c.Conn) }

// Close implements net.Conn.
func (c *connection) Close() error {
	c.slot.Release()
	return c.Conn.Close()
}

// connectionKey is the context key under which a request's connection is stored.
type connectionKey struct{}

func withConnection(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connectionKey{}, c)
}

func connectionOf(r *http.Request) *connection {
	return r.Context().Value(connectionKey{}).(*connection)
}

// setCaller makes the caller of r the caller of its connection's guard.Pacer.
func (s *Server) setCaller(r *http.Request) {
	user, _ := s.identify(r) // a caller that fails to authenticate is anonymous
	guard.PacerOf(connectionOf(r).Conn).SetCaller(user, func() bool { return s.maySeeDetails(r) })
}

// awaitTurn waits until a caller without a role may be served, and makes it the first to be evicted. The first
// health probe of a connection is exempt, because a flood would evict it from the port's few slots while it
// waits. Serving it costs less than accepting it did.
func (c *connection) awaitTurn(r *http.Request, hasRole bool) error {
	cost := int64(admission.ReportCost)
	if r.URL.Path == "/livez" || r.URL.Path == "/readyz" || r.URL.Path == "/health" {
		cost = admission.RequestCost
		if !c.probed {
			c.probed = true
			return nil
		}
	}
	holder := guard.Caller{Name: command.Anonymous, HasRole: func() bool { return hasRole }} // as in Slots.Acquire
	if !hasRole {
		holder.Name = "callers without a role"
	}
	c.slot.Reassign(holder)
	return guard.PacerOf(c.Conn).Wait(cost)
}

// trackBusy wraps a handler so that a connection is marked as busy once its request headers have
// arrived and the caller has its turn. No handler reads the request body. If a request has a body anyway,
// the client must send it within timeout.
func (s *Server) trackBusy(next http.Handler, timeout time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := connectionOf(r)
		s.setCaller(r)
		if c.awaitTurn(r, s.maySeeDetails(r)) != nil {
			panic(http.ErrAbortHandler)
		}
		c.slot.SetBusy()
		if r.Body != http.NoBody {
			// The HTTP server would otherwise wait for the body before it responds, while the slot is still busy.
			w.Header().Set("Connection", "close")
			_ = c.SetReadDeadline(time.Now().Add(timeout)) // any error also makes the read fail
		}
		next.ServeHTTP(w, r)
	})
}
