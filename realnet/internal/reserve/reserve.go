// Package reserve reserves TCP ports. It is separate from package sys because the tests of the client use it, and
// must not depend on the server's modules.
package reserve

import (
	"errors"
	"runtime"
	"sync"
	"syscall"
)

// Port returns a TCP port that the kernel assigns to no other socket until release is called.
// This process and its children may listen on the port any number of times. While they do not,
// connections to it are refused.
//
// The reservation is a socket that is bound but never listens. Linux lets a listener share its port
// because both set SO_REUSEADDR, which package net does for every listener. On other systems, the port
// is only known to be free now.
func Port() (port int, release func(), err error) {
	syscall.ForkLock.RLock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return 0, nil, err
	}
	release = sync.OnceFunc(func() { _ = syscall.Close(fd) })
	err = errors.Join(
		syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1),
		syscall.Bind(fd, &syscall.SockaddrInet4{}))
	var addr syscall.Sockaddr
	if err == nil {
		addr, err = syscall.Getsockname(fd)
	}
	if err != nil || runtime.GOOS != "linux" {
		release()
	}
	if err != nil {
		return 0, nil, err
	}
	return addr.(*syscall.SockaddrInet4).Port, release, nil
}
