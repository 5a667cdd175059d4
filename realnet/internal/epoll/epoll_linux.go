package epoll

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Calls that never wait are made raw. Otherwise the scheduler gives the processor to another thread
// whenever one takes more than some microseconds, as a write does that wakes its reader.

func openEpoll() (*os.File, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if err := unix.SetNonblock(fd, true); err != nil { // else NewFile leaves it out of Go's poller
		_ = unix.Close(fd)
		return nil, os.NewSyscallError("fcntl", err)
	}
	return os.NewFile(uintptr(fd), "epoll"), nil
}

// addTo asks for urgent data too: a read stops short at it, as if the socket were drained.
func addTo(epoll, fd uintptr, token uint32) error {
	return unix.EpollCtl(int(epoll), unix.EPOLL_CTL_ADD, int(fd), &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLPRI | unix.EPOLLRDHUP, Fd: int32(token)})
}

func removeFrom(epoll, fd uintptr) error {
	return unix.EpollCtl(int(epoll), unix.EPOLL_CTL_DEL, int(fd), nil)
}

// readyList is the memory for the events of a round.
type readyList struct {
	kernel [maxEvents]unix.EpollEvent
	events [maxEvents]Event
}

func (l *readyList) fetch(epoll uintptr) []Event {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, epoll, uintptr(unsafe.Pointer(&l.kernel)), maxEvents, 0, 0, 0)
	if errno == unix.EINTR {
		return l.fetch(epoll)
	} else if errno != 0 {
		panic("epoll: epoll_pwait: " + errno.Error()) // all its other errors are wrong arguments
	}
	for i, e := range l.kernel[:n] {
		l.events[i] = Event{Token: uint32(e.Fd), Unusual: e.Events != unix.EPOLLIN}
	}
	return l.events[:n]
}

func readNow(fd uintptr, b []byte) (int, error) { return transferNow(unix.SYS_RECVFROM, fd, b, 0) }

func writeNow(fd uintptr, b []byte) (int, error) {
	return transferNow(unix.SYS_SENDTO, fd, b, unix.MSG_NOSIGNAL)
}

func transferNow(call, fd uintptr, b []byte, flags uintptr) (int, error) {
	n, _, errno := unix.RawSyscall6(call, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), flags|unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
