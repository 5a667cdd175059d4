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

// listener yields the connections that have got a slot.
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
		if l.server.cfg.Slots.Acquire(&c.slot, nc.RemoteAddr(), c.evict) {
			return c, nil
		}
		c.evict()
	}
}

// conn is a client's connection below gRPC. gRPC bounds each message and not their sum, so conn counts
// the bytes of messages as they pass the socket.
type conn struct {
	net.Conn
	user   string // by its certificate; command.Anonymous without one
	isNode bool   // the certificate is a node's
	slot   guard.Slot
	ctx    context.Context // ends with the connection
	end    func()

	requests, answers share
	received, written dataCounter
	trial             turns // one of its streams at a time waits for Server.trialReads

	mu      sync.Mutex
	calls   int // under way
	working int // requests that have come, and wait for the node
}

func (s *Server) newConn(nc net.Conn) *conn {
	guard.SetUserTimeout(nc, time.Duration(s.cfg.Limits.ClientStallMS)*time.Millisecond)
	guard.BoundUnsent(nc)
	identity := tlslistener.Describe(nc).Identity
	c := &conn{Conn: nc, user: command.UserNamed(identity.Name), isNode: identity.Verified && identity.Node, received: dataCounter{skip: prefaceBytes}}
	c.trial = make(turns, 1)
	c.ctx, c.end = context.WithCancel(s.ctx)
	s.connections.Add(1)
	context.AfterFunc(c.ctx, func() { s.connections.Add(-1) })
	c.requests.budget = s.requests
	c.requests.evict = c.evict
	c.answers.budget = s.answers
	c.answers.evict = c.evict
	return c
}

// Read implements net.Conn. It reads nothing while the connection must wait for memory.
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
		c.answers.adjust(-data)
	}
	return n, err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.slot.Release()
	c.evict()
	return nil
}

// evict closes the socket, and gives its memory back at once. It doesn't block.
func (c *conn) evict() {
	c.end()
	c.requests.clear(true)
	c.answers.clear(true)
	_ = c.Conn.Close() // it may be closed already
}

// countCalls notes that n calls have begun, or ended if n is negative, and returns how many are under way.
func (c *conn) countCalls(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls += n
	if c.calls == 0 {
		c.requests.clear(false) // what is left belonged to calls that were given up
	}
	return c.calls
}

// countWork notes that the node has begun to work on n requests, or has ended if n is negative. Only that makes
// the connection busy: else open streams would keep all slots from newcomers.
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

// localAddr carries a connection through gRPC, which tells a call its addresses and nothing else of it.
type localAddr struct {
	net.Addr
	conn *conn
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return localAddr{c.Conn.LocalAddr(), c} }

// connOf returns the connection on which a call came.
func connOf(ctx context.Context) *conn {
	p, _ := peer.FromContext(ctx)
	return p.LocalAddr.(localAddr).conn
}

// Of HTTP/2 (RFC 9113): what a client sends first, the header of each frame, and the type of those that
// carry messages.
const (
	prefaceBytes     = 24
	frameHeaderBytes = 9
	dataFrame        = 0
)

// dataCounter follows the frames of one direction of an HTTP/2 connection.
type dataCounter struct {
	header [frameHeaderBytes]byte
	filled int  // bytes of header
	skip   int  // bytes before the next header
	isData bool // these are the payload of a DATA frame
}

// count takes the next bytes, and returns how many of them are payload of DATA frames.
func (d *dataCounter) count(b []byte) (data int) {
	for len(b) > 0 {
		n := min(d.skip, len(b))
		d.skip, b = d.skip-n, b[n:]
		if d.isData {
			data += n
		}
		n = copy(d.header[d.filled:], b)
		d.filled, b = d.filled+n, b[n:]
		if d.filled == frameHeaderBytes {
			d.skip = int(d.header[0])<<16 | int(d.header[1])<<8 | int(d.header[2])
			d.filled = 0
			d.isData = d.header[3] == dataFrame
		}
	}
	return data
}
