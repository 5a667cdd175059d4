package realnet

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"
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

//go:embed status.html
var statusText string

// statusHTML is the page for people: complete in itself, it loads nothing.
var statusHTML = template.Must(template.New("status").Funcs(template.FuncMap{
	"words": func(s string) string { return strings.ReplaceAll(s, "_", " ") },
	"up":    func(seconds int64) string { return (time.Duration(seconds) * time.Second).String() },
	"eta": func(seconds float64) string {
		return time.Duration(seconds * float64(time.Second)).Round(time.Second).String()
	},
	"mib":  func(bytes int64) string { return fmt.Sprintf("%d MiB", bytes>>20) },
	"mibu": func(bytes uint64) string { return fmt.Sprintf("%d MiB", bytes>>20) },
	"sorted": func(m map[string]uint64) []pair {
		var list []pair
		for _, name := range slices.Sorted(maps.Keys(m)) {
			list = append(list, pair{name, m[name]})
		}
		return list
	},
}).Parse(statusText))

type pair struct {
	Name  string
	Value uint64
}

// statusData is what the page shows.
type statusData struct {
	StatusPage
	Checks []shownCheck
	Ready  bool
}

type shownCheck struct{ Name, Failing string }

// people shows the status page.
func (a *admin) people(w http.ResponseWriter, _ *http.Request) {
	d := statusData{StatusPage: a.s.briefPage()}
	all, ready := a.s.ready(false, nil)
	d.Ready = ready
	for _, v := range all {
		d.Checks = append(d.Checks, shownCheck{v.name, v.failing})
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'")
	_ = statusHTML.Execute(w, d) // an error means that nobody reads it
}
