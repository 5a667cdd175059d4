package epoll

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// This file uses raw system calls for non-blocking operations. With a regular system call, the Go
// scheduler hands the processor to another thread whenever the call takes more than a few
// microseconds, which is common for a write that wakes up its reader.

func openEpoll() (*os.File, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	// os.NewFile only registers a descriptor with the runtime's poller if it is non-blocking.
	if err := unix.SetNonblock(fd, true); err != nil {
		_ = unix.Close(fd)
		return nil, os.NewSyscallError("fcntl", err)
	}
	return os.NewFile(uintptr(fd), "epoll"), nil
}

// addTo adds fd to the epoll instance. It also subscribes to TCP urgent data (EPOLLPRI), because a
// read stops at the urgent mark, which would make the socket appear to be drained.
func addTo(epoll, fd uintptr, token uint32) error {
	return unix.EpollCtl(int(epoll), unix.EPOLL_CTL_ADD, int(fd), &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLPRI | unix.EPOLLRDHUP, Fd: int32(token)})
}

func removeFrom(epoll, fd uintptr) error {
	return unix.EpollCtl(int(epoll), unix.EPOLL_CTL_DEL, int(fd), nil)
}

// readyList holds reusable buffers for the events returned by one epoll_pwait call.
type readyList struct {
	kernel [maxEvents]unix.EpollEvent
	events [maxEvents]Event
}

func (l *readyList) fetch(epoll uintptr) []Event {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, epoll, uintptr(unsafe.Pointer(&l.kernel)), maxEvents, 0, 0, 0)
	if errno == unix.EINTR {
		return l.fetch(epoll)
	} else if errno != 0 {
		panic("epoll: epoll_pwait: " + errno.Error()) // any other error indicates invalid arguments
	}
	for i, e := range l.kernel[:n] {
		l.events[i] = Event{Token: uint32(e.Fd), Exceptional: e.Events != unix.EPOLLIN}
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
