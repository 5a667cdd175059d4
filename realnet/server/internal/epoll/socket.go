package epoll

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
)

// Listen wraps l so that Accept returns each TCP connection as a *Socket.
func Listen(l net.Listener) net.Listener { return listener{l} }

type listener struct{ net.Listener }

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	nc, err := l.Listener.Accept()
	if tc, ok := nc.(*net.TCPConn); ok {
		if raw, err := tc.SyscallConn(); err == nil {
			s := &Socket{TCPConn: tc, raw: raw}
			s.transfer.onDescriptor = s.transfer.run
			return s, nil
		}
	}
	return nc, err
}

// SocketOf returns the Socket underlying nc, unwrapping layers such as TLS. It returns nil if nc is
// not backed by a Socket.
func SocketOf(nc net.Conn) *Socket {
	switch c := nc.(type) {
	case *Socket:
		return c
	case interface{ NetConn() net.Conn }:
		return SocketOf(c.NetConn())
	default:
		return nil
	}
}

// Socket is a TCP connection that can be registered with a Poller. It is not safe for concurrent
// use while it is registered, including during the calls to Register and Unregister.
type Socket struct {
	*net.TCPConn
	raw syscall.RawConn

	polled    bool // true while registered with a Poller
	allowance int  // number of bytes that Read may still fetch from the kernel
	drained   bool // the last Read emptied the kernel's receive buffer
	transfer  transfer

	writeMu sync.Mutex // serializes calls to Flush
	// unsent holds data that did not fit in the kernel's send buffer while the socket was
	// registered. It is sent before any later data.
	unsent []byte
}

// ErrWouldBlock is returned by Read on a registered socket when no data is available. It is a
// temporary error, so a tls.Conn remains usable after receiving it.
var ErrWouldBlock error = syscall.EAGAIN

// maxUnsent is the maximum number of bytes that a Socket buffers while the kernel's send buffer is
// full.
const maxUnsent = 256 << 10

var errUnsent = errors.New("epoll: write buffer is full because the peer is not reading")

// NetConn returns the underlying TCP connection, for example to set socket options.
func (s *Socket) NetConn() net.Conn { return s.TCPConn }

// Polled reports whether the socket is registered with a Poller.
func (s *Socket) Polled() bool { return s.polled }

// Allow sets the number of bytes that subsequent reads on a registered socket may fetch from the
// kernel. The limit bounds the work done by crypto/tls, which keeps reading for as long as it
// receives records without application data.
//
// A Write resets the limit to zero. This stops a TLS read after it has responded to a key update,
// which is an expensive operation.
func (s *Socket) Allow(bytes int) {
	s.allowance = bytes
	s.drained = bytes == 0
}

// Drained reports whether the reads since the last call to Allow have emptied the kernel's receive
// buffer. If they have not, the Poller might not report the remaining data.
func (s *Socket) Drained() bool { return s.drained }

// Read implements net.Conn. While the socket is registered, Read does not block. It returns
// ErrWouldBlock if no data is available or the limit set by Allow has been reached.
func (s *Socket) Read(b []byte) (int, error) {
	if !s.polled {
		return s.TCPConn.Read(b)
	}
	b = b[:min(len(b), s.allowance)]
	if s.drained || len(b) == 0 {
		return 0, ErrWouldBlock
	}
	n, err := s.transfer.do(s.raw, readNow, b)
	s.allowance -= n
	s.drained = n < len(b)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// Write implements net.Conn. While the socket is registered, Write does not block, and buffers any
// data that the kernel does not accept immediately. See Unsent.
func (s *Socket) Write(b []byte) (int, error) {
	if s.polled {
		return len(b), s.writePolled(b)
	}
	if err := s.Flush(); err != nil {
		return 0, err
	}
	return s.TCPConn.Write(b)
}

func (s *Socket) writePolled(b []byte) error {
	s.allowance = 0
	s.drained = false
	if len(s.unsent) == 0 && len(b) > 0 {
		n, err := s.transfer.do(s.raw, writeNow, b)
		if err != nil && !errors.Is(err, ErrWouldBlock) {
			return err
		}
		b = b[n:]
	}
	if len(s.unsent)+len(b) > maxUnsent {
		return errUnsent
	}
	s.unsent = append(s.unsent, b...)
	return nil
}

// Unsent reports whether the socket has buffered data that the kernel has not accepted. The data is
// sent by the first Flush or Write after Unregister.
func (s *Socket) Unsent() bool { return len(s.unsent) > 0 }

// Flush writes the data that was buffered while the socket was registered. It blocks until the data
// is written or the write deadline expires.
func (s *Socket) Flush() error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if len(s.unsent) == 0 {
		return nil
	}
	n, err := s.TCPConn.Write(s.unsent)
	s.unsent = s.unsent[n:]
	if err == nil {
		s.unsent = nil
	}
	return err
}

// transfer holds the arguments and results of one read or write system call. The call runs inside
// RawConn.Control, which prevents a concurrent Close from releasing the descriptor for reuse by
// another connection. Using a struct avoids allocating a closure for each call.
type transfer struct {
	onDescriptor func(fd uintptr) // cached method value of run
	systemCall   func(fd uintptr, b []byte) (int, error)
	bytes        []byte
	n            int
	err          error
}

func (t *transfer) run(fd uintptr) { t.n, t.err = t.systemCall(fd, t.bytes) }

func (t *transfer) do(raw syscall.RawConn, systemCall func(uintptr, []byte) (int, error), b []byte) (int, error) {
	t.systemCall = systemCall
	t.bytes = b
	closed := raw.Control(t.onDescriptor)
	t.bytes = nil
	if closed != nil {
		return 0, closed
	}
	return t.n, t.err
}
