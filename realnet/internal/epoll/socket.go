package epoll

import (
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
)

// Listen returns a listener that yields the TCP connections of l as Sockets.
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

// SocketOf returns the Socket of a connection, also from below TLS; nil if there is none.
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

// Socket is a TCP connection that can be registered with a Poller. From Register to Unregister, these two included, only
// one goroutine at a time may use it.
type Socket struct {
	*net.TCPConn
	raw syscall.RawConn

	polled    bool // it is in a Poller
	allowance int  // bytes that Read may still take from the kernel
	drained   bool // the kernel had no more at the last Read
	transfer  transfer

	writeMu sync.Mutex // of writes that wait
	unsent  []byte     // written while polled, and not taken by the kernel; it leaves before anything else
}

// ErrWouldBlock is the error of a Read that has nothing to return yet. It is temporary, so a tls.Conn
// goes on after it.
var ErrWouldBlock error = syscall.EAGAIN

// maxUnsent bounds the bytes that wait behind a full socket.
const maxUnsent = 256 << 10

var errUnsent = errors.New("epoll: the other side takes nothing of what is written")

// NetConn returns the connection below, for its options.
func (s *Socket) NetConn() net.Conn { return s.TCPConn }

// Allow lets the next reads of a polled socket take so many bytes from the kernel. It bounds the work
// of TLS, which reads on by itself while records have no data. A Write ends the allowance: within a Read,
// TLS writes only to answer a key update, which is costly.
func (s *Socket) Allow(bytes int) {
	s.allowance = bytes
	s.drained = bytes == 0
}

// Drained reports whether the reads since Allow have taken all that the kernel had. Otherwise the Poller
// may not report the socket again.
func (s *Socket) Drained() bool { return s.drained }

// Read implements net.Conn. A polled socket returns ErrWouldBlock once it is drained, or has used its
// allowance.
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

// Write implements net.Conn. A polled socket keeps what the kernel doesn't take at once: see Unsent.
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

// Unsent reports whether a polled socket keeps bytes. They leave only after Unregister, with Flush or Write.
func (s *Socket) Unsent() bool { return len(s.unsent) > 0 }

// Flush writes what the socket has kept while it was polled. It waits until the write deadline.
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

// transfer is one read or write. It is made through RawConn.Control, which keeps a Close from handing the
// descriptor to another connection meanwhile. As a struct it needs no closure for each call.
type transfer struct {
	onDescriptor func(fd uintptr) // the method value of run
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
