package localcluster

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// childAttributes: the kernel kills the child when we die, and ctrl-C on the
// terminal reaches only us, so that the children are stopped in order.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}

// limitMemory bounds the addresses that a process may take.
func limitMemory(pid int, bytes uint64) error {
	return unix.Prlimit(pid, unix.RLIMIT_AS, &unix.Rlimit{Cur: bytes, Max: bytes}, nil)
}
