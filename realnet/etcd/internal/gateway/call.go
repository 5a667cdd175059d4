package gateway

import (
	"context"
	"net/http"
	"sync"

	"github.com/grpc-ecosystem/grpc-gateway/v2/runtime"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// httpCall is a call that has arrived as an HTTP request. It implements transport.Stream.
type httpCall struct {
	conn     *httpConn
	metadata metadata.MD
	in       *jsonReader
	out      *jsonWriter

	admitted transport.Call // nil until the call is admitted
	// responses passes the responses from the handler to the goroutine that serves the HTTP request.
	// Its capacity of 1 lets a unary handler return, and release its request, before the client reads.
	responses chan httpResponse
	// stopHandler cancels the handler of a streaming call, whose goroutine then closes responses. It is
	// nil for other calls.
	stopHandler func()

	mu       sync.Mutex
	request  *guard.Claim // pays for the last request, until the next one is received
	finished bool         // whether the handler has returned
}

// httpResponse is a response that has yet to be written.
type httpResponse struct {
	message proto.Message
	claim   *guard.Claim // nil if the message is small
}

// ServeAsCall serves a page that is not part of the JSON API, but is admitted, authorized and counted
// like a call of method. The handler writes the page to w. If it or the admission fails, ServeAsCall
// writes the error as plain text. r must have been received by a Server.
func ServeAsCall(w http.ResponseWriter, r *http.Request, method string, handler grpc.StreamHandler) {
	call := newHTTPCall(w, r)
	defer call.close()
	if err := call.run(r.Context(), method, grpc.StreamDesc{Handler: handler}); err != nil {
		st := status.Convert(err)
		http.Error(w, st.Message(), runtime.HTTPStatusFromCode(st.Code()))
	}
}

// Abort ends the response to r so that the client sees a failure. It does not block. r must have been
// received by a Server.
func Abort(r *http.Request) { httpConnOf(r).abort() }

func newHTTPCall(w http.ResponseWriter, r *http.Request) *httpCall {
	c := httpConnOf(r)
	return &httpCall{conn: c, metadata: transport.MetadataOf(r.Header), in: newJSONReader(c, r),
		out:       &jsonWriter{w: w, conn: c, chunked: c.stream == nil && r.ProtoMinor > 0},
		responses: make(chan httpResponse, 1)}
}

// run admits the call and runs its handler.
func (call *httpCall) run(ctx context.Context, method string, desc grpc.StreamDesc) error {
	ctx = metadata.NewIncomingContext(ctx, metadata.Join(call.metadata, metadata.Pairs(transport.GatewayKey, "*/*")))
	admitted, err := call.conn.client.Admit(ctx, method)
	if err != nil {
		return err
	}
	admitted.Open()
	call.admitted = admitted
	call.in.manyRequests = desc.ClientStreams
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	return admitted.Serve(ctx, call, desc)
}

// Receive implements transport.Stream.
func (call *httpCall) Receive(ctx context.Context, account *guard.Account, m proto.Message) error {
	call.TakeRequest().Release()
	claim, err := call.in.receive(ctx, account, m)
	call.mu.Lock()
	defer call.mu.Unlock()
	if err == nil && (call.finished || call.conn.client.Context().Err() != nil) {
		err = transport.ErrStreamClosed
	}
	if err != nil {
		claim.Release()
		return err
	}
	call.request = claim
	return nil
}

// TakeRequest implements transport.Stream.
func (call *httpCall) TakeRequest() *guard.Claim {
	call.mu.Lock()
	defer call.mu.Unlock()
	claim := call.request
	call.request = nil
	return claim
}

// Finish implements transport.Stream.
func (call *httpCall) Finish() {
	call.mu.Lock()
	defer call.mu.Unlock()
	call.finished = true
	call.request.Release()
	call.request = nil
}

// Send implements transport.Stream.
func (call *httpCall) Send(ctx context.Context, m proto.Message, length int, claim *guard.Claim) error {
	return call.SendResult(ctx, m, length, claim)
}

// SendResult implements transport.Stream. It needs the whole claim, because it keeps the message until
// it has been written.
func (call *httpCall) SendResult(ctx context.Context, m proto.Message, _ int, claim *guard.Claim) error {
	claim.BeginTransfer(call.conn.abort)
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
	if call.admitted != nil {
		call.admitted.Close()
	}
	call.out.writeBuffered()
}
