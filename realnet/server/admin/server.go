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

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/internal/chart"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
)

// Config holds the settings of a Server.
type Config struct {
	ClusterID string
	// These structs hold the options, with defaults already filled in.
	config.Settings
	config.NodeSettings

	Name        string // name of this node, which must be in Nodes
	Release     string // version number of the binary
	Nodes       peer.Nodes
	LiveWithin  time.Duration // /livez fails if the event loop stalls for longer than this
	Dialer      certs.Dialer  // used to connect to the client ports of other nodes
	AdminDialer certs.Dialer  // used to connect to their admin ports
	Limits      guard.Limits  // resource limits, with defaults already filled in
	Gate        *guard.Gate   // admits the reads of the key browser, and provides metrics
	ClientSlots *guard.Slots  // connection slots of the client ports, used for metrics and readiness
	Rules       Rules
	TLSPorts    map[string]*tlslistener.Port // the node's TLS ports by name, used for metrics
	EtcdStats   func() backend.Stats         // nil if the node has no etcd port
	Events      *Events                      // shown on the status page, or nil
	Log         *slog.Logger
	Audit       *guard.Audit
	Tokens      *backend.Tokens
}

// Server reports the status of one node. After Start, it also serves the status over HTTP and
// accepts admin requests.
type Server struct {
	cfg     Config
	backend Backend
	peers   *peer.Transport
	clients *native.Server
	started time.Time
	metrics func() http.Handler
	scans   singleflight.Group // lets concurrent status requests share one scan of the store

	// The following fields are set by Start.
	addr     net.Addr
	slots    atomic.Pointer[guard.Slots] // the etcd port may serve metrics before Start
	warnings *guard.Warnings
	http     http.Server
	wg       sync.WaitGroup
	stop     context.CancelFunc // stops the goroutine that samples the counters for charts

	series          chart.Series
	indexPage       surveyCache[[]byte]
	publicIndexPage surveyCache[[]byte] // for callers without a role
	lastSurvey      surveyCache[*diagnosis.Cluster]
	watchers        atomic.Int32 // number of active /watch requests
	lastPending     atomic.Pointer[pendingRequest]
	profiling       sync.Mutex // held while a profile is being collected
}

// New returns a Server that does not listen until Start is called. The Server queries peers and
// clients but does not start or close them.
func New(cfg Config, backend Backend, peers *peer.Transport, clients *native.Server) *Server {
	s := &Server{cfg: cfg, backend: backend, peers: peers, clients: clients, started: time.Now()}
	s.metrics = sync.OnceValue(func() http.Handler { return promhttp.HandlerFor(newCollector(s), promhttp.HandlerOpts{}) })
	return s
}

// Metrics implements backend.Admin.
func (s *Server) Metrics() http.Handler { return s.metrics() }

// Addr returns the address of the admin port, or nil before Start.
func (s *Server) Addr() net.Addr { return s.addr }

// Limits on a request to the admin port.
const (
	maxHeaderBytes = 16 << 10
	maxProfile     = 2 * time.Minute // maximum duration of a profile
)

// Start begins serving the admin port on at least one listener in the background.
func (s *Server) Start(listeners ...net.Listener) {
	s.addr = listeners[0].Addr()
	slots := guard.NewSlots("admin", maxConnections, s.cfg.Log)
	slots.Trusts = s.cfg.Gate.Knows
	s.slots.Store(slots)
	s.warnings = guard.NewWarnings(s.cfg.Log.With("node", s.cfg.Name))
	timeout := s.cfg.Limits.HandshakeTimeout()
	s.http = http.Server{Handler: s.trackBusy(restrict(s.requireNode(s.routes())), timeout), ReadHeaderTimeout: timeout, MaxHeaderBytes: maxHeaderBytes,
		IdleTimeout: time.Minute, ConnContext: withConnection, ErrorLog: log.New(s, "", 0),
		DisableGeneralOptionsHandler: true} // that handler would bypass trackBusy
	stall := time.Duration(s.cfg.Limits.ClientStallMS) * time.Millisecond
	for _, l := range listeners {
		s.wg.Go(func() {
			_ = s.http.Serve(&listener{Listener: l, slots: slots, stall: stall, warnings: s.warnings, setCaller: s.setCaller})
		})
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.wg.Go(func() { s.series.Record(ctx, s.sample) })
}

// routes returns the handlers of the admin port, each wrapped in its access check. The health
// probes require no authentication.
func (s *Server) routes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", s.livez)
	mux.HandleFunc("GET /readyz", s.readyz)
	mux.HandleFunc("GET /{$}", s.page(s.index))
	mux.HandleFunc("GET /internals", s.page(s.internals))
	mux.HandleFunc("GET /keys", s.page(s.browse(s.keys)))
	mux.HandleFunc("GET /key", s.page(s.browse(s.key)))
	mux.HandleFunc("GET /top", s.page(s.browse(s.top)))
	mux.HandleFunc("GET /sizes", s.page(s.browse(s.sizes)))
	mux.HandleFunc("GET /clients", s.page(s.serveClients))
	mux.HandleFunc("GET /watch", s.page(s.watch))
	mux.HandleFunc("GET /metrics", s.page(s.Metrics().ServeHTTP))
	mux.HandleFunc("GET /statusz", s.page(s.statusz))
	mux.HandleFunc("POST /bootstrap", s.audited("bootstrap", s.authorizeBootstrap, s.requireCluster(s.bootstrap)))
	mux.HandleFunc("POST /serve-alone", s.privileged("serve alone", s.requireCluster(s.serveAlone)))
	mux.HandleFunc("POST /handover", s.privileged("hand over", s.requireCluster(s.handOver)))
	mux.HandleFunc("POST /locality", s.privileged("locality", s.requireCluster(s.locality)))
	mux.HandleFunc("POST /acknowledge", s.privileged("acknowledge", s.requireCluster(s.acknowledge)))
	mux.HandleFunc("POST /members", s.privileged("member", s.requireCluster(s.members)))
	mux.HandleFunc("POST /backup", s.privileged("backup", s.requireCluster(s.backUp)))
	mux.HandleFunc("POST /backup/init", s.privileged("backup init", s.requireCluster(s.initArchive)))
	mux.HandleFunc("GET /debug/pprof/", s.privileged("profile", s.profile(pprof.Index)))
	mux.HandleFunc("GET /debug/pprof/profile", s.privileged("profile", s.profile(pprof.Profile)))
	return mux
}

// Write implements io.Writer. It receives the HTTP server's error log and emits it as rate-limited
// warnings.
func (s *Server) Write(line []byte) (int, error) {
	s.warnings.Warn("HTTP server error on the admin port", "reason", string(bytes.TrimSpace(line)))
	return len(line), nil
}

// profile wraps a pprof handler so that only one profile is collected at a time, because profiling
// slows down the node.
func (s *Server) profile(take http.HandlerFunc) adminHandler {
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

// Close closes the listener and all connections. It is safe to call Close even if Start was never
// called.
func (s *Server) Close() {
	_ = s.http.Close()
	if s.stop != nil {
		s.stop()
	}
	s.wg.Wait()
}
