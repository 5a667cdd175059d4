package client

import "syscall"

// tcpUserTimeout is the Linux socket option TCP_USER_TIMEOUT, which package syscall does not
// define.
const tcpUserTimeout = 18

// setUserTimeout makes the kernel close a connection whose data remains unacknowledged for
// unackedTimeout. The default is about 15 minutes.
func setUserTimeout(_, _ string, c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		// best effort
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, int(unackedTimeout.Milliseconds()))
	})
}
