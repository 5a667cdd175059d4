package localcluster

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// ChildAttributes makes the kernel kill the child when the parent exits. It also puts the child in
// its own process group, so that Ctrl-C reaches only the parent, which can then stop the children
// cleanly.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
}

// limitMemory limits the address space of a process.
func limitMemory(pid int, bytes uint64) error {
	return unix.Prlimit(pid, unix.RLIMIT_AS, &unix.Rlimit{Cur: bytes, Max: bytes}, nil)
}
