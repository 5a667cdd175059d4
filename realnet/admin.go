package realnet

import (
	"bytes"
	"context"
	"encoding/json"
	"log"
	"net"
	"net/http"
	"net/http/pprof"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// liveWithin is how recently the loop must have turned for /livez to say ok.
const liveWithin = 3 * idleTurn

// admin is the admin listener: plain HTTP, for people and tools on this machine.
type admin struct {
	s      *Server
	addr   net.Addr
	places *admission
	warn   *warnings
	http   http.Server
	wg     sync.WaitGroup

	profiling sync.Mutex // while a profile is taken
}

// What a request to the admin port may cost.
const (
	maxAdminHeader = 16 << 10        // bytes
	maxProfile     = 2 * time.Minute // how long a profile may take
)

// startAdmin serves the admin port of s.
func startAdmin(s *Server, l net.Listener) {
	a := &admin{s: s, addr: l.Addr(), places: newAdmission("admin", adminPlaces, s.cfg.Log), warn: newWarnings(s.cfg.Log.With("node", s.cfg.Name))}
	s.admin = a // its own pages tell of it
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", a.people)
	mux.HandleFunc("GET /livez", a.livez)
	mux.HandleFunc("GET /readyz", a.readyz)
	mux.Handle("GET /metrics", promhttp.HandlerFor(newMetrics(s).registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /statusz", a.statusz)
	mux.HandleFunc("POST /handover", a.ordered(a.handOver))
	mux.HandleFunc("POST /locality", a.ordered(a.locality))
	mux.HandleFunc("POST /members", a.ordered(a.members))
	mux.HandleFunc("GET /debug/pprof/", a.profile(pprof.Index))
	mux.HandleFunc("GET /debug/pprof/profile", a.profile(pprof.Profile))
	silence := s.cfg.Limits.silence()
	a.http = http.Server{Handler: underWay(a.meant(mux), silence), ReadHeaderTimeout: silence, MaxHeaderBytes: maxAdminHeader,
		IdleTimeout: time.Minute, ConnContext: withAdminConn, ErrorLog: log.New(a, "", 0)}
	stall := time.Duration(s.cfg.Limits.ClientStallMS) * time.Millisecond
	a.wg.Go(func() { _ = a.http.Serve(&adminListener{Listener: l, places: a.places, stall: stall}) })
}

// Write implements io.Writer for what the HTTP server logs.
func (a *admin) Write(line []byte) (int, error) {
	a.warn.warn("the admin port has trouble", "reason", string(bytes.TrimSpace(line)))
	return len(line), nil
}

// profile lets one profile be taken at a time: each slows the node down.
func (a *admin) profile(take http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !a.profiling.TryLock() {
			http.Error(w, "another profile is being taken: try again when it is done", http.StatusServiceUnavailable)
			return
		}
		defer a.profiling.Unlock()
		ctx, cancel := context.WithTimeout(r.Context(), maxProfile)
		defer cancel()
		take(w, r.WithContext(ctx))
	}
}

func (a *admin) close() {
	_ = a.http.Close()
	a.wg.Wait()
}

// statusz shows everything, with ?brief all but the state, with ?content also the
// content digest of a large store.
func (a *admin) statusz(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	if r.URL.Query().Has("brief") {
		_ = e.Encode(a.s.briefPage()) // an error means that nobody reads it
		return
	}
	_ = e.Encode(a.s.StatusPage(r.URL.Query().Has("content"))) // as above
}
