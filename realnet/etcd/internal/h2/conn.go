package h2

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/peer"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
)

// conn wraps a client's socket beneath gRPC. It receives the requests itself and observes the
// responses (see frames.go), so that each stream can wait for its memory separately.
type conn struct {
	net.Conn
	server *Server
	client transport.Client

	reader frameReader
	writer frameWriter

	mu          sync.Mutex
	streams     map[uint32]*stream // streams that are not closed
	aborted     []uint32           // streams that gRPC must still be asked to reset
	interrupted atomic.Bool        // whether aborted is not empty
}

// NewConn returns the connection that the Server must be given for a socket. first holds the bytes
// that have already been read from the socket.
func (s *Server) NewConn(socket net.Conn, first []byte, client transport.Client) net.Conn {
	c := &conn{Conn: socket, server: s, client: client, streams: map[uint32]*stream{}}
	c.reader.unread = first
	c.reader.passing = prefaceBytes
	context.AfterFunc(client.Context(), c.closeStreams)
	return c
}

// Close implements net.Conn. gRPC calls it after any error (TestGRPC_ClosesAConnectionThatFails).
func (c *conn) Close() error { return c.client.Close() }

func (c *conn) closeStreams() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, st := range c.streams { // order does not matter
		st.closeLocked()
	}
}

// openStream registers the stream whose headers gRPC has just read. It must be called on gRPC's
// reading goroutine.
func (c *conn) openStream(call transport.Call, method string) *stream {
	st := &stream{
		conn:   c,
		id:     c.reader.lastStream,
		call:   call,
		desc:   c.server.cfg.Methods(method),
		window: streamWindowBytes,
		ended:  c.reader.endsWithHeaders,
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.streams[st.id] = st
	call.Open()
	if c.client.Context().Err() != nil {
		st.closeLocked()
	}
	return st
}

// closeIfFlushed closes a stream that the client has reset. It returns false instead if gRPC still
// holds responses for the stream. gRPC writes no frame that would close the stream later
// (TestGRPC_CancelsACallSilentlyWhenTheClientResetsIt).
func (c *conn) closeIfFlushed(id uint32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	st := c.streams[id]
	if st == nil {
		return true
	}
	if len(st.unsent) > 0 {
		return false
	}
	st.closeLocked()
	return true
}

// localAddr embeds the conn in its local address. This lets handlers retrieve the conn, because
// gRPC exposes only the addresses of a connection (TestGRPC_PassesTheLocalAddressOnUnchanged).
type localAddr struct {
	net.Addr
	conn *conn
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return localAddr{c.Conn.LocalAddr(), c} }

// connOf returns the connection on which the call with context ctx was received.
func connOf(ctx context.Context) *conn {
	p, _ := peer.FromContext(ctx)
	return p.LocalAddr.(localAddr).conn
}
