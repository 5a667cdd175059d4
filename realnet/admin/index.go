package admin

import (
	"net/http"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/admin/internal/chart"
	"github.com/openvstorage/arakoon-go/realnet/admin/internal/diagnosis"
)

// indexData is what the status page shows.
type indexData struct {
	StatusPage
	Made     time.Time
	Findings []diagnosis.Finding // the worst first; at least one
	Cost     string              // of the next failure
	Cards    []card
	Charts   []chart.Chart
	Checks   []CheckResult
	Ready    bool
}

// index shows the status page.
func (s *Server) index(w http.ResponseWriter, r *http.Request) {
	connectionOf(r).slot.SetIdle() // while it waits for other nodes, a probe may have its slot
	writePage(w, http.StatusOK, s.indexPage.get(s.renderIndex))
}

func (s *Server) renderIndex() []byte {
	d := indexData{StatusPage: s.BriefPage(), Made: time.Now().UTC(), Charts: s.history.Charts()}
	d.Checks, d.Ready = s.Ready(false, nil)
	cluster := s.survey(&d.Membership)
	d.Findings, d.Cost = cluster.Findings(), cluster.NextFailure()
	d.Cards = cardsOf(cluster, d.Findings)
	return render("status.html", &d)
}

// sample reads the counters that the curves are drawn from.
func (s *Server) sample() chart.Sample {
	now := chart.Sample{Time: time.Now()}
	now.Updates, now.Reads = s.clients.Totals()
	syncs, _ := s.backend.Vitals().JobTimes[replica.JobSync].Read(now.Time)
	now.Syncs.Include(&syncs)
	return now
}

// pageLifetime is how long a status page is served again after it was made.
const pageLifetime = time.Second

// pageCache lets all requests share one page, so that no rate of requests becomes a load for other nodes.
type pageCache struct {
	mu      sync.Mutex
	page    []byte
	expires time.Time
}

// get returns the page, and first makes a new one if it has expired.
func (c *pageCache) get(renew func() []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !time.Now().Before(c.expires) {
		c.page = renew()
		c.expires = time.Now().Add(pageLifetime)
	}
	return c.page
}
