// Package transporttest tests the protocols of the etcd port without a node. Port replaces the
// services, and RawClient speaks HTTP/2 frame by frame.
package transporttest

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// Port is a listener whose connections admit every call, and serve it with a stub:
//
//   - Put returns its own key and value as the previous entry.
//   - Range returns one entry whose value has as many bytes as the request's limit.
//   - Watch returns one event whose value has as many bytes as the start revision, and ends.
type Port struct {
	net.Listener
	t        *testing.T
	gate     *guard.Gate
	newConn  NewConn
	accepted chan net.Conn
	calls    atomic.Int64 // number of open calls
	conns    atomic.Int64 // number of open connections
}

// NewConn is the method of that name of a protocol's server.
type NewConn func(socket net.Conn, first []byte, client transport.Client) net.Conn

// NewPort returns a Port with the smallest memory budget and without a listener. Its connections come from Client.
func NewPort(t *testing.T) *Port {
	return &Port{t: t, gate: guard.NewGate(admission.Limits{Memory: admission.MinMemory}, slog.New(slog.DiscardHandler))}
}

// Listen is like NewPort with a listener. The caller must serve it.
func Listen(t *testing.T, newConn NewConn) *Port {
	p := NewPort(t)
	p.Listener = nettest.Listen(t, "127.0.0.1:0")
	p.newConn = newConn
	p.accepted = make(chan net.Conn, 1)
	return p
}

// Methods implements transport.Methods. The calls of a Port need no handlers.
func Methods(string) grpc.StreamDesc { return grpc.StreamDesc{} }

// Accept implements net.Listener.
func (p *Port) Accept() (net.Conn, error) {
	socket, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := p.newConn(socket, nil, p.Client(socket))
	p.accepted <- conn
	return conn, nil
}

// Client returns the client of a new connection, given the server's end of it.
func (p *Port) Client(socket net.Conn) transport.Client {
	c := &client{port: p, socket: socket, account: p.gate.Open("root", socket.RemoteAddr(), func() bool { return true })}
	c.ctx, c.end = context.WithCancel(context.Background())
	p.conns.Add(1)
	context.AfterFunc(c.ctx, func() { p.conns.Add(-1) })
	return c
}

// Dial returns both ends of a new connection. The client's end times out after nettest.Timeout.
func (p *Port) Dial() (client, server net.Conn) {
	client, err := net.Dial("tcp", p.Addr().String())
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = client.Close() })              // the test may have closed it
	_ = client.SetDeadline(time.Now().Add(nettest.Timeout)) // any error also makes the next read fail
	return client, <-p.accepted
}

// Held returns the memory that is claimed in the named pool of the Gate.
func (p *Port) Held(pool string) int64 {
	all := p.gate.Stats()
	return all[slices.IndexFunc(all, func(s admission.PoolStats) bool { return s.Name == pool })].Held
}

// Exhaust lets other clients take claims of the given size until no more are granted.
func (p *Port) Exhaust(r admission.Resource, size int64) (release func()) {
	var claims []*guard.Claim
	for granted := true; granted; {
		account := p.gate.Open(fmt.Sprint("other", len(claims)), &net.TCPAddr{}, func() bool { return true })
		claims = append(claims, account.NewClaim(r))
		granted = claims[len(claims)-1].Resize(size)
		account.Close()
	}
	return func() {
		for _, claim := range claims {
			claim.Release()
		}
	}
}

// Calls returns the number of open calls.
func (p *Port) Calls() int64 { return p.calls.Load() }

// AwaitAllReleased waits until all calls are closed and all claims are released, except those with which open
// connections pay for their windows.
func (p *Port) AwaitAllReleased() {
	p.t.Helper()
	inUse := func(s admission.PoolStats) bool {
		return s.Held > 0 && (s.Name != "windows" || p.conns.Load() == 0) || s.Waiting > 0
	}
	nettest.Eventually(p.t, "all calls are closed and all claims are released", func() bool {
		return p.calls.Load() == 0 && !slices.ContainsFunc(p.gate.Stats(), inUse)
	})
}

// client implements transport.Client.
type client struct {
	port    *Port
	socket  net.Conn
	account *guard.Account
	ctx     context.Context
	end     func()
}

func (c *client) Admit(_ context.Context, method string) (transport.Call, error) {
	return call{c, method}, nil
}

func (c *client) Account() *guard.Account  { return c.account }
func (c *client) Context() context.Context { return c.ctx }
func (c *client) AwaitTurn() error         { return nil }
func (c *client) SetIdle()                 {}
func (c *client) Evict()                   { _ = c.Close() } // the socket may already be closed

func (c *client) Close() error {
	c.end()
	return c.socket.Close()
}

// call implements transport.Call.
type call struct {
	client *client
	method string
}

func (c call) Open()  { c.client.port.calls.Add(1) }
func (c call) Close() { c.client.port.calls.Add(-1) }

func (c call) Serve(ctx context.Context, stream transport.Stream, _ grpc.StreamDesc) error {
	defer stream.Finish()
	response, err := c.execute(ctx, stream)
	if err != nil {
		return err
	}
	length := proto.Size(response)
	var claim *guard.Claim
	if length > transport.FreeBytes {
		claim = c.client.account.NewClaim(admission.Responses)
		if err := claim.Acquire(ctx, int64(length)); err != nil {
			return err
		}
	}
	return stream.Send(ctx, response, length, claim)
}

func (c call) execute(ctx context.Context, stream transport.Stream) (proto.Message, error) {
	switch account := c.client.account; c.method {
	case pb.KV_Put_FullMethodName:
		var r pb.PutRequest
		err := stream.Receive(ctx, account, &r)
		return &pb.PutResponse{PrevKv: &mvccpb.KeyValue{Key: r.Key, Value: r.Value}}, err
	case pb.Watch_Watch_FullMethodName:
		var r pb.WatchRequest
		err := stream.Receive(ctx, account, &r)
		entry := &mvccpb.KeyValue{Value: make([]byte, r.GetCreateRequest().GetStartRevision())}
		return &pb.WatchResponse{Events: []*mvccpb.Event{{Kv: entry}}}, err
	default:
		var r pb.RangeRequest
		err := stream.Receive(ctx, account, &r)
		return &pb.RangeResponse{Kvs: []*mvccpb.KeyValue{{Value: make([]byte, r.Limit)}}}, err
	}
}
