package etcd

import (
	"context"
	"net"
	"sync"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/gateway"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/h2"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
)

// Server serves the etcd API. Its exported methods implement backend.Port and etcd's gRPC services.
type Server struct {
	pb.UnimplementedKVServer
	pb.UnimplementedWatchServer
	pb.UnimplementedLeaseServer
	pb.UnimplementedClusterServer
	pb.UnimplementedMaintenanceServer
	pb.UnimplementedAuthServer

	lockpb.UnimplementedLockServer
	electionpb.UnimplementedElectionServer

	cfg       backend.Config
	node      backend.Node
	clusterID uint64
	warnings  *guard.Warnings

	h2   *h2.Server
	http *gateway.Server

	listeners []net.Listener
	httpConns *guard.ConnQueue

	meters        methodMeters
	connections   atomic.Int64  // number of open connections
	failedUpdates atomic.Uint64 // see backend.Stats
	bytesIn       atomic.Uint64
	bytesOut      atomic.Uint64

	// callTimers holds the timers of callReplica. Reusing a timer is several times cheaper than
	// deriving a context with a timeout for every call.
	callTimers sync.Pool

	watchReads watchers.SharedReads

	applied appliedSignal
	waiters lockWaiters
	enabled atomic.Bool // set once awaitKeySpace has seen the key space

	sessions     sessions
	passwords    *passwordCache
	failedLogins atomic.Uint64

	snapshotIdleTime atomic.Int64 // the constant of that name, except in tests

	draining context.Context // cancelled by Drain and Close
	drain    func()

	ctx context.Context // cancelled by Close
	end func()
	wg  sync.WaitGroup
}

// Start implements backend.Start.
func Start(cfg backend.Config, node backend.Node, listeners []net.Listener) backend.Port {
	s := &Server{cfg: cfg, node: node, clusterID: backend.IDOf(cfg.ClusterID),
		warnings: guard.NewWarnings(cfg.Log.With("port", "etcd"))}
	s.snapshotIdleTime.Store(int64(snapshotIdleTime))
	s.ctx, s.end = context.WithCancel(context.Background())
	s.draining, s.drain = context.WithCancel(s.ctx)
	s.passwords = newPasswordCache()
	s.sessions.changed = make(chan struct{}, 1)
	s.sessions.byConn = map[*conn][]*session{}
	s.wg.Go(s.endStaleSessions)
	cfg.Watchers.ServeSpans(s.localView, max(cfg.LeasePeriod, cfg.DiskTimeout/3))
	s.listen(listeners)
	return s
}

// listen starts the servers for both protocols, and passes them the connections of the listeners.
func (s *Server) listen(listeners []net.Listener) {
	methods := s.newMethodTable()
	s.meters = newMethodMeters(methods)
	s.http = gateway.NewServer(gateway.Config{
		Methods:          methods.lookup,
		Routes:           each(services, func(one service) gateway.Routes { return one.routes }),
		Mux:              s.newPages(),
		HostNames:        s.cfg.Admin.HostNames,
		Limits:           s.cfg.EtcdLimits,
		HandshakeTimeout: s.cfg.Limits.HandshakeTimeout(),
		StallTime:        s.stallTime(),
		Warnings:         s.warnings,
		Conns:            &s.wg,
	})
	s.h2 = h2.NewServer(h2.Config{
		Methods:          methods.lookup,
		HTTP:             s.http.ServeExchange,
		MaxStreams:       uint32(s.cfg.Gate.ConnCalls(admission.ShortCall)),
		Limits:           s.cfg.EtcdLimits,
		HandshakeTimeout: s.cfg.Limits.HandshakeTimeout(),
		StallTime:        s.stallTime(),
		Warnings:         s.warnings,
	})
	s.listeners = listeners
	s.httpConns = guard.NewConnQueue(listeners[0].Addr())
	// Serve returns when its server is stopped, and closes its queue.
	s.wg.Go(func() { _ = s.http.Serve(s.httpConns) })
	for _, l := range listeners {
		s.wg.Go(func() { s.accept(l) })
	}
}

func (s *Server) closeListeners() {
	for _, l := range s.listeners {
		_ = l.Close() // the listener may already be closed
	}
}

// Published implements backend.Port.
func (s *Server) Published() {
	s.applied.publish(s.node.Reads().Applied())
	s.sessions.publish(s.node.Policy())
}

// Drain implements backend.Port. Its goroutines end at the latest when Close is called.
func (s *Server) Drain() {
	go s.closeListeners()
	s.h2.Drain()
	go func() { _ = s.http.Shutdown(s.ctx) }() // Close ends the requests that remain
	s.drain()
	s.waiters.awaitWithdrawals()
}

// Drained implements backend.Port.
func (s *Server) Drained() bool { return s.connections.Load() == 0 }

// Close implements backend.Port.
func (s *Server) Close() {
	s.end()
	s.closeListeners()
	_ = s.http.Close() // closing a ConnQueue cannot fail
	s.wg.Wait()
	s.h2.Close()
}

// limit returns usual, unless a simulation has lowered the limit of the site.
func (s *Server) limit(site rare.Site, usual int) int {
	return rare.Limit(s.cfg.Limits.Rare, site, usual)
}
