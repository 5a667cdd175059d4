package rawload

import (
	"bufio"
	"context"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// fake is a node whose responses come from a function of the test.
type fake struct {
	t       *testing.T
	l       net.Listener
	respond func(r wire.Request) []byte // returning nil closes the connection
	wg      sync.WaitGroup
	mu      sync.Mutex
	updates []command.Update
}

func startFake(t *testing.T, respond func(r wire.Request) []byte) *fake {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	f := &fake{t: t, l: l, respond: respond}
	f.wg.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			f.wg.Go(func() { f.serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		f.wg.Wait()
	})
	return f
}

// router returns a Router that always finds the fake.
func (f *fake) router() *Router {
	return NewRouter(func(context.Context) (string, error) { return f.l.Addr().String(), nil })
}

func (f *fake) serve(conn net.Conn) {
	defer func() { _ = conn.Close() }()
	r := bufio.NewReader(conn)
	if _, err := io.ReadFull(r, make([]byte, len(wire.AppendPrologue(nil, "c")))); err != nil {
		return
	}
	var scan wire.Scanner
	var frame []byte
	for {
		b, err := r.ReadByte()
		if err != nil {
			return
		}
		frame = append(frame, b)
		n, err := scan.Scan(frame)
		if err != nil {
			f.t.Errorf("invalid request: %v", err)
			return
		}
		if n == 0 {
			continue
		}
		request, err := wire.DecodeRequest(frame)
		if err != nil {
			f.t.Errorf("invalid request: %v", err)
			return
		}
		frame = nil // the request refers to this buffer
		if request.Update != nil {
			f.mu.Lock()
			f.updates = append(f.updates, request.Update)
			f.mu.Unlock()
		}
		respond := f.respond(request)
		if respond == nil {
			return
		}
		if _, err := conn.Write(respond); err != nil {
			return
		}
	}
}

func ok(wire.Request) []byte { return wire.AppendOK(nil) }

// pipe returns both ends of an in-memory connection.
func pipe(t *testing.T) (net.Conn, *Conn) {
	server, client := net.Pipe()
	t.Cleanup(func() { _, _ = server.Close(), client.Close() })
	return server, &Conn{nc: client, r: bufio.NewReader(client)}
}
