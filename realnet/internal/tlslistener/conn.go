package tlslistener

import (
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// Conn is a connection that a Port has let in.
type Conn struct {
	net.Conn
	Encrypted  bool
	Identity   certs.Identity
	Unverified error // why a certificate that was shown proves nothing; nil if it does, or there was none

	socket    *socket
	onClose   func() // may be nil
	closeOnce sync.Once
}

// Describe returns what is known of the other side of any connection.
func Describe(nc net.Conn) *Conn {
	if c, ok := nc.(*Conn); ok {
		return c
	}
	return &Conn{Conn: nc}
}

// NetConn returns the socket below, for its options. Bytes written to it would not be encrypted.
func (c *Conn) NetConn() net.Conn { return c.socket.Conn }

// Close closes the socket at once. That of tls.Conn first sends an alert, which waits for seconds if the
// other side doesn't read.
func (c *Conn) Close() error {
	if c.onClose != nil {
		c.closeOnce.Do(c.onClose)
	}
	return c.socket.Close()
}

// CloseWrite closes the sending side of the socket, without an alert as well.
func (c *Conn) CloseWrite() error { return c.socket.CloseWrite() }

// WriteLast writes what the socket takes of b at once. No write may follow. One that is under way fails,
// and nothing is written then: a Read may be answering a key update of a client that doesn't read.
func (c *Conn) WriteLast(b []byte) {
	_ = c.socket.SetWriteDeadline(time.Unix(1, 0)) // an error means that it is closed
	c.socket.hurried.Store(true)
	_, _ = c.Write(b) // an error means that the other side is gone
}

// socket is the connection below TLS. During the handshake it has a turn from the end of each read to the
// next read or write: that is when crypto/tls computes.
type socket struct {
	net.Conn
	slot    guard.Slot
	peeked  []byte      // read from Conn, and not yet by the reader
	hurried atomic.Bool // writes don't wait

	// Of the handshake's goroutine.
	queues   *queues
	queue    Turns // through which it has its turn; nil: it has none
	shaking  bool
	answered bool // the node has written
	received int  // bytes

	settleOnce sync.Once
	settled    chan struct{} // closed when the socket is handed over or aborted
}

func newSocket(nc net.Conn, q *queues) *socket {
	return &socket{Conn: nc, queues: q, settled: make(chan struct{})}
}

// peek waits for the first byte, and leaves it to be read.
func (s *socket) peek() (byte, error) {
	first := make([]byte, 1)
	if _, err := s.Conn.Read(first); err != nil {
		return 0, err
	}
	s.peeked = first
	return first[0], nil
}

// maxHandshakeBytes is after how many bytes a handshake is read no further. crypto/tls alone would keep and
// parse 256 KiB of certificates for each.
const maxHandshakeBytes = 32 << 10

var errLongHandshake = errors.New("the handshake has more than 32 KiB")

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) {
	if len(s.peeked) > 0 {
		n := copy(b, s.peeked)
		s.peeked = s.peeked[n:]
		return n, nil
	}
	if !s.shaking {
		return s.Conn.Read(b)
	}
	s.endTurn()
	if s.received > maxHandshakeBytes {
		return 0, errLongHandshake
	}
	n, err := s.Conn.Read(b[:min(len(b), maxHandshakeBytes)])
	s.received += n
	if err == nil && !s.waitTurn() {
		return 0, net.ErrClosed
	}
	return n, err
}

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	if s.hurried.Load() {
		guard.WriteLast(s.Conn, b)
		return len(b), nil
	}
	if !s.shaking {
		return s.Conn.Write(b)
	}
	s.endTurn()
	s.answered = true
	n, err := s.Conn.Write(b)
	if err == nil && !s.waitTurn() { // the caller's answer may have been read already
		return n, net.ErrClosed
	}
	return n, err
}

// CloseWrite closes the sending side.
func (s *socket) CloseWrite() error {
	if h, ok := s.Conn.(interface{ CloseWrite() error }); ok {
		return h.CloseWrite()
	}
	return nil
}

// settle notes that the socket has been handed over: abort no longer touches it.
func (s *socket) settle() { s.settleOnce.Do(func() { close(s.settled) }) }

// abort ends a socket that has not been handed over.
func (s *socket) abort() {
	s.settleOnce.Do(func() {
		close(s.settled)
		_ = s.Close() // nobody is left to tell
	})
}

// abortOn aborts the socket if stop is closed before it is settled.
func (s *socket) abortOn(stop <-chan struct{}) {
	select {
	case <-stop:
		s.abort()
	case <-s.settled:
	}
}
