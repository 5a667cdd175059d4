package etcd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/gateway"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// probeTimeout is how long a probe waits for a read. Tests raise it.
var probeTimeout = 5 * time.Second

// A healthCheck is one of the conditions of /livez or /readyz. It has the name that etcd gives it.
type healthCheck struct {
	name string
	run  func(context.Context) error
}

// newPages returns the HTTP pages that are not calls of etcd's API. Only the metrics need an identity.
func (s *Server) newPages() *http.ServeMux {
	mux := s.Probes()
	mux.HandleFunc("GET /version", serveVersion)
	mux.HandleFunc("GET /metrics", s.serveMetrics)
	return mux
}

// Probes implements backend.Port.
func (s *Server) Probes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health", s.serveHealth)
	// A node that is catching up or has no key space must not be restarted, so liveness depends only on
	// the event loop that would serve the read.
	handleChecks(mux, "/livez", []healthCheck{
		{"serializable_read", func(context.Context) error { return s.cfg.Admin.Live() }},
	})
	handleChecks(mux, "/readyz", []healthCheck{
		{"data_corruption", s.checkIntact},
		{"serializable_read", func(ctx context.Context) error { return s.checkRead(ctx, true) }},
		{"linearizable_read", func(ctx context.Context) error { return s.checkRead(ctx, false) }},
		{"non_learner", s.checkVoter},
	})
	return mux
}

func serveVersion(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	// A failed write closes the connection.
	_, _ = fmt.Fprintf(w, `{"etcdserver":%[1]q,"etcdcluster":%[1]q,"storage":%[1]q}`, Version)
}

// handleChecks registers a path that runs all checks, and a path below it for each check.
func handleChecks(mux *http.ServeMux, path string, checks []healthCheck) {
	mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
		excluded := r.URL.Query()["exclude"]
		serveChecks(w, r, slices.DeleteFunc(slices.Clone(checks), func(c healthCheck) bool {
			return slices.Contains(excluded, c.name)
		}))
	})
	for _, c := range checks {
		mux.HandleFunc("GET "+path+"/"+c.name, func(w http.ResponseWriter, r *http.Request) {
			serveChecks(w, r, []healthCheck{c})
		})
	}
}

func serveChecks(w http.ResponseWriter, r *http.Request, checks []healthCheck) {
	ctx, cancel := context.WithTimeout(r.Context(), probeTimeout)
	defer cancel()
	var report strings.Builder
	failed := false
	for _, c := range checks {
		if err := c.run(ctx); err != nil {
			failed = true
			fmt.Fprintf(&report, "[-]%s failed: %v\n", c.name, err)
		} else {
			fmt.Fprintf(&report, "[+]%s ok\n", c.name)
		}
	}
	if failed {
		http.Error(w, report.String(), http.StatusServiceUnavailable)
		return
	}
	if !r.URL.Query().Has("verbose") {
		report.Reset()
	}
	_, _ = fmt.Fprintln(w, report.String()+"ok") // a failed write closes the connection
}

func (s *Server) serveHealth(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), probeTimeout)
	defer cancel()
	query := r.URL.Query()
	reason := s.whyUnhealthy(ctx, query["exclude"], query.Get("serializable") == "true")
	body, _ := json.Marshal(map[string]string{"health": fmt.Sprint(reason == ""), "reason": reason}) // strings cannot fail
	if reason != "" {
		http.Error(w, string(body), http.StatusServiceUnavailable)
		return
	}
	_, _ = w.Write(body) // a failed write closes the connection
}

// whyUnhealthy returns etcd's reason for a failure of /health, or "" if the node is healthy.
func (s *Server) whyUnhealthy(ctx context.Context, excludedAlarms []string, serializable bool) string {
	st := s.node.Status()
	switch {
	case (st.DiskLow || st.DiskFull || st.Size.Exceeded) && !slices.Contains(excludedAlarms, "NOSPACE"):
		return "ALARM NOSPACE"
	case s.checkIntact(ctx) != nil && !slices.Contains(excludedAlarms, "CORRUPT"):
		return "ALARM CORRUPT"
	case !serializable && st.Wait.Reason == replica.WaitBehind:
		return "RANGE ERROR:" + replica.ErrBehind.Error()
	case !serializable && !s.followsMaster():
		return "RAFT NO LEADER"
	}
	if err := s.checkRead(ctx, serializable); err != nil {
		return "RANGE ERROR:" + err.Error()
	}
	return ""
}

