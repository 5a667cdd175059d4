//go:build !linux

package localcluster

import "syscall"

// ChildAttributes puts the child in its own process group. Only Linux can kill a child when its
// parent dies, so on other systems the children are only stopped by Close.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

// limitMemory does nothing, because only Linux can set a memory limit on another process.
func limitMemory(int, uint64) error { return nil }
