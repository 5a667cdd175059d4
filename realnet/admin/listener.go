package admin

import (
	"context"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// maxConnections is how many connections the admin port has at a time.
const maxConnections = 64

// listener admits connections to the admin port.
type listener struct {
	net.Listener
	slots    *guard.Admission
	stall    time.Duration // a client that takes nothing of its answer for so long is given up
	warnings *guard.Warnings
}

// connection is an admitted connection, with its slot.
type connection struct {
	net.Conn
	slot     guard.Slot
	stall    time.Duration
	warnings *guard.Warnings // set until the first bytes have been read
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		guard.BoundUnsent(conn)
		c := &connection{Conn: conn, stall: l.stall, warnings: l.warnings}
		if l.slots.Acquire(&c.slot, conn.RemoteAddr(), func() { _ = conn.Close() }) {
			return c, nil
		}
		_ = conn.Close()
	}
}

// Read implements net.Conn. It refuses a TLS handshake, in which the HTTP server would wait for the end of
// a line.
func (c *connection) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if c.warnings != nil && n > 0 {
		if certs.BeginsTLS(b[0]) {
			c.warnings.Warn("refused a connection to the admin port: "+guard.Cause(certs.SpeaksTLS.String()), "remote", c.RemoteAddr().String(), "next", certs.SpeaksTLS.Next())
			_, _ = c.Write([]byte(certs.ClearTextAnswer)) // an error means that the caller is gone
			return 0, io.EOF
		}
		c.warnings = nil
	}
	return n, err
}

// Write implements net.Conn. From here on the node waits for the client.
func (c *connection) Write(b []byte) (int, error) {
	c.slot.SetIdle()
	_ = c.SetWriteDeadline(time.Now().Add(c.stall)) // an error shows at the write
	return c.Conn.Write(b)
}

// CloseWrite is what the HTTP server calls so that a client gets its last answer.
func (c *connection) CloseWrite() error {
	if h, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return h.CloseWrite()
	}
	return nil
}

// Close implements net.Conn.
func (c *connection) Close() error {
	c.slot.Release()
	return c.Conn.Close()
}

// connectionKey is the key of a request's connection in its context.
type connectionKey struct{}

func withConnection(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connectionKey{}, c)
}

func connectionOf(r *http.Request) *connection {
	return r.Context().Value(connectionKey{}).(*connection)
}

// trackBusy marks a connection as busy once a request's headers have arrived. No handler reads a body;
// a client that announces one must send it within the timeout.
func trackBusy(next http.Handler, timeout time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := connectionOf(r)
		c.slot.SetBusy()
		if r.Body != http.NoBody {
			_ = c.SetReadDeadline(time.Now().Add(timeout)) // an error shows at the read
		}
		next.ServeHTTP(w, r)
	})
}
