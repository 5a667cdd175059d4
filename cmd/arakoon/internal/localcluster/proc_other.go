//go:build !linux

package localcluster

import "syscall"

// childAttributes: only Linux can kill the children of a parent that was killed;
// elsewhere they are stopped by Close alone.
func childAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true}
}

// limitMemory: there is no such limit for another process.
func limitMemory(int, uint64) error { return nil }
