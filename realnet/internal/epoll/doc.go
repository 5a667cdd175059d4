// Package epoll lets one goroutine serve many sockets. A Poller is an epoll instance that is itself
// registered in Go's poller, so no thread blocks in it.
//
// A Socket is an ordinary connection before it is registered with a Poller, and again afterwards. In
// between its reads and writes never wait. So crypto/tls can lie on top of it at all times.
//
// On a system without epoll New fails with errors.ErrUnsupported, and a Socket stays an ordinary connection.
//
// # Reading order
//
//	socket    reads and writes that don't wait
//	poller    which sockets have input
//	epoll     the system calls
package epoll
