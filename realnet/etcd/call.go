package etcd

import (
	"context"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

const (
	// maxRequestBytes is etcd's default. A message may be a little longer, so that a client that is just
	// beyond it gets etcd's error, and so that a node can pass a request on.
	maxRequestBytes = 3 << 19
	maxMessageBytes = 2 << 20
	// messagePrefixBytes is what gRPC puts before each message.
	messagePrefixBytes = 5
	// sparedCalls is how many calls a connection may have under way when all together have their limit.
	sparedCalls = 8
)

// caller is the client that has made a call.
type caller struct {
	conn    *conn
	user    string
	relayed bool // another node has passed the call on, so this one must not
}

type callerKey struct{}

func callerOf(ctx context.Context) *caller { return ctx.Value(callerKey{}).(*caller) }

// requiresMaster reports whether the client would rather fail than wait for an election.
func requiresMaster(ctx context.Context) bool {
	values := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey)
	return len(values) > 0 && values[0] == rpctypes.MetadataHasLeader
}

// register serves a service with all its methods as streams. gRPC reads the request of any other method
// before it calls an interceptor, and then nothing would count the calls whose requests never end.
func (s *Server) register(service grpc.ServiceDesc) {
	streams := append([]grpc.StreamDesc{}, service.Streams...)
	for _, m := range service.Methods {
		s.methods["/"+service.ServiceName+"/"+m.MethodName] = m.Handler
		streams = append(streams, grpc.StreamDesc{StreamName: m.MethodName, Handler: func(_ any, stream grpc.ServerStream) error {
			ctx, cancel := context.WithTimeout(stream.Context(), s.callTimeout())
			defer cancel()
			answer, err := m.Handler(s, ctx, stream.RecvMsg, nil)
			if err != nil {
				return err
			}
			return stream.SendMsg(answer)
		}})
	}
	service.Methods = nil
	service.Streams = streams
	s.grpc.RegisterService(&service, s)
}

// intercept stands around every call: it counts it, names its caller, and gives its error etcd's words.
func (s *Server) intercept(_ any, stream grpc.ServerStream, info *grpc.StreamServerInfo, serve grpc.StreamHandler) (err error) {
	m, began := s.meters.begin(info.FullMethod)
	defer func() { m.end(stream.Context(), began, err) }()
	c := connOf(stream.Context())
	defer s.endCall(c)
	if !s.beginCall(c) {
		return rpctypes.ErrGRPCRequestTooManyRequests
	}
	if requiresMaster(stream.Context()) && !s.followsMaster() {
		return rpctypes.ErrGRPCNoLeader
	}
	counted := &countedStream{ServerStream: stream, caller: caller{conn: c, user: c.user}}
	counted.ctx = context.WithValue(stream.Context(), callerKey{}, &counted.caller)
	defer counted.hold(0)
	defer counted.setWorking(false)
	return statusOf(serve(s, counted))
}

// beginCall counts a call, and reports whether it is within the limit. endCall must follow either way.
func (s *Server) beginCall(c *conn) bool {
	all := s.calls.Add(1)
	own := c.countCalls(1)
	return all <= int64(s.cfg.Limits.Watchers) || own <= sparedCalls
}

func (s *Server) endCall(c *conn) {
	s.calls.Add(-1)
	c.countCalls(-1)
}

// countedStream keeps the shares of a call's connection. A request counts until the next is received or
// the call ends, an answer until the socket has taken it.
type countedStream struct {
	grpc.ServerStream
	ctx       context.Context
	caller    caller
	lastBytes atomic.Int64 // bytes of the last request
	working   atomic.Bool  // on the last request
}

// Context implements grpc.ServerStream.
func (s *countedStream) Context() context.Context { return s.ctx }

// hold gives back the bytes of the last request, and notes those of the next.
func (s *countedStream) hold(bytes int) {
	if old := s.lastBytes.Swap(int64(bytes)); old > 0 {
		s.caller.conn.requests.adjust(-int(old))
	}
}

func (s *countedStream) setWorking(on bool) {
	if was := s.working.Swap(on); on && !was {
		s.caller.conn.countWork(1)
	} else if was && !on {
		s.caller.conn.countWork(-1)
	}
}

// RecvMsg implements grpc.ServerStream.
func (s *countedStream) RecvMsg(m any) error {
	s.hold(0)
	s.setWorking(false)
	if err := s.ServerStream.RecvMsg(m); err != nil {
		return err
	}
	s.hold(messagePrefixBytes + proto.Size(m.(proto.Message)))
	s.setWorking(true)
	return nil
}

// SendMsg implements grpc.ServerStream.
func (s *countedStream) SendMsg(m any) error {
	answers, bytes := &s.caller.conn.answers, messagePrefixBytes+proto.Size(m.(proto.Message))
	answers.adjust(bytes)
	s.setWorking(false)
	err := s.ServerStream.SendMsg(m)
	if err != nil {
		answers.adjust(-bytes)
	}
	return err
}

// codec decodes one large message at a time: a message of empty
// operations takes fifty times its length in memory.
type codec struct {
	encoding.CodecV2
	mu sync.Mutex
}

// Unmarshal implements encoding.CodecV2.
func (c *codec) Unmarshal(data mem.BufferSlice, v any) error {
	if data.Len() > sparedBytes {
		c.mu.Lock()
		defer c.mu.Unlock()
	}
	return c.CodecV2.Unmarshal(data, v)
}
