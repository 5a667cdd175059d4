package guard

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Socket returns the underlying TCP connection of c, unwrapping layers such as TLS. It returns nil
// if c is not a TCP connection.
func Socket(c net.Conn) *net.TCPConn { return unwrap[*net.TCPConn](c) }

// unwrap returns the outermost layer of c that has the type T, or the zero value if there is none.
func unwrap[T net.Conn](c net.Conn) T {
	layer, found := c.(T)
	if wrapper, ok := c.(interface{ NetConn() net.Conn }); ok && !found {
		return unwrap[T](wrapper.NetConn())
	}
	return layer
}

// RoundTrip returns the kernel's estimate of a connection's round-trip time, or 0 if no estimate is
// available.
func RoundTrip(c net.Conn) (d time.Duration) {
	if tc := Socket(c); tc != nil {
		control(tc, func(fd int) { d = roundTrip(fd) })
	}
	return d
}

// RemoteState is the state of the remote end of a connection, as far as the local kernel knows it.
type RemoteState uint8

// These are the values of RemoteState.
const (
	RemoteOpen RemoteState = iota
	// RemoteFinished means that the remote end sends nothing more. It may still be reading, or it may
	// have closed its socket. TCP reveals the difference only when data is sent to it.
	RemoteFinished
	RemoteGone // the connection was reset or has timed out
)

// StateOfRemote returns the state of the remote end of c, without consuming input.
func StateOfRemote(c *net.TCPConn) RemoteState {
	state := RemoteGone // if c is closed
	control(c, func(fd int) {
		switch {
		case disconnected(fd):
		case HungUp(uintptr(fd)):
			state = RemoteFinished
		default:
			state = RemoteOpen
		}
	})
	return state
}

// unsentBytes limits the data that the kernel buffers for a client that is not reading. By default
// the kernel buffers several MiB per connection, so many such clients could exhaust the socket
// memory that peer connections also need.
const unsentBytes = 128 << 10

// BoundUnsent limits the amount of unsent data that the kernel buffers for a connection.
func BoundUnsent(c net.Conn) { setTCPOption(c, unix.TCP_NOTSENT_LOWAT, unsentBytes) }

// SetUserTimeout makes the kernel close the connection if transmitted data remains unacknowledged
// for longer than d. A connection that is not a socket may provide a method of the same name.
func SetUserTimeout(c net.Conn, d time.Duration) {
	switch c := c.(type) {
	case interface{ SetUserTimeout(time.Duration) }:
		c.SetUserTimeout(d)
	case interface{ NetConn() net.Conn }:
		SetUserTimeout(c.NetConn(), d)
	default:
		setUserTimeout(c, d)
	}
}

// setTCPOption sets a TCP socket option. Errors are ignored because the connection still works
// without the option.
func setTCPOption(c net.Conn, option, value int) {
	if tc := Socket(c); tc != nil {
		control(tc, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, option, value) })
	}
}

// WriteLast writes as much of b as the socket accepts without blocking. The caller must close the
// connection afterwards.
//
// WriteLast never unwraps a connection, because that could bypass encryption. A wrapper must
// provide its own WriteLast method, or nothing is written.
func WriteLast(c net.Conn, b []byte) {
	switch c := c.(type) {
	case interface{ WriteLast([]byte) }:
		c.WriteLast(b)
	case syscall.Conn:
		control(c, func(fd int) { _ = unix.Send(fd, b, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL) })
	}
}

// CloseWrite shuts down the sending side of c. It does nothing if c does not support that.
func CloseWrite(c net.Conn) error {
	if h, ok := c.(interface{ CloseWrite() error }); ok {
		return h.CloseWrite()
	}
	return nil
}

// control calls f with the file descriptor of c. It does nothing if c is closed.
func control(c syscall.Conn, f func(fd int)) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}
