package guard

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

func setUserTimeout(c net.Conn, d time.Duration) {
	setTCPOption(c, unix.TCP_RXT_CONNDROPTIME, int((d+time.Second-1)/time.Second)) // rounded up to whole seconds
}

// tcpEstablished is TCPS_ESTABLISHED, the state of a connection that neither side has closed.
const tcpEstablished = 4

// HungUp reports whether the remote end has closed the socket, even if unread data remains in the
// receive buffer.
func HungUp(fd uintptr) bool {
	info, err := unix.GetsockoptTCPConnectionInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_CONNECTION_INFO)
	return err == nil && info.State != tcpEstablished
}

// tcpClosed is TCPS_CLOSED, the state of a connection that was reset or has timed out.
const tcpClosed = 0

func disconnected(fd int) bool {
	info, err := unix.GetsockoptTCPConnectionInfo(fd, unix.IPPROTO_TCP, unix.TCP_CONNECTION_INFO)
	return err == nil && info.State == tcpClosed
}

func roundTrip(fd int) time.Duration {
	info, err := unix.GetsockoptTCPConnectionInfo(fd, unix.IPPROTO_TCP, unix.TCP_CONNECTION_INFO)
	if err != nil {
		return 0
	}
	return time.Duration(info.Srtt) * time.Millisecond
}
