package wholeserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// An exchange records one call of the etcd API, which is unary or a stream, with all of its messages.
// Every etcd client of the workload records its calls, so no response can escape the verifier.
type exchange struct {
	client string // name of the actor that created the client
	user   string
	token  string // token of a login, or ""
	method string

	sent, received []message
	begin, end     int64 // end is 0 while the call is in flight
	err            error // nil if the server has completed the call
	abandoned      bool  // true if the client ended the call
}

type message struct {
	proto.Message
	at int64
}

// String identifies the call for a failure message.
func (x *exchange) String() string {
	text := fmt.Sprintf("the call %s of %s at %s", path.Base(x.method), x.client, history.FormatTime(x.begin))
	if len(x.sent) == 1 {
		text += " with the request " + x.sent[0].String()
	}
	return text
}

// String formats the message without the padding of its values.
func (m message) String() string {
	isPadding := func(r rune) bool { return r == padding }
	return fmt.Sprintf("{%.600s}", strings.Join(strings.FieldsFunc(fmt.Sprint(m.Message), isPadding), string(padding)))
}

// A recorder records the exchanges of one client.
type recorder struct {
	w            *world
	client, user string
}

func (r recorder) begin(ctx context.Context, method string) *exchange {
	x := &exchange{client: r.client, user: r.user, token: tokenOf(ctx), method: method, begin: r.w.host.Now()}
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	r.w.exchanges = append(r.w.exchanges, x)
	return x
}

func tokenOf(ctx context.Context) string {
	md, _ := metadata.FromOutgoingContext(ctx)
	return strings.Join(md.Get(rpctypes.TokenFieldNameGRPC), "")
}

// add appends a message to a list of an exchange. Nobody may modify the message afterwards.
func (r recorder) add(list *[]message, m any) {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	*list = append(*list, message{m.(proto.Message), r.w.host.Now()})
	if revision := headerOf(m).GetRevision(); revision > r.w.revision.Load() {
		r.w.revision.Store(revision)
	}
}

func (r recorder) end(ctx context.Context, x *exchange, err error) {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	if x.end != 0 {
		return
	}
	x.end = r.w.host.Now()
	if !errors.Is(err, io.EOF) {
		x.err = err
	}
	deadline, hasDeadline := ctx.Deadline()
	x.abandoned = ctx.Err() != nil || hasDeadline && !deadline.After(time.Now())
}

// unary is a grpc.UnaryClientInterceptor.
func (r recorder) unary(ctx context.Context, method string, request, response any, cc *grpc.ClientConn,
	invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	x := r.begin(ctx, method)
	r.add(&x.sent, request)
	err := invoke(ctx, method, request, response, cc, append(opts, grpc.WaitForReady(true))...)
	if err == nil {
		r.add(&x.received, response)
	}
	r.end(ctx, x, err)
	return err
}

// stream is a grpc.StreamClientInterceptor.
func (r recorder) stream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string,
	open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	stream, err := open(ctx, desc, cc, method, append(opts, grpc.WaitForReady(true))...)
	if err != nil {
		return nil, err
	}
	x := r.begin(ctx, method)
	context.AfterFunc(ctx, func() { r.end(ctx, x, ctx.Err()) })
	return &recordedStream{ClientStream: stream, recorder: r, ctx: ctx, exchange: x}, nil
}

type recordedStream struct {
	grpc.ClientStream
	recorder recorder
	ctx      context.Context
	exchange *exchange
}

// SendMsg implements grpc.ClientStream.
func (s *recordedStream) SendMsg(m any) error {
	s.recorder.add(&s.exchange.sent, m)
	return s.ClientStream.SendMsg(m)
}

// RecvMsg implements grpc.ClientStream.
func (s *recordedStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	if err == nil {
		s.recorder.add(&s.exchange.received, m)
	} else {
		s.recorder.end(s.ctx, s.exchange, err)
	}
	return err
}

// drain receives the remaining responses of a stream, and calls pause after each.
func drain[T any](stream interface{ Recv() (T, error) }, pause func()) error {
	for {
		if _, err := stream.Recv(); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		pause()
	}
}
