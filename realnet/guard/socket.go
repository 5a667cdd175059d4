package guard

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Socket returns the TCP socket of a connection, also from below TLS; nil if there is none.
func Socket(c net.Conn) *net.TCPConn {
	if wrapper, ok := c.(interface{ NetConn() net.Conn }); ok {
		return Socket(wrapper.NetConn())
	}
	tc, _ := c.(*net.TCPConn)
	return tc
}

// RoundTrip is the kernel's estimate of a connection's round-trip time; 0 if it has none.
func RoundTrip(c net.Conn) (d time.Duration) {
	if tc := Socket(c); tc != nil {
		control(tc, func(fd int) { d = roundTrip(fd) })
	}
	return d
}

// unsentBytes bounds what the kernel buffers for a client that doesn't read. By default it buffers
// some MiB for each, until it has no memory left for any connection, those of peers included.
const unsentBytes = 128 << 10

// BoundUnsent limits the kernel's buffer of unsent bytes for a connection.
func BoundUnsent(c net.Conn) { setTCPOption(c, unix.TCP_NOTSENT_LOWAT, unsentBytes) }

// setTCPOption sets a socket option. Errors are ignored: the connection works without the option.
func setTCPOption(c net.Conn, option, value int) {
	if tc := Socket(c); tc != nil {
		control(tc, func(fd int) { _ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, option, value) })
	}
}

// WriteLast writes as much of b as the socket accepts at once; the connection must be closed next. It
// never reaches below a wrapper, which may encrypt: that needs a method WriteLast of its own.
func WriteLast(c net.Conn, b []byte) {
	switch c := c.(type) {
	case interface{ WriteLast([]byte) }:
		c.WriteLast(b)
	case syscall.Conn:
		control(c, func(fd int) { _ = unix.Send(fd, b, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL) })
	}
}

// control calls f with the descriptor of a socket, unless it is closed.
func control(c syscall.Conn, f func(fd int)) {
	if raw, err := c.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}
