package etcd

import (
	"context"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// maxRequestBytes is etcd's default request size limit. The gRPC message limit is slightly higher, so
// that a request just over the limit gets etcd's error.
const (
	maxRequestBytes = 3 << 19
	maxMessageBytes = 2 << 20
)

// caller identifies the client that made a call. Service handlers use its user, its account and its
// methods. They do not use conn and stream, so that they work for gRPC and for the JSON gateway.
type caller struct {
	conn    *conn
	stream  *stream
	http    *httpCall // nil for a gRPC call
	user    string
	account *guard.Account // pays for the call
	login   *auth.Login    // the call's token, or nil if it has none
	session *session       // nil unless the token has been verified
	// response pays for the result of the call's latest read or update, until it is sent. It is nil
	// if that result needs no more than freeBytes.
	response *guard.Claim
}

type callerKey struct{}

func callerOf(ctx context.Context) *caller { return ctx.Value(callerKey{}).(*caller) }

// send sends a response and takes over the claim that pays for its memory. The claim is released when
// the response has been written or the stream has ended. If claim is nil, send first waits for the
// memory. The byte slices in m must not be modified afterwards.
func (c *caller) send(stream grpc.ServerStream, m proto.Message, claim *guard.Claim) error {
	length := proto.Size(m)
	if claim == nil && length > freeBytes {
		claim = c.account.NewClaim(admission.Responses)
		if err := claim.Acquire(stream.Context(), int64(length+queuedBytes)); err != nil {
			return admissionError(err)
		}
	}
	if c.http != nil {
		return c.http.enqueue(stream.Context(), m, claim)
	}
	e, err := encode(m, length)
	if err != nil {
		claim.Release()
		return err
	}
	return c.sendEncoded(stream, e, claim)
}

// respond is like send for the response that c.response pays for. It returns the part of that claim
// that the encoded response does not need.
func (c *caller) respond(stream grpc.ServerStream, m proto.Message) error {
	if c.response == nil {
		return c.send(stream, m, nil)
	}
	if c.http != nil {
		claim := c.response
		c.response = nil
		return c.http.enqueue(stream.Context(), m, claim) // the message is kept until it has been written
	}
	e, err := encode(m, proto.Size(m))
	if err != nil {
		return err
	}
	claim := c.response
	c.response = nil
	claim.Resize(min(e.memory(), claim.Size()))
	return c.sendEncoded(stream, e, claim)
}

func (c *caller) sendEncoded(stream grpc.ServerStream, e *encoded, claim *guard.Claim) error {
	if err := c.stream.enqueue(stream.Context(), e.length, claim); err != nil {
		return err
	}
	c.conn.server.counts.bytesOut.Add(uint64(e.length))
	return stream.SendMsg(e)
}

// takeRequest returns the claim of the last request, which the handler must then release.
func (c *caller) takeRequest() *guard.Claim { return c.stream.takeRequest() }

// releaseResponse releases the memory of a result that will not be sent.
func (c *caller) releaseResponse() {
	c.response.Release()
	c.response = nil
}

// callTimeout returns how long a call waits for the cluster. It exceeds the Replica's own timeout,
// whose error is more specific. Only the caller's deadline limits the wait for this node's resources.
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
// method, gRPC would itself wait for the request, which never passes through it.
func (s *Server) register(service grpc.ServiceDesc) {
	streams := append([]grpc.StreamDesc{}, service.Streams...)
	for _, m := range service.Methods {
		streams = append(streams, grpc.StreamDesc{StreamName: m.MethodName, Handler: func(_ any, stream grpc.ServerStream) error {
			ctx := stream.Context()
			response, err := m.Handler(s, ctx, stream.RecvMsg, nil)
			if err != nil {
				return err
			}
			return callerOf(ctx).respond(stream, response.(proto.Message))
		}})
	}
	service.Methods = nil
	service.Streams = streams
	s.grpc.RegisterService(&service, s)
	for _, desc := range streams {
		s.streamDescs["/"+service.ServiceName+"/"+desc.StreamName] = desc
	}
}

// streamDesc returns the description with which the gRPC server would serve a method.
func (s *Server) streamDesc(method string) grpc.StreamDesc {
	if desc, ok := s.streamDescs[method]; ok {
		return desc
	}
	return grpc.StreamDesc{Handler: serveUnknown}
}

// admit counts a new call against the limit on streams, and adds the caller to its context. gRPC
// runs it on the goroutine that reads the connection, right after the call's headers.
func (s *Server) admit(ctx context.Context, info *tap.Info) (context.Context, error) {
	c := connOf(ctx)
	call := c.newCaller(ctx)
	hasRole := call.hasRole()
	slot := call.account.NewClaim(admission.Streams)
	// A health check must succeed on a node that is at its limit, so each connection has a spare
	// stream for it.
	counted := slot.Resize(1)
	if !counted && (info.FullMethodName != health.Health_Check_FullMethodName || c.usesSpareStream()) {
		err := rpctypes.ErrGRPCRequestTooManyRequests
		if !hasRole && needsRole(info.FullMethodName) && s.followsMaster() {
			err = s.denial(call, info.FullMethodName)
		}
		m, began := s.meters.begin(info.FullMethodName)
		m.end(ctx, began, err)
		return ctx, err
	}
	st := c.openStream(slot, hasRole)
	if !counted {
		c.spare = st
	}
	call.stream = st
	return context.WithValue(ctx, callerKey{}, call), nil
}

// needsRole reports whether a method is denied to every caller without a role.
func needsRole(method string) bool {
	service, _, _ := strings.Cut(strings.TrimPrefix(method, "/"), "/")
	switch service {
	case pb.KV_ServiceDesc.ServiceName, pb.Watch_ServiceDesc.ServiceName, pb.Lease_ServiceDesc.ServiceName:
		return true
	case lockpb.Lock_ServiceDesc.ServiceName, electionpb.Election_ServiceDesc.ServiceName:
		return true
	default:
		return false
	}
}

// checkRole denies a call of a caller without a role before its request is received. The local
// policy may be stale, so a linearizable read confirms the denial.
func (s *Server) checkRole(ctx context.Context, c *caller, method string) error {
	if c.hasRole() || !needsRole(method) {
		return nil
	}
	view, err := s.view(ctx, false)
	if err != nil {
		return err
	}
	defer view.Release()
	if !view.Policy().HasRole(c.user) {
		return rpctypes.ErrGRPCPermissionDenied
	}
	return nil
}

// intercept is the gRPC interceptor for all calls. It records metrics, rejects calls that cannot
// succeed, and converts errors to etcd's status errors.
func (s *Server) intercept(_ any, stream grpc.ServerStream, info *grpc.StreamServerInfo, serve grpc.StreamHandler) (err error) {
	ctx := stream.Context()
	m, began := s.meters.begin(info.FullMethod)
	defer func() { m.end(ctx, began, err) }()
	c := callerOf(ctx)
	if !c.stream.begin() {
		return errStreamClosed
	}
	defer c.stream.finish()
	defer c.releaseResponse()
	if requiresMaster(ctx) && !s.followsMaster() {
		return rpctypes.ErrGRPCNoLeader
	}
	admitted := &admittedStream{ServerStream: stream, caller: c, oneRequest: !info.IsClientStream}
	if err := s.identify(ctx, info.FullMethod); err != nil {
		return statusOf(s.refuse(admitted, info.FullMethod, err))
	}
	if err := s.checkRole(ctx, c, info.FullMethod); err != nil {
		return statusOf(err)
	}
	return s.clientError(info.FullMethod, s.serveInSession(admitted, info, serve))
}

// admittedStream charges the messages of a call to the account of its connection.
type admittedStream struct {
	grpc.ServerStream
	caller     *caller
	oneRequest bool
}

// RecvMsg implements grpc.ServerStream. The request is charged until the next call of RecvMsg or the
// end of the handler.
func (s *admittedStream) RecvMsg(m any) error {
	if s.caller.http != nil {
		return s.caller.http.receive(s.Context(), m.(proto.Message))
	}
	return s.caller.stream.receive(s.Context(), m, s.oneRequest)
}

// SendMsg implements grpc.ServerStream.
func (s *admittedStream) SendMsg(m any) error {
	if _, charged := m.(*encoded); charged {
		return s.ServerStream.SendMsg(m)
	}
	return s.caller.send(s.ServerStream, m.(proto.Message), nil)
}
