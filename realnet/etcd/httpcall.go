package etcd

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// httpCall is a call that has arrived as an HTTP/1 request. It is the only stream of its conn, so the
// rules for slots, roles and claims are those of a gRPC call.
type httpCall struct {
	server   *Server
	conn     *httpConn
	metadata metadata.MD
	in       *jsonReader
	out      *jsonWriter

	stream *stream // nil until the call is admitted
	// responses passes the responses from the handler to the goroutine that serves the HTTP request.
	// Its capacity of 1 lets a unary handler return, and release its request, before the client reads.
	responses chan httpResponse
	// stopHandler cancels the handler of a streaming call, whose goroutine then closes responses. It is
	// nil for other calls.
	stopHandler func()
}

// httpResponse is a response that has yet to be written.
type httpResponse struct {
	message proto.Message
	claim   *guard.Claim // nil if the message is small
}

func (s *Server) newHTTPCall(w http.ResponseWriter, r *http.Request) *httpCall {
	c := httpConnOf(r)
	return &httpCall{server: s, conn: c, metadata: metadataOf(r.Header), in: newJSONReader(c, r),
		out: &jsonWriter{w: w, conn: c, chunked: r.ProtoAtLeast(1, 1)}, responses: make(chan httpResponse, 1)}
}

// metadataOf returns the gRPC metadata that the header of a request stands for.
func metadataOf(header http.Header) metadata.MD {
	md := metadata.MD{}
	for name, values := range header { // order does not matter
		if key, ok := strings.CutPrefix(name, runtime.MetadataHeaderPrefix); ok {
			md.Append(key, values...)
		}
	}
	if token := header.Get("Authorization"); token != "" {
		md.Append(rpctypes.TokenFieldNameGRPC, token)
	}
	return md
}

// run admits the call and runs its handler, as the gRPC server would.
func (call *httpCall) run(ctx context.Context, method string, desc grpc.StreamDesc) error {
	s := call.server
	ctx = peer.NewContext(ctx, &peer.Peer{Addr: call.conn.RemoteAddr(), LocalAddr: call.conn.LocalAddr()})
	ctx = metadata.NewIncomingContext(ctx, call.metadata)
	ctx = grpc.NewContextWithServerTransportStream(ctx, httpMethod(method))
	ctx, err := s.admit(ctx, &tap.Info{FullMethodName: method, Header: call.metadata})
	if err != nil {
		return err
	}
	c := callerOf(ctx)
	c.http = call
	call.stream = c.stream
	call.in.manyRequests = desc.ClientStreams
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	info := &grpc.StreamServerInfo{FullMethod: method, IsClientStream: desc.ClientStreams, IsServerStream: desc.ServerStreams}
	return s.intercept(s, httpServerStream{ctx}, info, desc.Handler)
}

// receive is like stream.receive for a request in JSON.
func (call *httpCall) receive(ctx context.Context, m proto.Message) error {
	call.stream.takeRequest().Release()
	claim, err := call.in.receive(ctx, callerOf(ctx).account, m)
	return call.stream.holdRequest(claim, err)
}

// enqueue queues a response, and takes over its claim.
func (call *httpCall) enqueue(ctx context.Context, m proto.Message, claim *guard.Claim) error {
	claim.BeginTransfer(call.conn.evict)
	select {
	case call.responses <- httpResponse{m, claim}:
		return nil
	case <-ctx.Done():
		claim.Release()
		return ctx.Err()
	}
}

// deliver copies a small response to reply and returns true, so that the gateway writes it. It passes
// any other response to write, and releases its claim afterwards.
func (call *httpCall) deliver(r httpResponse, reply proto.Message, write func(httpResponse)) bool {
	if r.claim == nil {
		proto.Merge(reply, r.message)
		return true
	}
	defer r.claim.Release()
	write(r)
	return false
}

// close ends the call and releases its claims. It must be called before the HTTP handler returns.
func (call *httpCall) close() {
	if call.stopHandler != nil {
		call.stopHandler()
	} else {
		close(call.responses)
	}
	for r := range call.responses {
		r.claim.Release()
	}
	call.in.skipRest()
	if !call.in.stop() {
		// The rest of the body must not be taken for the next request.
		call.out.w.Header().Set("Connection", "close")
		call.conn.finished.Store(true)
	}
	if call.stream != nil {
		call.stream.close()
	}
	call.out.writeBuffered()
}

// httpServerStream is the grpc.ServerStream of an httpCall. Its messages bypass it, because
// admittedStream and caller pass them to the httpCall.
type httpServerStream struct{ ctx context.Context }

// Context implements grpc.ServerStream.
func (s httpServerStream) Context() context.Context { return s.ctx }

// RecvMsg implements grpc.ServerStream.
func (httpServerStream) RecvMsg(any) error { return errors.ErrUnsupported }

// SendMsg implements grpc.ServerStream.
func (httpServerStream) SendMsg(any) error { return errors.ErrUnsupported }

// SetHeader implements grpc.ServerStream. The services send no metadata.
func (httpServerStream) SetHeader(metadata.MD) error { return nil }

// SendHeader implements grpc.ServerStream.
func (httpServerStream) SendHeader(metadata.MD) error { return nil }

// SetTrailer implements grpc.ServerStream.
func (httpServerStream) SetTrailer(metadata.MD) {}

// httpMethod is the grpc.ServerTransportStream of an httpCall. It lets grpc.Method return the name
// of the method.
type httpMethod string

// Method implements grpc.ServerTransportStream.
func (m httpMethod) Method() string { return string(m) }

// SetHeader implements grpc.ServerTransportStream.
func (httpMethod) SetHeader(metadata.MD) error { return nil }

// SendHeader implements grpc.ServerTransportStream.
func (httpMethod) SendHeader(metadata.MD) error { return nil }

// SetTrailer implements grpc.ServerTransportStream.
func (httpMethod) SetTrailer(metadata.MD) error { return nil }
