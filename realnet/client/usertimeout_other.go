//go:build !linux

package client

import "syscall"

// setUserTimeout does nothing, because TCP_USER_TIMEOUT is specific to Linux.
func setUserTimeout(_, _ string, _ syscall.RawConn) error { return nil }
