// Package epoll lets one goroutine serve many sockets. A Poller wraps an epoll instance that is
// itself registered with the Go runtime's network poller, so waiting for events does not block a
// thread.
//
// A Socket behaves like an ordinary net.Conn, except that its reads and writes are non-blocking
// while it is registered with a Poller. The same tls.Conn can therefore wrap a Socket in both
// modes.
//
// On systems without epoll, New returns errors.ErrUnsupported, and a Socket always remains an
// ordinary connection.
//
// # Reading order
//
//	socket.go       non-blocking reads and writes
//	poller.go       readiness notification
//	epoll_linux.go  system calls
//	epoll_other.go  stubs for other systems
package epoll
