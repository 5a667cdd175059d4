package h2

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/tap"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport/transporttest"
)

const anyMethod = "/any.Service/Method"

// bareServer is a gRPC server with the options of this package, but without a conn beneath it. It runs
// in a synctest bubble, so a test can wait until gRPC has done all that it is going to do.
type bareServer struct {
	t        *testing.T
	admit    func(context.Context)         // the tap handle, which accepts every call
	serve    func(grpc.ServerStream) error // the handler of every call
	returned atomic.Int64                  // number of handlers that have returned
	listener pipeListener

	// These fields belong to the latest connection.
	client   transporttest.RawClient
	socket   *observedSocket
	greeting []transporttest.Frame // frames that gRPC wrote during the handshake
}

// assume checks an assumption about gRPC on a connected bareServer. If check fails, assume reports
// broken, which describes the change in gRPC and its consequence.
func assume(t *testing.T, broken string, check func(*testing.T, *bareServer)) {
	synctest.Test(t, func(t *testing.T) {
		defer func() {
			if t.Failed() {
				t.Logf("gRPC %s breaks an assumption of package h2: %s\n"+
					"Next: adapt the code that names %s, or keep the previous version of gRPC.",
					grpc.Version, broken, t.Name())
			}
		}()
		g := &bareServer{t: t, admit: func(context.Context) {}, serve: awaitCancellation, listener: make(pipeListener)}
		admit := func(ctx context.Context, _ *tap.Info) (context.Context, error) {
			g.admit(ctx)
			return ctx, nil
		}
		serve := func(_ any, out grpc.ServerStream) error {
			defer g.returned.Add(1)
			return g.serve(out)
		}
		server := grpc.NewServer(testConfig.options(admit, serve)...)
		go func() { _ = server.Serve(g.listener) }() // returns when the server is stopped
		t.Cleanup(server.Stop)
		g.connect()
		check(t, g)
	})
}

// connect opens a new connection and completes its handshake.
func (g *bareServer) connect() {
	client, server := net.Pipe()
	g.t.Cleanup(func() { _ = client.Close() }) // closing a pipe cannot fail
	require.NoError(g.t, client.SetDeadline(time.Now().Add(time.Hour)))
	g.socket = &observedSocket{Conn: server, addr: localAddr{server.LocalAddr(), new(conn)}}
	g.listener <- g.socket
	g.client = transporttest.Begin(g.t, client)
	g.greeting = g.frames()
}

// send sends frames, and waits until gRPC has nothing left to do.
func (g *bareServer) send(frames ...[]byte) {
	g.client.Send(frames...)
	synctest.Wait()
}

// frames returns the frames that gRPC has written since the last call. They must be complete.
func (g *bareServer) frames() (all []transporttest.Frame) {
	synctest.Wait()
	r := bytes.NewReader(slices.Concat(g.socket.takeWrites()...))
	for r.Len() > 0 {
		f, err := transporttest.ReadFrame(r)
		require.NoError(g.t, err, "gRPC has written only a part of a frame")
		all = append(all, f)
	}
	return all
}

// written is like frames, but returns the type and the stream of each frame, such as "DATA 1".
func (g *bareServer) written() []string { return describe(g.frames()) }

func describe(frames []transporttest.Frame) (all []string) {
	names := map[byte]string{dataFrame: "DATA", headersFrame: "HEADERS", resetFrame: "RST_STREAM",
		settingsFrame: "SETTINGS", pingFrame: "PING", windowUpdateFrame: "WINDOW_UPDATE"}
	for _, f := range frames {
		name, known := names[f.Kind]
		switch {
		case !known:
			name = fmt.Sprintf("type %d on", f.Kind)
		case f.Kind == headersFrame && f.Flags&endStreamFlag != 0:
			name = "TRAILERS"
		}
		all = append(all, fmt.Sprint(name, " ", f.Stream))
	}
	return all
}

func dataOf(frames []transporttest.Frame) (data []byte) {
	for _, f := range frames {
		if f.Kind == dataFrame {
			data = append(data, f.Payload...)
		}
	}
	return data
}

// setWindow returns the frame that sets the client's window for every stream.
func setWindow(size uint16) []byte {
	return frame(settingsFrame, 0, 0, []byte{0, initialWindowSetting, 0, 0, byte(size >> 8), byte(size)})
}

func response(body []byte) *encodedResponse {
	return &encodedResponse{parts: mem.BufferSlice{mem.SliceBuffer(body)}, length: len(body)}
}

// respondWith returns a handler that sends one response for each body.
func respondWith(bodies ...[]byte) func(grpc.ServerStream) error {
	return func(out grpc.ServerStream) error {
		for _, body := range bodies {
			if err := out.SendMsg(response(body)); err != nil {
				return err
			}
		}
		return nil
	}
}

func awaitCancellation(out grpc.ServerStream) error {
	<-out.Context().Done()
	return out.Context().Err()
}

// collectGarbage runs two collections. gRPC keeps used nodes of its queues in a sync.Pool without
// clearing them, so a response that it has dropped may survive the first.
func collectGarbage() {
	runtime.GC()
	runtime.GC()
}

// observedSocket records how gRPC uses a connection. Its writes never block.
type observedSocket struct {
	net.Conn
	addr      net.Addr
	reading   atomic.Int64 // number of reads in progress
	deadlines atomic.Int64 // number of times that the read deadline was set or cleared
	closed    atomic.Bool

	mu     sync.Mutex
	writes [][]byte
}

func (s *observedSocket) LocalAddr() net.Addr { return s.addr }

func (s *observedSocket) Read(b []byte) (int, error) {
	s.reading.Add(1)
	defer s.reading.Add(-1)
	return s.Conn.Read(b)
}

func (s *observedSocket) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes = append(s.writes, slices.Clone(b))
	return len(b), nil
}

func (s *observedSocket) takeWrites() [][]byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	writes := s.writes
	s.writes = nil
	return writes
}

func (s *observedSocket) SetDeadline(t time.Time) error { return s.SetReadDeadline(t) }

func (s *observedSocket) SetReadDeadline(t time.Time) error {
	s.deadlines.Add(1)
	return s.Conn.SetReadDeadline(t)
}

func (s *observedSocket) Close() error {
	s.closed.Store(true)
	return s.Conn.Close()
}

// pipeListener accepts the connections that are sent to it. gRPC closes it once.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, open := <-l; open {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
