package etcd

import (
	"context"
	"encoding/binary"
	"sync"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// forwardMethod is the gRPC method of the stream on which nodes forward requests. The other two
// methods are internal and can be invoked only through that stream.
const (
	forwardMethod   = "/arakoon.Relay/Calls"
	readIndexMethod = "ReadIndex"
	keepAliveMethod = "KeepAlive"
)

var forwardService = grpc.ServiceDesc{ServiceName: "arakoon.Relay", HandlerType: (*any)(nil), Streams: []grpc.StreamDesc{{
	StreamName: "Calls", ServerStreams: true, ClientStreams: true,
	Handler: func(s any, stream grpc.ServerStream) error { return s.(*Server).serveForwardStream(stream) }}}}

// methodOf adapts a typed handler function to a grpc.MethodHandler.
func methodOf[Request any, Response proto.Message](serve func(context.Context, *Request) (Response, error)) grpc.MethodHandler {
	return func(_ any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		request := new(Request)
		if err := decode(request); err != nil {
			return nil, err
		}
		return serve(ctx, request)
	}
}

// forwardMessage is a request or response on a forwarding stream. A response has the same id as its
// request.
type forwardMessage struct {
	id       uint64
	code     codes.Code // status code (responses only)
	instance uint64     // the master's applied instance (responses only)
	method   string     // name of the method to call (requests only)
	text     string     // user name in a request, or error message in a response
	body     []byte
}

// encode returns the wire form of r with the given body, which may be nil.
func (r forwardMessage) encode(body proto.Message) (*wrapperspb.BytesValue, error) {
	b := make([]byte, 0, 3*binary.MaxVarintLen64+len(r.method)+len(r.text)+proto.Size(body))
	for _, n := range []uint64{r.id, uint64(r.code), r.instance} {
		b = protowire.AppendVarint(b, n)
	}
	b, err := proto.MarshalOptions{}.MarshalAppend(protowire.AppendString(protowire.AppendString(b, r.method), r.text), body)
	return wrapperspb.Bytes(b), err
}

var errMalformed = status.Error(codes.InvalidArgument, "arakoon: malformed message on the forwarding stream between nodes")

func receiveForwardMessage(stream interface{ RecvMsg(any) error }) (r forwardMessage, err error) {
	var message wrapperspb.BytesValue
	if err := stream.RecvMsg(&message); err != nil {
		return r, err
	}
	b := message.Value
	n := 0
	code := uint64(0)
	for _, number := range []*uint64{&r.id, &code, &r.instance} {
		*number, n = protowire.ConsumeVarint(b)
		if n < 0 {
			return r, errMalformed
		}
		b = b[n:]
	}
	for _, text := range []*string{&r.method, &r.text} {
		*text, n = protowire.ConsumeString(b)
		if n < 0 {
			return r, errMalformed
		}
		b = b[n:]
	}
	r.code = codes.Code(code)
	r.body = b
	return r, nil
}

// forwardedRequest is a request that has arrived on a forwarding stream.
type forwardedRequest struct {
	forwardMessage
	claim *guard.Claim // pays for the request, and is nil if it is small
}

// serveForwardStream serves the requests that another node forwards. Requests run concurrently, and
// each response is sent as soon as it is ready. Any client can open such a stream, so its calls and
// bytes count towards the same limits as those of other clients.
func (s *Server) serveForwardStream(stream grpc.ServerStream) error {
	var sending sync.Mutex
	var running sync.WaitGroup
	defer running.Wait()
	ctx := stream.Context()
	own := callerOf(ctx)
	c := own.conn
	trusted := c.isNode && s.member(c.user).Name != ""
	serve := func(r *forwardedRequest, slot *guard.Claim) {
		defer slot.Release()
		defer func() { r.claim.Release() }()
		forwarded := &caller{conn: c, stream: own.stream, account: own.account, user: r.text, forwarded: true}
		defer forwarded.releaseResponse()
		response := s.respondToForwarded(context.WithValue(ctx, callerKey{}, forwarded), trusted, r)
		sending.Lock()
		defer sending.Unlock()
		_ = forwarded.respond(stream, response) // the next receive reports any error
	}
	if err := stream.SendMsg(wrapperspb.Bytes(s.greeting())); err != nil {
		return err
	}
	for {
		r, err := receiveForwardMessage(stream)
		if err != nil {
			return err
		}
		request := &forwardedRequest{forwardMessage: r, claim: own.takeRequest()}
		slot := c.account.NewClaim(admission.Streams)
		if slot.Resize(1) {
			running.Go(func() { serve(request, slot) })
		} else {
			serve(request, slot) // over the call limit: serve synchronously to apply backpressure
		}
	}
}

// respondToForwarded executes a forwarded request and returns the encoded response. The request may
// act on behalf of another user only if trusted is set, which requires the certificate of a cluster
// member.
func (s *Server) respondToForwarded(ctx context.Context, trusted bool, r *forwardedRequest) *wrapperspb.BytesValue {
	var body proto.Message
	response, err := s.serveForwarded(ctx, trusted, r)
	if err == nil {
		body = response.(proto.Message)
	}
	st := status.Convert(statusOf(err))
	if claim := callerOf(ctx).response; claim != nil && body != nil {
		// Unlike other responses, this one is copied, so its claim must cover the copy.
		if !claim.Overdraw(claim.Size() + int64(proto.Size(body))) {
			st = status.Convert(statusOf(kvstore.ErrResultDropped))
			body = nil
		}
	}
	message, err := forwardMessage{id: r.id, code: st.Code(), text: st.Message(), instance: uint64(s.node.Reads().Applied())}.encode(body)
	if err != nil {
		// Encoding cannot fail without a body.
		message, _ = forwardMessage{id: r.id, code: codes.Internal, text: err.Error()}.encode(nil)
	}
	return message
}

func (s *Server) serveForwarded(ctx context.Context, trusted bool, r *forwardedRequest) (any, error) {
	own := callerOf(ctx)
	method := s.methods[r.method]
	switch {
	case method == nil:
		return nil, status.Errorf(codes.Unimplemented, "arakoon: the version running on the master does not support method %.64q", r.method)
	case !trusted && r.method != readIndexMethod && r.text != own.conn.user:
		return nil, rpctypes.ErrGRPCPermissionDenied
	case !s.usesLink(): // the sender retries, and stops using the link once it has caught up
		return nil, rpctypes.ErrGRPCNotLeader
	}
	return method(s, ctx, func(v any) (err error) {
		r.claim, err = decode(ctx, own.account, r.body, v, r.claim)
		return err
	}, nil)
}
