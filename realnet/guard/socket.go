package guard

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// SetUserTimeout ends a connection whose other end has confirmed nothing for that long.
func SetUserTimeout(c net.Conn, d time.Duration) {
	setTCPOption(c, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
}

// unsentBytes bounds what the kernel buffers for a client that doesn't read. By default it buffers
// some MiB for each, until it has no memory left for any connection, those of peers included.
const unsentBytes = 128 << 10

// BoundUnsent limits the kernel's buffer of unsent bytes for a connection.
func BoundUnsent(c net.Conn) { setTCPOption(c, unix.TCP_NOTSENT_LOWAT, unsentBytes) }

// setTCPOption sets a socket option. Errors are ignored: the connection works without the option.
func setTCPOption(c net.Conn, option, value int) {
	tc, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, option, value) })
	}
}
