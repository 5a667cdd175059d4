package etcd

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

const (
	// maxRequestBytes is etcd's default request size limit. The gRPC message limit is slightly
	// higher, so that a request just over the limit gets etcd's error. The margin also leaves space
	// for the header of a forwarded request.
	maxRequestBytes = 3 << 19
	maxMessageBytes = 2 << 20
	// messagePrefixBytes is the size of the length prefix that gRPC adds to each message.
	messagePrefixBytes = 5
	// allowanceCalls is the number of concurrent calls that each connection may have even if the
	// server-wide limit has been reached.
	allowanceCalls = 8
)

// caller identifies the client that made a call.
type caller struct {
	conn      *conn
	user      string
	forwarded bool // set if the call arrived over the link, so it must not use the link again
}

type callerKey struct{}

func callerOf(ctx context.Context) *caller { return ctx.Value(callerKey{}).(*caller) }

// send sends a response and takes over the claim that pays for its memory. If claim is nil, send
// first waits for the memory. The byte slices in m must not be modified afterwards.
func (c *caller) send(stream grpc.ServerStream, m proto.Message, claim *guard.Claim) error {
	if claim == nil {
		claim = c.conn.account.NewClaim(admission.Responses)
		if err := claim.Acquire(stream.Context(), int64(proto.Size(m))); err != nil {
			return err
		}
	}
	defer claim.Release()
	claim.BeginTransfer(c.conn.evict)
	return stream.SendMsg(m)
}

// callTimeout returns the maximum duration of a call. It exceeds the Replica's own timeout, whose
// error is more specific.
func (s *Server) callTimeout() time.Duration {
	return replica.RequestTimeout(s.cfg.DiskTimeout) + time.Second
}

// requiresMaster reports whether the client set etcd's require-leader metadata, which asks the
// server to fail instead of waiting for an election.
func requiresMaster(ctx context.Context) bool {
	values := metadata.ValueFromIncomingContext(ctx, rpctypes.MetadataRequireLeaderKey)
	return len(values) > 0 && values[0] == rpctypes.MetadataHasLeader
}

// register registers a gRPC service, converting its unary methods to streaming methods. For a unary
// method, gRPC reads the whole request before it calls the interceptor. A client could then bypass
// the limit on concurrent calls by never finishing its requests.
func (s *Server) register(service grpc.ServiceDesc) {
	streams := append([]grpc.StreamDesc{}, service.Streams...)
	for _, m := range service.Methods {
		s.methods["/"+service.ServiceName+"/"+m.MethodName] = m.Handler
		streams = append(streams, grpc.StreamDesc{StreamName: m.MethodName, Handler: func(_ any, stream grpc.ServerStream) error {
			ctx, cancel := context.WithTimeout(stream.Context(), s.callTimeout())
			defer cancel()
			response, err := m.Handler(s, ctx, stream.RecvMsg, nil)
			if err != nil {
				return err
			}
			return stream.SendMsg(response)
		}})
	}
	service.Methods = nil
	service.Streams = streams
	s.grpc.RegisterService(&service, s)
}

// intercept is the gRPC interceptor for all calls. It enforces the limit on concurrent calls,
// records metrics, adds the caller to the context, and converts errors to etcd's status errors.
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

// beginCall counts a new call and reports whether it is within the concurrency limit. The caller
// must call endCall regardless of the result.
func (s *Server) beginCall(c *conn) bool {
	all := s.calls.Add(1)
	own := c.countCalls(1)
	return all <= int64(s.cfg.Limits.Watchers) || own <= allowanceCalls
}

func (s *Server) endCall(c *conn) {
	s.calls.Add(-1)
	c.countCalls(-1)
}

// countedStream charges the messages of a call to the memory budgets of its connection. A request
// is charged until the next receive or the end of the call. A response is charged until it has been
// written to the socket.
type countedStream struct {
	grpc.ServerStream
	ctx       context.Context
	caller    caller
	lastBytes atomic.Int64 // size of the most recent request
	working   atomic.Bool  // whether the most recent request is still being processed
}

// Context implements grpc.ServerStream.
func (s *countedStream) Context() context.Context { return s.ctx }

// hold releases the memory charged for the previous request and records the size of the current
// request.
func (s *countedStream) hold(bytes int) {
	old := s.lastBytes.Swap(int64(bytes))
	if old > 0 {
		s.caller.conn.requests.adjust(-int(old))
	}
}

func (s *countedStream) setWorking(on bool) {
	was := s.working.Swap(on)
	if on && !was {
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
	responses := &s.caller.conn.responses
	bytes := messagePrefixBytes + proto.Size(m.(proto.Message))
	responses.adjust(bytes)
	s.setWorking(false)
	err := s.ServerStream.SendMsg(m)
	if err != nil {
		responses.adjust(-bytes)
	}
	return err
}

// codec is a protobuf codec that decodes only one large message at a time. This limits peak memory
// use, because a message that consists of empty operations expands to fifty times its encoded size.
type codec struct {
	encoding.CodecV2
	mu sync.Mutex
}

// Unmarshal implements encoding.CodecV2.
func (c *codec) Unmarshal(data mem.BufferSlice, v any) error {
	if data.Len() > allowanceBytes {
		c.mu.Lock()
		defer c.mu.Unlock()
	}
	return c.CodecV2.Unmarshal(data, v)
}
