package etcdcluster

import "syscall"

// childAttributes makes the kernel kill a member when the test process dies.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
