package nettest

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

// ReservePort returns a TCP port of 127.0.0.1 that the kernel assigns to no other socket until the
// test ends. The test and its child processes may listen on the port any number of times. While
// they do not, connections to it are refused.
//
// The reservation is a socket that is bound but never listens. Linux lets a listener share its
// port because both set SO_REUSEADDR, which package net does for every listener.
func ReservePort(t *testing.T) int {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, syscall.Close(fd)) })
	require.NoError(t, syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1))
	require.NoError(t, syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	addr, err := syscall.Getsockname(fd)
	require.NoError(t, err)
	return addr.(*syscall.SockaddrInet4).Port
}
