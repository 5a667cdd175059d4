package admin

import (
	"net/http"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/internal/chart"
)

// indexData is the input of the status page template.
type indexData struct {
	StatusPage
	Generated time.Time
	diagnosis.Verdict
	Cards   []card
	Archive []diagnosis.Fact // nil if the cluster has no backup destination
	Charts  []chart.Chart
	Events  []event // newest first
	Checks  []CheckResult
	Ready   bool
}

// index serves the HTML status page.
func (s *Server) index(w http.ResponseWriter, r *http.Request) {
	// Mark the connection as idle, so that a health probe can take its slot while this request
	// waits for other nodes.
	connectionOf(r).slot.SetIdle()
	details := s.maySeeDetails(r)
	cache := &s.publicIndexPage
	if details {
		cache = &s.indexPage
	}
	writePage(w, http.StatusOK, cache.get(func() []byte { return s.renderIndex(details) }))
}

func (s *Server) renderIndex(details bool) []byte {
	d := indexData{StatusPage: s.BriefPage(), Generated: time.Now().UTC(), Charts: s.series.Charts(), Events: s.cfg.Events.list(details)}
	d.Checks, d.Ready = s.Ready(false, nil)
	if details {
		select {
		case state := <-s.sharedState(scanNever):
			d.Data = state.Val.(*StatusPage).Data
		case <-time.After(surveyWait): // the page must also appear while the disk hangs
		}
	} else {
		d.hideDetails()
	}
	cluster := s.survey(d.Report())
	d.Verdict = cluster.Verdict()
	d.Archive = cluster.Backup()
	d.Cards = cardsOf(cluster, d.Findings)
	return render("status.html", &d)
}

// internals serves the page with the node's internal state and counters. It is separate from the
// status page, whose automatic refresh would close a section that the user has unfolded.
func (s *Server) internals(w http.ResponseWriter, _ *http.Request) {
	writePage(w, http.StatusOK, render("internals.html", new(s.BriefPage())))
}

// sample reads the counters that the status page's charts are based on.
func (s *Server) sample() chart.Sample {
	now := chart.Sample{Time: time.Now()}
	now.Updates, now.Reads = s.clients.Totals()
	if s.cfg.EtcdStats != nil {
		includeEtcdCalls(&now, s.cfg.EtcdStats().Methods)
	}
	syncs, _ := s.backend.Vitals().JobTimes[replica.JobSync].Read(now.Time)
	now.Syncs.Include(&syncs)
	return now
}

// includeEtcdCalls adds the calls of etcd's KV service to a sample. Every transaction counts as an
// update.
func includeEtcdCalls(sample *chart.Sample, methods []backend.MethodStats) {
	for _, m := range methods {
		switch m.Name {
		case "KV/Put", "KV/DeleteRange", "KV/Txn":
			sample.Updates.Include(m.Durations)
		case "KV/Range":
			sample.Reads.Include(m.Durations)
		}
	}
}

// pageLifetime is how long a rendered status page or the result of a survey is cached.
const pageLifetime = time.Second

// surveyCache shares one result of a survey among requests. A survey queries every other node, so
// without the cache a high request rate would load the whole cluster.
type surveyCache[T any] struct {
	calls   singleflight.Group // serializes the access to the other fields
	value   T
	expires time.Time
}

// get returns the cached value, calling renew to replace it if it has expired.
func (c *surveyCache[T]) get(renew func() T) T {
	value, _, _ := c.calls.Do("", func() (any, error) {
		if !time.Now().Before(c.expires) {
			c.value = renew()
			c.expires = time.Now().Add(pageLifetime)
		}
		return c.value, nil
	})
	return value.(T)
}