// checkRead returns the error that a read of the key space would get. It returns no data, so it needs
// no claim and no role.
func (s *Server) checkRead(ctx context.Context, serializable bool) error {
	if !serializable && !s.followsMaster() && s.node.Status().Wait.Reason != replica.WaitBehind {
		return rpctypes.ErrNoLeader
	}
	// etcd has no check for updates. A read may succeed in this state, because its messages are small.
	if !serializable && s.node.Status().Wait.Reason == replica.WaitForwarding {
		return errors.New("forwarded updates do not reach the master")
	}
	view, err := s.view(ctx, serializable)
	if err == nil {
		_, err = spaceOf(view)
		view.Release()
	}
	if err != nil {
		return errors.New(status.Convert(statusOf(err)).Message())
	}
	return nil
}

func (s *Server) checkIntact(context.Context) error {
	if st := s.node.Status(); st.Verdict == core.VerdictDiverged || st.Repair.Store.Damage != "" {
		return errors.New("alarm activated: CORRUPT")
	}
	return nil
}

func (s *Server) checkVoter(context.Context) error {
	if !s.node.Status().Voter {
		return errors.New("not supported for learner")
	}
	return nil
}

// metricsMethod is the name under which a request for /metrics is admitted and counted.
const metricsMethod = "/arakoon.HTTP/Metrics"

// serveMetrics serves the metrics of the admin port. The request is a call like any other, and so
// needs the identity that the port requires, unless the node was started with etcd's flags.
func (s *Server) serveMetrics(w http.ResponseWriter, r *http.Request) {
	gateway.ServeAsCall(w, r, metricsMethod, func(_ any, stream grpc.ServerStream) error {
		page, err := s.renderMetrics(stream.Context())
		if err != nil {
			return err
		}
		w.Header().Set("Content-Type", page.header.Get("Content-Type"))
		w.WriteHeader(page.status)
		c := callerOf(stream.Context())
		c.response.BeginTransfer(func() { gateway.Abort(r) })
		_, _ = c.response.Writer(w).Write(page.Bytes()) // a failed write closes the connection
		return nil
	})
}

// metricsWork is the work that is charged for collecting the metrics, which takes a few milliseconds.
const metricsWork = admission.ShortScanWork - admission.Quantum

// renderMetrics collects the metrics as a read, and leaves the claim for them in caller.response.
func (s *Server) renderMetrics(ctx context.Context) (*metricsPage, error) {
	c := callerOf(ctx)
	// As on the admin port, any certificate suffices, even one that identifies no user in a JSON call.
	if c.session == nil && c.conn.user == command.Anonymous && !s.cfg.EtcdFlags && s.cfg.Admin.PagesNeedIdentity() {
		return nil, rpctypes.ErrGRPCUserEmpty
	}
	if c.conn.pacer.Wait(admission.ReportCost) != nil {
		return nil, transport.ErrStreamClosed
	}
	page := &metricsPage{header: http.Header{}, status: http.StatusOK}
	claim, err := c.account.Read(ctx, 0, func(m *guard.Meter) {
		if !m.Hold(admission.SmallBytes) || !m.Work(admission.FreeWork+1) || !m.Work(metricsWork) {
			return
		}
		s.cfg.Admin.Metrics().ServeHTTP(page, &http.Request{})
		// A caller without a role cannot hold more than SmallBytes, but has only one claim at a time.
		m.TryHold(max(int64(page.Cap())-admission.SmallBytes, 0))
	})
	c.response = claim
	return page, transport.AdmissionError(err)
}

// metricsPage is an http.ResponseWriter that keeps the response, so that a slow client holds only
// its text.
type metricsPage struct {
	bytes.Buffer
	header http.Header
	status int
}

// Header implements http.ResponseWriter.
func (p *metricsPage) Header() http.Header { return p.header }

// WriteHeader implements http.ResponseWriter.
func (p *metricsPage) WriteHeader(status int) { p.status = status }
