package etcd

import (
	"context"
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"

	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
)

// Server is the port of etcd's clients. Its exported methods beside those of backend.Port are etcd's calls.
type Server struct {
	pb.UnimplementedKVServer
	pb.UnimplementedWatchServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer

	cfg                 backend.Config
	node                backend.Node
	clusterID, memberID uint64
	warnings            *guard.Warnings

	grpc    *grpc.Server
	codec   *codec
	methods map[string]grpc.MethodHandler // that a link may call

	requests, answers      *budget
	calls                  atomic.Int64 // under way
	largeReads, watchReads turns
	trialReads             turns // of watchers that have waited for one of the others

	meters      methodMeters
	connections atomic.Int64 // open

	applied     applied
	answered    atomic.Uint64 // an instance that has all updates whose answers this node has passed back
	readIndexes readIndexes
	hub         hub

	linksMu sync.Mutex
	links   map[string]*link // by node

	ctx context.Context // ends with Close
	end func()
	wg  sync.WaitGroup
}

const (
	// maxStreams is how many calls one connection may have under way; its client holds back the others.
	maxStreams = 8192
	// The windows of HTTP/2's flow control. They are fixed, which saves a ping after most requests.
	streamWindowBytes = 256 << 10
	connWindowBytes   = 4 << 20
	maxHeaderBytes    = 8 << 10
	// streamWorkers goroutines serve most calls: they keep the stacks that a new one would have to grow.
	streamWorkers = 128
)

// Start implements backend.Start.
func Start(cfg backend.Config, node backend.Node, listeners []net.Listener) backend.Port {
	s := &Server{cfg: cfg, node: node, clusterID: numberOf(cfg.ClusterID), memberID: numberOf(cfg.Name),
		warnings: guard.NewWarnings(cfg.Log.With("port", "etcd")), codec: &codec{CodecV2: encoding.GetCodecV2(grpcproto.Name)},
		requests: newBudget(cfg.Limits.Scale(requestBytes)), answers: newBudget(cfg.Limits.Scale(answerBytes)),
		largeReads: make(turns, 2), trialReads: make(turns, 1), watchReads: make(turns, runtime.GOMAXPROCS(0)), links: map[string]*link{}}
	s.ctx, s.end = context.WithCancel(context.Background())
	s.methods = map[string]grpc.MethodHandler{readIndexMethod: methodOf(s.ownReadIndex), keepAliveMethod: methodOf(s.keepAlive)}
	s.grpc = grpc.NewServer(s.options()...)
	check := health.Health_ServiceDesc // without the two methods that etcd's clients don't call
	check.HandlerType = (*any)(nil)
	check.Streams = nil
	check.Methods = []grpc.MethodDesc{{MethodName: "Check", Handler: methodOf(s.Check)}}
	for _, service := range []grpc.ServiceDesc{pb.KV_ServiceDesc, pb.Watch_ServiceDesc, pb.Lease_ServiceDesc, pb.Cluster_ServiceDesc,
		pb.Maintenance_ServiceDesc, check, relayService} {
		s.register(service)
	}
	s.meters = newMethodMeters(s.grpc.GetServiceInfo())
	s.wg.Go(s.runHub)
	for _, l := range listeners {
		s.wg.Go(func() { _ = s.grpc.Serve(listener{l, s}) }) // it returns when the listener is closed
	}
	return s
}

func (s *Server) options() []grpc.ServerOption {
	return []grpc.ServerOption{
		grpc.StreamInterceptor(s.intercept), grpc.ForceServerCodecV2(s.codec), grpc.WaitForHandlers(true), grpc.NumStreamWorkers(streamWorkers),
		grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error { return errNoService }),
		grpc.MaxRecvMsgSize(maxMessageBytes), grpc.MaxHeaderListSize(maxHeaderBytes), grpc.MaxConcurrentStreams(maxStreams),
		grpc.StaticStreamWindowSize(streamWindowBytes), grpc.StaticConnWindowSize(connWindowBytes),
		grpc.ConnectionTimeout(s.cfg.Limits.HandshakeTimeout()),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
	}
}

// Published implements backend.Port.
func (s *Server) Published() { s.applied.publish(s.node.Reads().Applied()) }

// Close implements backend.Port.
func (s *Server) Close() {
	s.end()
	s.grpc.Stop()
	s.wg.Wait()
}
