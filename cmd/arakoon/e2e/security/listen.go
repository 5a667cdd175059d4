package security

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// listen serves each connection to an address until ctx ends or stop is called, which waits for them.
func (s *stage) listen(ctx context.Context, address string, serve func(net.Conn)) (stop func(), err error) {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = l.Close() })
	var wg sync.WaitGroup
	wg.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			wg.Go(func() { s.answer(ctx, conn, serve) })
		}
	})
	return func() { cancel(); wg.Wait() }, nil
}

// answer serves one connection, through TLS if the attacker speaks it.
func (s *stage) answer(ctx context.Context, socket net.Conn, serve func(net.Conn)) {
	end := func() { _ = socket.Close() }
	defer end()
	defer context.AfterFunc(ctx, end)()
	if s.tls == nil {
		serve(socket)
	} else {
		serve(tls.Server(socket, s.tls))
	}
}

// freeAddress is an address on loopback at which nobody listens.
func freeAddress() (string, error) {
	ports, err := localcluster.FreePorts(1)
	if err != nil {
		return "", err
	}
	return fmt.Sprint("127.0.0.1:", ports[0]), nil
}
