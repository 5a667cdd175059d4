package watch

import (
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// dropPackets has the kernel drop all that arrives on this process's sockets from or to the given ports,
// or no longer. Unlike a firewall rule, a socket filter needs no privilege.
func dropPackets(ports []int, drop bool) error {
	files, err := os.ReadDir("/proc/self/fd")
	nothing := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	for _, f := range files {
		fd, _ := strconv.Atoi(f.Name()) // all are numbers
		switch {
		case !slices.Contains(ports, portOf(unix.Getsockname(fd))) && !slices.Contains(ports, portOf(unix.Getpeername(fd))):
		case drop:
			_ = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &nothing) // it may have been closed
		default:
			_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0) // it may have had none
		}
	}
	return err
}

// portOf returns the port of an address; 0 if it is none of TCP.
func portOf(address unix.Sockaddr, _ error) int {
	if a, ok := address.(*unix.SockaddrInet4); ok {
		return a.Port
	}
	return 0
}
