package admin

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// maxConnections is how many connections the admin port has at a time.
const maxConnections = 64

// listener admits connections to the admin port.
type listener struct {
	net.Listener
	slots *guard.Admission
	stall time.Duration // a client that takes nothing of its answer for so long is given up
}

// connection is an admitted connection, with its slot.
type connection struct {
	net.Conn
	slot  guard.Slot
	stall time.Duration
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		guard.BoundUnsent(conn)
		c := &connection{Conn: conn, stall: l.stall}
		if l.slots.Acquire(&c.slot, conn.RemoteAddr(), func() { _ = conn.Close() }) {
			return c, nil
		}
		_ = conn.Close()
	}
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

// trackBusy marks a connection as busy once a request's headers have arrived. No handler reads a body;
// a client that announces one must send it within the timeout.
func trackBusy(next http.Handler, timeout time.Duration) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if c, ok := r.Context().Value(connectionKey{}).(*connection); ok {
			c.slot.SetBusy()
			if r.Body != http.NoBody {
				_ = c.SetReadDeadline(time.Now().Add(timeout)) // an error shows at the read
			}
		}
		next.ServeHTTP(w, r)
	})
}
