package h2

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/tap"

	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/etcdlimits"
)

// streamWorkers is the number of pooled goroutines that serve calls. Reusing goroutines avoids
// growing a new stack for every call.
const streamWorkers = 128

// Config holds the settings of a Server.
type Config struct {
	Methods          transport.Methods
	MaxStreams       uint32 // concurrent calls per connection
	Limits           etcdlimits.Options
	HandshakeTimeout time.Duration
	Warnings         *guard.Warnings
}

// Server is a gRPC server. Its listener must return only connections from NewConn. Services must not
// be registered with it, because it finds every handler in Config.Methods.
type Server struct {
	*grpc.Server
	cfg               Config
	bytesIn, bytesOut atomic.Uint64
}

// NewServer returns a Server that is ready to serve.
func NewServer(cfg Config) *Server {
	return &Server{Server: grpc.NewServer(cfg.options(admit, serve)...), cfg: cfg}
}

// options returns gRPC's settings. The tests of the assumptions about gRPC use them too.
func (cfg Config) options(admit tap.ServerInHandle, serve grpc.StreamHandler) []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.InTapHandle(admit),
		// For a registered unary method, gRPC would itself wait for the request, which never passes
		// through it. It does not wait here (TestGRPC_ServesACallWithoutSeeingItsRequest).
		grpc.UnknownServiceHandler(serve),
		grpc.ForceServerCodecV2(codec{}),
		grpc.WaitForHandlers(true),
		grpc.NumStreamWorkers(streamWorkers),
		grpc.MaxHeaderListSize(transport.MaxHeaderBytes),
		grpc.MaxConcurrentStreams(cfg.MaxStreams),
		// A conn sets the windows and buffers its reads. gRPC must do neither.
		grpc.StaticStreamWindowSize(defaultWindowBytes),
		grpc.StaticConnWindowSize(defaultWindowBytes),
		grpc.ReadBufferSize(0),
		grpc.ConnectionTimeout(cfg.HandshakeTimeout),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
	}
}

// BytesIn returns the total size of the requests that have been received.
func (s *Server) BytesIn() uint64 { return s.bytesIn.Load() }

// BytesOut returns the total size of the responses that have been queued.
func (s *Server) BytesOut() uint64 { return s.bytesOut.Load() }

type streamKey struct{}

// admit opens the stream of a new call, and adds it to the call's context. gRPC runs it on the
// goroutine that reads the connection, right after the call's headers.
func admit(ctx context.Context, info *tap.Info) (context.Context, error) {
	c := connOf(ctx)
	call, err := c.client.Admit(ctx, info.FullMethodName)
	if err != nil {
		return ctx, err
	}
	return context.WithValue(ctx, streamKey{}, c.openStream(call, info.FullMethodName)), nil
}

// serve is gRPC's handler for all methods.
func serve(_ any, out grpc.ServerStream) error {
	st := out.Context().Value(streamKey{}).(*stream)
	st.out = out
	err := st.call.Serve(out.Context(), st, st.desc)
	if hinted, ok := errors.AsType[*transport.HintedError](err); ok {
		out.SetTrailer(metadata.Pairs(transport.HintKey, hinted.Hint))
	}
	return err
}
