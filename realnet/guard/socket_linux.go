package guard

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

func setUserTimeout(c net.Conn, d time.Duration) {
	setTCPOption(c, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
}

// HungUp reports whether the remote end has closed the socket, even if unread data remains in the
// receive buffer.
func HungUp(fd uintptr) bool {
	p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	n, err := unix.Poll(p, 0)
	return err == nil && n > 0
}

func disconnected(fd int) bool {
	n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd)}}, 0) // POLLHUP and POLLERR are always reported
	return err == nil && n > 0
}

func roundTrip(fd int) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return 0
	}
	return time.Duration(info.Rtt) * time.Microsecond
}
