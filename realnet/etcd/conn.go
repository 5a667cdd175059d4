package etcd

import (
	"context"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc/peer"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// listener wraps a net.Listener and closes new connections that cannot acquire a connection slot.
type listener struct {
	net.Listener
	server *Server
}

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	for {
		nc, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := l.server.newConn(nc)
		if l.server.cfg.Slots.AcquireAs(&c.slot, c.user, nc.RemoteAddr(), c.evict) {
			return c, nil
		}
		c.evict()
	}
}

// conn wraps a client connection beneath gRPC. gRPC limits the size of each message but not their
// total size, so conn counts message bytes as they are read from and written to the socket.
type conn struct {
	net.Conn
	user    string // user named by the client certificate, or command.Anonymous
	isNode  bool   // whether the peer presented a verified node certificate
	slot    guard.Slot
	account *guard.Account
	ctx     context.Context // cancelled when the connection is closed
	end     func()

	requests, responses share
	received, written   dataCounter
	dryRun              semaphore // allows only one stream per connection to wait for Server.dryRunReads

	mu      sync.Mutex
	calls   int // number of calls in flight
	working int // number of received requests that the node is processing
}

func (s *Server) newConn(nc net.Conn) *conn {
	guard.SetUserTimeout(nc, time.Duration(s.cfg.Limits.ClientStallMS)*time.Millisecond)
	guard.BoundUnsent(nc)
	identity := tlslistener.Describe(nc).Identity
	c := &conn{Conn: nc, user: command.UserNamed(identity.Name), isNode: identity.Verified && identity.Node, received: dataCounter{skip: prefaceBytes}}
	c.dryRun = make(semaphore, 1)
	c.ctx, c.end = context.WithCancel(s.ctx)
	s.connections.Add(1)
	// A node that forwards over the link acts for many users.
	hasRole := func() bool { return s.node.Policy().HasRole(c.user) || c.isNode && s.usesLink() }
	c.account = s.cfg.Gate.Open(c.user, nc.RemoteAddr(), hasRole)
	context.AfterFunc(c.ctx, func() {
		c.account.Close()
		s.connections.Add(-1)
	})
	c.requests.budget = s.requests
	c.requests.evict = c.evict
	c.responses.budget = s.responses
	c.responses.evict = c.evict
	return c
}

// Read implements net.Conn. It blocks while the request memory budget is exhausted and the
// connection is over its allowance.
func (c *conn) Read(b []byte) (int, error) {
	if err := c.requests.await(c.ctx); err != nil {
		return 0, net.ErrClosed
	}
	n, err := c.Conn.Read(b)
	if data := c.received.count(b[:n]); data > 0 {
		c.requests.adjust(data)
	}
	return n, err
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if data := c.written.count(b[:n]); data > 0 {
		c.responses.adjust(-data)
	}
	return n, err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.slot.Release()
	c.evict()
	return nil
}

// evict closes the socket and immediately releases the connection's share of the memory budgets. It
// does not block.
func (c *conn) evict() {
	c.end()
	c.requests.clear(true)
	c.responses.clear(true)
	_ = c.Conn.Close() // the socket may already be closed
}

// countCalls adds n, which may be negative, to the number of calls in flight on the connection and
// returns the new count.
func (c *conn) countCalls(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls += n
	if c.calls == 0 {
		c.requests.clear(false) // any remaining bytes belong to cancelled calls
	}
	return c.calls
}

// countWork adds n, which may be negative, to the number of requests that are being processed. The
// connection counts as busy only while this number is positive. Otherwise connections with idle
// open streams could occupy all slots and lock out new clients.
func (c *conn) countWork(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.working += n
	if c.working > 0 {
		c.slot.SetBusy()
	} else {
		c.slot.SetIdle()
	}
}

// localAddr embeds the conn in its local address. This lets handlers retrieve the conn, because
// gRPC exposes only the addresses of a connection.
type localAddr struct {
	net.Addr
	conn *conn
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return localAddr{c.Conn.LocalAddr(), c} }

// connOf returns the connection on which the call with context ctx was received.
func connOf(ctx context.Context) *conn {
	p, _ := peer.FromContext(ctx)
	return p.LocalAddr.(localAddr).conn
}

// HTTP/2 constants from RFC 9113: the size of the client connection preface, the size of a frame
// header, and the type of a DATA frame.
const (
	prefaceBytes     = 24
	frameHeaderBytes = 9
	dataFrame        = 0
)

// dataCounter parses the HTTP/2 frames in one direction of a connection to count payload bytes.
type dataCounter struct {
	header [frameHeaderBytes]byte
	filled int  // number of header bytes received so far
	skip   int  // bytes remaining before the next frame header
	isData bool // whether the current frame is a DATA frame
}

// count consumes the next bytes of the stream and returns how many of them are DATA frame payload.
func (d *dataCounter) count(b []byte) (data int) {
	for len(b) > 0 {
		n := min(d.skip, len(b))
		d.skip -= n
		b = b[n:]
		if d.isData {
			data += n
		}
		n = copy(d.header[d.filled:], b)
		d.filled += n
		b = b[n:]
		if d.filled == frameHeaderBytes {
			d.skip = int(d.header[0])<<16 | int(d.header[1])<<8 | int(d.header[2])
			d.filled = 0
			d.isData = d.header[3] == dataFrame
		}
	}
	return data
}
