package gateway

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/gorilla/websocket"
	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
)

// Routes adds the paths of one service to a mux.
type Routes func(*runtime.ServeMux, grpc.ClientConnInterface) error

// RoutesOf returns the Routes of a service, given two of its generated functions, such as
// RegisterKVHandlerClient and NewKVClient.
func RoutesOf[C any](register func(context.Context, *runtime.ServeMux, C) error,
	newClient func(grpc.ClientConnInterface) C) Routes {
	return func(mux *runtime.ServeMux, conn grpc.ClientConnInterface) error {
		return register(context.Background(), mux, newClient(conn))
	}
}

// newAPI returns the handler for etcd's JSON API. etcd's generated gateway maps paths to methods, and
// writes responses and errors. It calls the services through gatewayClient.
//
// The generated code would hold two things in memory that the Gate cannot bound. It decodes a request
// before the call is admitted, so it gets an empty body, and the service receives the real one (see
// jsonReader). It also makes several copies of a response, so it gets only the small ones (see
// httpCall.deliver). generated_test.go checks what this assumes about the generated code.
func (s *Server) newAPI() http.Handler {
	mux := runtime.NewServeMux(runtime.WithMarshalerOption(runtime.MIMEWildcard, &runtime.JSONPb{MarshalOptions: jsonOutput}))
	for _, routes := range s.cfg.Routes {
		if err := routes(mux, gatewayClient{s.cfg.Methods}); err != nil {
			panic(err) // the generated functions always return nil
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if httpConnOf(r).stream == nil && websocket.IsWebSocketUpgrade(r) {
			s.serveWebSocket(w, r)
			return
		}
		call := newHTTPCall(w, r)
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

// gatewayClient implements grpc.ClientConnInterface. It runs the handlers of the services in this
// process, on behalf of the HTTP request in the context.
type gatewayClient struct{ methods transport.Methods }

// Invoke implements grpc.ClientConnInterface.
func (g gatewayClient) Invoke(ctx context.Context, method string, _, reply any, _ ...grpc.CallOption) error {
	call := ctx.Value(httpCallKey{}).(*httpCall)
	if err := call.run(ctx, method, g.methods(method)); err != nil {
		if hinted, ok := errors.AsType[*transport.HintedError](err); ok {
			call.out.Header().Set(transport.HintKey, hinted.Hint)
		}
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
		stream.err = call.run(ctx, method, g.methods(method))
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
