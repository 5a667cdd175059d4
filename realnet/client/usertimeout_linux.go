package client

import "syscall"

// tcpUserTimeout is TCP_USER_TIMEOUT of Linux, which package syscall doesn't name.
const tcpUserTimeout = 18

// setUserTimeout makes a connection fail when sent bytes stay unacknowledged for unackedTimeout.
// The kernel's default is a quarter of an hour.
func setUserTimeout(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(unackedTimeout.Milliseconds())) // it works without
	})
}
