package tlslistener

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Conn is a connection that a Port has admitted, together with the client's verified identity.
type Conn struct {
	net.Conn
	Encrypted bool
	Identity  certs.Identity
	// Certificate holds the fingerprints of Identity, if that is verified.
	Certificate command.Certificate
	// IgnoredByEtcd is true if the certificate is verified, but etcd would not use it to identify a user.
	IgnoredByEtcd bool
	// Unverified is the reason why the client's certificate failed verification. It is nil if the
	// certificate is valid or the client presented none.
	Unverified error

	socket    *socket
	revoked   func(*Conn) error         // Config.Revoked
	isNode    func(certs.Identity) bool // Config.IsNode
	onClose   func()                    // optional callback, run once by Close
	closeOnce sync.Once
}

// Describe returns nc as a *Conn. A connection that did not come from a Port is wrapped and
// reported as unencrypted and unauthenticated.
func Describe(nc net.Conn) *Conn {
	if c, ok := nc.(*Conn); ok {
		return c
	}
	return &Conn{Conn: nc}
}

// IsNode reports whether the client was a node at the handshake, and Config.IsNode still agrees. Access to data must
// depend on this method and not on Identity.Node, because the connection of a removed node may stay open.
func (c *Conn) IsNode() bool {
	return c.Identity.Node && (c.isNode == nil || c.isNode(c.Identity))
}

// NetConn returns the underlying connection so that socket options can be set. Data written to it
// directly is not encrypted.
func (c *Conn) NetConn() net.Conn { return c.socket.Conn }

// Close closes the socket immediately. It does not call tls.Conn.Close, which first sends an alert
// and can block for seconds if the client is not reading.
func (c *Conn) Close() error {
	if c.onClose != nil {
		c.closeOnce.Do(c.onClose)
	}
	return c.socket.Close()
}

// CloseWrite shuts down the sending side of the socket without sending a TLS alert.
func (c *Conn) CloseWrite() error { return c.socket.CloseWrite() }

// WriteLast writes as much of b as the socket accepts without blocking. No other write may follow.
//
// If another write is in progress, that write fails and b is not sent. This can happen even if the
// caller is not writing, because Read may be blocked responding to a TLS key update from a client
// that is not reading.
func (c *Conn) WriteLast(b []byte) {
	_ = c.socket.SetWriteDeadline(time.Unix(1, 0)) // fails only if the socket is closed
	c.socket.nonBlocking.Store(true)
	_, _ = c.Write(b) // fails only if the connection is no longer usable
}

// socket is the connection beneath the TLS layer. It limits the CPU time spent on handshakes.
// crypto/tls computes between reads and writes, so during the handshake the socket holds a
// semaphore at those times and releases it for I/O.
type socket struct {
	net.Conn
	slot        guard.Slot
	peeked      []byte      // data consumed by peek, to be returned by the next Read
	nonBlocking atomic.Bool // set by WriteLast to make writes non-blocking

	// The following fields are modified only by the goroutine that performs the handshake.
	port      *Port
	largeSlot *guard.Slot // nil until the handshake exceeds smallHandshakeBytes
	deadline  time.Time   // end of the time allowed for the handshake, or zero if there is none
	// queue is the waiting queue in which this socket holds a place while it has the CPU semaphore.
	// It is nil at other times.
	queue       Semaphore
	handshaking bool
	responded   bool // true once the server has written handshake data
	received    int  // number of bytes read during the handshake

	settleOnce sync.Once
	settled    chan struct{} // closed when the socket is returned by Accept or aborted
}

func newSocket(nc net.Conn, p *Port) *socket {
	return &socket{Conn: nc, port: p, settled: make(chan struct{})}
}

// peek blocks until the first byte arrives, and returns it without consuming it.
func (s *socket) peek() (byte, error) {
	first := make([]byte, 1)
	if _, err := s.Conn.Read(first); err != nil {
		return 0, err
	}
	s.peeked = first
	return first[0], nil
}

// maxHandshakeBytes limits the amount of data read during a handshake. Without it, crypto/tls would
// buffer and parse up to 256 KiB of certificates per connection.
const maxHandshakeBytes = 32 << 10

// smallHandshakeBytes is enough for a ClientHello and a usual certificate chain. A port may have
// thousands of handshakes in progress, but only Limits.Handshakes of them may buffer more than this.
const smallHandshakeBytes = 8 << 10

var errLongHandshake = errors.New("the handshake exceeds 32 KiB")

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if len(s.peeked) > 0 {
		n := copy(b, s.peeked)
		s.peeked = s.peeked[n:]
		return n, nil
	}
	if !s.handshaking {
		return s.Conn.Read(b)
	}
	s.releaseCPU()
	if s.received > maxHandshakeBytes {
		return 0, errLongHandshake
	}
	if s.received >= smallHandshakeBytes && s.largeSlot == nil {
		s.largeSlot = new(guard.Slot)
		if !s.port.large.Acquire(s.largeSlot, s.RemoteAddr(), s.abort) {
			return 0, net.ErrClosed
		}
	}
	n, err := s.Conn.Read(b[:min(len(b), smallHandshakeBytes)])
	s.received += n
	if err == nil && !s.acquireCPU() {
		return 0, net.ErrClosed
	}
	return n, err
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	if s.nonBlocking.Load() {
		guard.WriteLast(s.Conn, b)
		return len(b), nil
	}
	if !s.handshaking {
		return s.Conn.Write(b)
	}
	s.releaseCPU()
	s.responded = true
	n, err := s.Conn.Write(b)
	// Reacquire the semaphore, because crypto/tls may have buffered the client's next message and
	// continue computing without another Read.
	if err == nil && !s.acquireCPU() {
		return n, net.ErrClosed
	}
	return n, err
}

// CloseWrite shuts down the sending side of the connection, if the connection supports that.
func (s *socket) CloseWrite() error { return guard.CloseWrite(s.Conn) }

// settle records that the socket has been returned by Accept. From then on, abort has no effect.
func (s *socket) settle() { s.settleOnce.Do(func() { close(s.settled) }) }

// abort closes the socket, unless it has already been returned by Accept.
func (s *socket) abort() {
	s.settleOnce.Do(func() {
		close(s.settled)
		_ = s.Close()
	})
}

// abortOn blocks until the socket has been returned by Accept or aborted. If stop is closed first,
// it aborts the socket.
func (s *socket) abortOn(stop <-chan struct{}) {
	select {
	case <-stop:
		s.abort()
	case <-s.settled:
	}
}
