//go:build !linux

package etcdcluster

import "syscall"

func childAttributes() *syscall.SysProcAttr { return nil }
