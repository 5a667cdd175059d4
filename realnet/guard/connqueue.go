package guard

import (
	"context"
	"net"
)

// ConnQueue is a net.Listener through which a port passes connections to an HTTP server, once it has
// recognized their protocol. It is safe for concurrent use.
type ConnQueue struct {
	addr  net.Addr
	conns chan net.Conn
	open  context.Context // cancelled by Close
	close func()
}

// NewConnQueue returns an open queue for the port at addr.
func NewConnQueue(addr net.Addr) *ConnQueue {
	q := &ConnQueue{addr: addr, conns: make(chan net.Conn)}
	q.open, q.close = context.WithCancel(context.Background())
	return q
}

// Put waits until c is accepted. It closes c if the queue is closed first.
func (q *ConnQueue) Put(c net.Conn) {
	select {
	case q.conns <- c:
	case <-q.open.Done():
		_ = c.Close()
	}
}

// Accept implements net.Listener.
func (q *ConnQueue) Accept() (net.Conn, error) {
	select {
	case c := <-q.conns:
		return c, nil
	case <-q.open.Done():
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (q *ConnQueue) Close() error {
	q.close()
	return nil
}

// Addr implements net.Listener.
func (q *ConnQueue) Addr() net.Addr { return q.addr }
