package admin

import (
	"bytes"
	"context"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sync/singleflight"

	"github.com/openvstorage/arakoon-go/realnet/admin/internal/chart"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/native"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

// Config is what the admin port needs of the node's configuration.
type Config struct {
	ClusterID          string
	ClusterIncarnation string // as the file has it; may be empty
	Name               string // of this node; one of Nodes
	Release            string // version number of the program
	Nodes              peer.Nodes
	ReadOnly           bool
	LiveWithin         time.Duration // /livez fails if the loop has not turned for so long
	LeasePeriod        time.Duration
	Dialer             certs.Dialer // for the client ports of the other nodes
	Limits             guard.Limits // with the defaults filled in
	Rules              Rules
	TLSPorts           map[string]*tlslistener.Port // of the node, by name; for the metrics
	EtcdStats          func() backend.Stats         // nil: the node has no port for etcd's clients
	Log                *slog.Logger
	Audit              *guard.Audit
}

// Server describes one node. After Start it does so over HTTP, and accepts orders there.
type Server struct {
	cfg     Config
	backend Backend
	peers   *peer.Transport
	clients *native.Server
	started time.Time
	scans   singleflight.Group // concurrent status requests share one scan of the state

	// Set by Start.
	addr     net.Addr
	slots    *guard.Admission
	warnings *guard.Warnings
	http     http.Server
	wg       sync.WaitGroup
	stop     context.CancelFunc // ends the sampling

	history   chart.History
	indexPage pageCache
	listing   chan struct{} // capacity 1: full while keys are read for a page
	watchers  atomic.Int32  // requests for /watch that are under way
	underWay  atomic.Pointer[underWay]
	profiling sync.Mutex // locked while a profile is taken
}

// New returns a Server that doesn't listen yet. It only reads from peers and clients.
func New(cfg Config, backend Backend, peers *peer.Transport, clients *native.Server) *Server {
	return &Server{cfg: cfg, backend: backend, peers: peers, clients: clients, started: time.Now(), listing: make(chan struct{}, 1)}
}

// Addr returns the address of the admin port, or nil before Start.
func (s *Server) Addr() net.Addr { return s.addr }

// What a request to the admin port may cost.
const (
	maxHeaderBytes = 16 << 10        // bytes
	maxProfile     = 2 * time.Minute // how long a profile may take
)

// Start serves the admin port on l, and returns at once.
func (s *Server) Start(l net.Listener) {
	s.addr = l.Addr()
	s.slots = guard.NewAdmission("admin", maxConnections, s.cfg.Log)
	s.warnings = guard.NewWarnings(s.cfg.Log.With("node", s.cfg.Name))
	timeout := s.cfg.Limits.HandshakeTimeout()
	s.http = http.Server{Handler: trackBusy(s.requireNode(s.routes()), timeout), ReadHeaderTimeout: timeout, MaxHeaderBytes: maxHeaderBytes,
		IdleTimeout: time.Minute, ConnContext: withConnection, ErrorLog: log.New(s, "", 0)}
	stall := time.Duration(s.cfg.Limits.ClientStallMS) * time.Millisecond
	s.wg.Go(func() { _ = s.http.Serve(&listener{Listener: l, slots: s.slots, stall: stall, warnings: s.warnings}) })
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.wg.Go(func() { s.history.Record(ctx, s.sample) })
}

// routes says what there is, and for which callers. Probes need no identity.
func (s *Server) routes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", s.livez)
	mux.HandleFunc("GET /readyz", s.readyz)
	mux.HandleFunc("GET /{$}", s.page(s.index))
	mux.HandleFunc("GET /keys", s.page(s.keys))
	mux.HandleFunc("GET /watch", s.page(s.watch))
	mux.HandleFunc("GET /metrics", s.page(promhttp.HandlerFor(newCollector(s).registry, promhttp.HandlerOpts{}).ServeHTTP))
	mux.HandleFunc("GET /statusz", s.page(s.statusz))
	mux.HandleFunc("POST /handover", s.privileged("hand over", s.requireCluster(s.handOver)))
	mux.HandleFunc("POST /locality", s.privileged("locality", s.requireCluster(s.locality)))
	mux.HandleFunc("POST /members", s.privileged("member", s.requireCluster(s.members)))
	mux.HandleFunc("GET /debug/pprof/", s.privileged("profile", s.profile(pprof.Index)))
	mux.HandleFunc("GET /debug/pprof/profile", s.privileged("profile", s.profile(pprof.Profile)))
	return mux
}

// Write implements io.Writer for what the HTTP server logs.
func (s *Server) Write(line []byte) (int, error) {
	s.warnings.Warn("the admin port has trouble", "reason", string(bytes.TrimSpace(line)))
	return len(line), nil
}

// profile lets one profile be taken at a time: each slows the node down.
func (s *Server) profile(take http.HandlerFunc) orderHandler {
	return func(w http.ResponseWriter, r *http.Request, o guard.AuditEntry) {
		if !s.profiling.TryLock() {
			http.Error(w, "another profile is being taken: try again when it is done", http.StatusServiceUnavailable)
			return
		}
		defer s.profiling.Unlock()
		ctx, cancel := context.WithTimeout(r.Context(), maxProfile)
		defer cancel()
		take(w, r.WithContext(ctx))
		o.Object = r.URL.Path
		o.Outcome = guard.Done
		s.cfg.Audit.Record(o)
	}
}

// Close closes the port and its connections. It may be called without Start.
func (s *Server) Close() {
	_ = s.http.Close()
	if s.stop != nil {
		s.stop()
	}
	s.wg.Wait()
}
