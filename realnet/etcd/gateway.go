package etcd

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb/gw"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	electiongw "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb/gw"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	lockgw "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb/gw"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// newGateway returns the handler for etcd's JSON API. etcd's generated gateway maps paths to methods,
// and writes responses and errors. It calls the services through gatewayClient.
//
// The generated code would hold two things in memory that the Gate cannot bound. It decodes a request
// before the call is admitted, so it gets an empty body, and the service receives the real one (see
// jsonReader). It also makes several copies of a response, so it gets only the small ones (see
// httpCall.deliver).
func (s *Server) newGateway() http.Handler {
	mux := runtime.NewServeMux(runtime.WithMarshalerOption(runtime.MIMEWildcard, &runtime.JSONPb{MarshalOptions: jsonOutput}))
	client := gatewayClient{s}
	err := errors.Join(
		gw.RegisterKVHandlerClient(s.ctx, mux, pb.NewKVClient(client)),
		gw.RegisterWatchHandlerClient(s.ctx, mux, pb.NewWatchClient(client)),
		gw.RegisterLeaseHandlerClient(s.ctx, mux, pb.NewLeaseClient(client)),
		gw.RegisterClusterHandlerClient(s.ctx, mux, pb.NewClusterClient(client)),
		gw.RegisterMaintenanceHandlerClient(s.ctx, mux, pb.NewMaintenanceClient(client)),
		gw.RegisterAuthHandlerClient(s.ctx, mux, pb.NewAuthClient(client)),
		lockgw.RegisterLockHandlerClient(s.ctx, mux, v3lockpb.NewLockClient(client)),
		electiongw.RegisterElectionHandlerClient(s.ctx, mux, v3electionpb.NewElectionClient(client)),
	)
	if err != nil {
		panic(err) // the generated functions always return nil
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		call := s.newHTTPCall(w, r)
		defer call.close()
		routed := r.WithContext(context.WithValue(r.Context(), httpCallKey{}, call))
		routed.Body = http.NoBody
		// The gateway would log malformed headers without a rate limit.
		routed.Header = http.Header{"Grpc-Timeout": r.Header["Grpc-Timeout"]}
		routed.URL = new(*r.URL)
		if rest, ok := strings.CutPrefix(r.URL.Path, "/v3beta/"); ok {
			routed.URL.Path = "/v3/" + rest
		}
		mux.ServeHTTP(call.out, routed)
	})
}

type httpCallKey struct{}

// gatewayClient implements grpc.ClientConnInterface. It runs the handlers of the gRPC server in this
// process, on behalf of the HTTP request in the context.
type gatewayClient struct{ server *Server }

// Invoke implements grpc.ClientConnInterface.
func (g gatewayClient) Invoke(ctx context.Context, method string, _, reply any, _ ...grpc.CallOption) error {
	call := ctx.Value(httpCallKey{}).(*httpCall)
	if err := call.run(ctx, method, g.server.streamDesc(method)); err != nil {
		return err
	}
	if !call.deliver(<-call.responses, reply.(proto.Message), call.out.writeWhole) {
		call.out.complete = true
	}
	return nil
}

// NewStream implements grpc.ClientConnInterface.
func (g gatewayClient) NewStream(ctx context.Context, _ *grpc.StreamDesc, method string, _ ...grpc.CallOption) (grpc.ClientStream, error) {
	call := ctx.Value(httpCallKey{}).(*httpCall)
	// A watch or keep-alive responds while the body is still arriving.
	if err := http.NewResponseController(call.out.w).EnableFullDuplex(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	stream := &gatewayStream{ctx: ctx, call: call}
	call.stopHandler = cancel
	go func() { // httpCall.close waits for this goroutine
		defer close(call.responses)
		stream.err = call.run(ctx, method, g.server.streamDesc(method))
	}()
	return stream, nil
}

// gatewayStream is the grpc.ClientStream of a streaming call through the gateway.
type gatewayStream struct {
	ctx  context.Context
	call *httpCall
	err  error // result of the handler, valid once call.responses is closed
}

// RecvMsg implements grpc.ClientStream.
func (s *gatewayStream) RecvMsg(m any) error {
	for response := range s.call.responses {
		if s.call.deliver(response, m.(proto.Message), s.call.out.writeChunk) {
			return nil
		}
	}
	if s.err != nil {
		return s.err
	}
	return io.EOF
}

// Context implements grpc.ClientStream.
func (s *gatewayStream) Context() context.Context { return s.ctx }

// SendMsg implements grpc.ClientStream. The service receives its requests from the body instead.
func (*gatewayStream) SendMsg(any) error { return nil }

// CloseSend implements grpc.ClientStream.
func (*gatewayStream) CloseSend() error { return nil }

// Header implements grpc.ClientStream.
func (*gatewayStream) Header() (metadata.MD, error) { return nil, nil }

// Trailer implements grpc.ClientStream.
func (*gatewayStream) Trailer() metadata.MD { return nil }
