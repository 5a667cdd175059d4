package main

import (
	"os"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"
)

// dropPackets starts or stops dropping the incoming packets on all sockets of this process whose
// local or remote port is among ports. It uses a socket filter, which needs no privileges, unlike a
// firewall rule.
func dropPackets(ports []int, drop bool) error {
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err
	}
	dropAll := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	for _, file := range files {
		fd, err := strconv.Atoi(file.Name())
		if err != nil {
			return err
		}
		local := portOf(unix.Getsockname(fd))
		remote := portOf(unix.Getpeername(fd))
		if !slices.Contains(ports, local) && !slices.Contains(ports, remote) {
			continue
		}
		// Errors are ignored, because the socket may have been closed or may have no filter yet.
		if drop {
			_ = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &dropAll)
		} else {
			_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0)
		}
	}
	return nil
}

// portOf returns the port of an IPv4 address, and 0 for anything else.
func portOf(address unix.Sockaddr, _ error) int {
	if a, ok := address.(*unix.SockaddrInet4); ok {
		return a.Port
	}
	return 0
}
