package etcd

import (
	"context"
	"encoding/binary"
	"sync"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// The stream of a link, and the methods that only it can call.
const (
	relayMethod     = "/arakoon.Relay/Calls"
	readIndexMethod = "ReadIndex"
	keepAliveMethod = "KeepAlive"
)

var relayService = grpc.ServiceDesc{ServiceName: "arakoon.Relay", HandlerType: (*any)(nil), Streams: []grpc.StreamDesc{{
	StreamName: "Calls", ServerStreams: true, ClientStreams: true,
	Handler: func(s any, stream grpc.ServerStream) error { return s.(*Server).serveLink(stream) }}}}

// methodOf makes a function a method that gRPC and links can call.
func methodOf[Request any, Answer proto.Message](serve func(context.Context, *Request) (Answer, error)) grpc.MethodHandler {
	return func(_ any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		request := new(Request)
		if err := decode(request); err != nil {
			return nil, err
		}
		return serve(ctx, request)
	}
}

// relayed is a request on a link, or the answer with the same id.
type relayed struct {
	id       uint64
	code     codes.Code // of an answer
	instance uint64     // of an answer: what the master had applied by then
	method   string     // of a request
	text     string     // a request's user, or the message of an error
	body     []byte
}

// encode returns r with a message as its body, which may be nil.
func (r relayed) encode(body proto.Message) (*wrapperspb.BytesValue, error) {
	b := make([]byte, 0, 3*binary.MaxVarintLen64+len(r.method)+len(r.text)+proto.Size(body))
	for _, n := range []uint64{r.id, uint64(r.code), r.instance} {
		b = protowire.AppendVarint(b, n)
	}
	b, err := proto.MarshalOptions{}.MarshalAppend(protowire.AppendString(protowire.AppendString(b, r.method), r.text), body)
	return wrapperspb.Bytes(b), err
}

var errMalformed = status.Error(codes.InvalidArgument, "arakoon: a malformed message on a link between nodes")

func receiveRelayed(stream interface{ RecvMsg(any) error }) (r relayed, err error) {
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

// serveLink answers the calls that another node passes on, each as soon as it is done. Anybody may open a
// link, so its calls and bytes count like those of any client.
func (s *Server) serveLink(stream grpc.ServerStream) error {
	var sending sync.Mutex
	var running sync.WaitGroup
	defer running.Wait()
	ctx := stream.Context()
	c := callerOf(ctx).conn
	trusted := c.isNode && s.member(c.user).Name != ""
	serve := func(r relayed) {
		defer s.endCall(c)
		c.countWork(1)
		answer := s.answerRelayed(ctx, trusted, r)
		c.countWork(-1)
		c.requests.adjust(-len(r.body))
		c.answers.adjust(len(answer.Value)) // while it waits for its turn
		defer c.answers.adjust(-len(answer.Value))
		sending.Lock()
		defer sending.Unlock()
		_ = stream.SendMsg(answer) // an error shows at the next receive
	}
	if err := stream.SendMsg(wrapperspb.Bytes(s.greeting())); err != nil {
		return err
	}
	for {
		r, err := receiveRelayed(stream)
		if err != nil {
			return err
		}
		c.requests.adjust(len(r.body))
		if s.beginCall(c) {
			running.Go(func() { serve(r) })
		} else {
			serve(r) // and receive nothing meanwhile
		}
	}
}

// answerRelayed serves one call. Only a member's certificate lets a link speak in the name of others.
func (s *Server) answerRelayed(ctx context.Context, trusted bool, r relayed) *wrapperspb.BytesValue {
	var body proto.Message
	answer, err := s.serveRelayed(ctx, trusted, r)
	if err == nil {
		body = answer.(proto.Message)
	}
	st := status.Convert(statusOf(err))
	message, err := relayed{id: r.id, code: st.Code(), text: st.Message(), instance: uint64(s.node.Reads().Applied())}.encode(body)
	if err != nil {
		message, _ = relayed{id: r.id, code: codes.Internal, text: err.Error()}.encode(nil) // can't fail without a body
	}
	return message
}

func (s *Server) serveRelayed(ctx context.Context, trusted bool, r relayed) (any, error) {
	own := callerOf(ctx)
	method := s.methods[r.method]
	switch {
	case method == nil:
		return nil, status.Errorf(codes.Unimplemented, "arakoon: the master's build has no method %.64q", r.method)
	case !trusted && r.method != readIndexMethod && r.text != own.user:
		return nil, rpctypes.ErrGRPCPermissionDenied
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, callerKey{}, &caller{conn: own.conn, user: r.text, relayed: true}), s.callTimeout())
	defer cancel()
	return method(s, ctx, func(v any) error { return s.codec.Unmarshal(mem.BufferSlice{mem.SliceBuffer(r.body)}, v) }, nil)
}
