package guard

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// SetUserTimeout ends a connection whose other end has confirmed nothing for that long.
func SetUserTimeout(c net.Conn, d time.Duration) {
	setTCPOption(c, unix.TCP_RXT_CONNDROPTIME, int((d+time.Second-1)/time.Second)) // in whole seconds
}

// tcpEstablished is TCPS_ESTABLISHED, the state of a connection that neither side has closed.
const tcpEstablished = 4

// HungUp reports whether the other side of a socket has been closed, also behind bytes that
// nobody has read yet.
func HungUp(fd uintptr) bool {
	info, err := unix.GetsockoptTCPConnectionInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_CONNECTION_INFO)
	return err == nil && info.State != tcpEstablished
}

func roundTrip(fd int) time.Duration {
	info, err := unix.GetsockoptTCPConnectionInfo(fd, unix.IPPROTO_TCP, unix.TCP_CONNECTION_INFO)
	if err != nil {
		return 0
	}
	return time.Duration(info.Srtt) * time.Millisecond
}
