package server

import (
	"log/slog"
	"time"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

const (
	hangsAfter        = time.Second            // running time after which a job is considered hung
	hangCheckInterval = 250 * time.Millisecond // interval between checks for hung jobs
)

// importHangsAfter is used instead of hangsAfter for snapshot imports, because the last import job
// verifies the entire store file.
const importHangsAfter = time.Minute

// hangingJobs returns the jobs that have been running long enough to be considered hung. That excludes
// an apply job if applying is true.
func hangingJobs(watches *[replica.JobKinds]metrics.Stopwatch, now time.Time, applying bool) (all []admin.HangPage) {
	for k := range watches {
		if replica.JobKind(k).UsesDestination() {
			continue // the archiver has its own timeouts, and reports them in the status
		}
		after := hangsAfter
		if replica.JobKind(k) == replica.JobImport {
			after = importHangsAfter
		}
		if age := watches[k].Age(now); age >= after && !(applying && replica.JobKind(k) == replica.JobApply) {
			all = append(all, admin.HangPage{Job: replica.JobKind(k).String(), Seconds: age.Seconds()})
		}
	}
	return all
}

// hangLogger logs a warning when a job hangs and another when the job finishes.
type hangLogger struct {
	log   *slog.Logger
	node  string
	known map[string]float64 // last observed running time of each hung job, in seconds
}

// observe logs the jobs that have started or stopped hanging since the previous call.
func (t *hangLogger) observe(hanging []admin.HangPage) {
	now := make(map[string]float64, len(hanging))
	for _, h := range hanging {
		now[h.Job] = h.Seconds
	}
	for job, seconds := range t.known { // iteration order does not matter
		if now[job] < seconds { // the job has finished, or a newer one has replaced it
			t.log.Warn("a hung job has finished", "node", t.node, "job", job, "seconds", seconds)
			delete(t.known, job)
		}
	}
	for _, h := range hanging {
		if _, logged := t.known[h.Job]; !logged {
			t.log.Warn("a job is hanging: the disk is slow or unresponsive", "node", t.node, "job", h.Job, "reason", h.String())
		}
	}
	t.known = now
}

// watchHangs periodically checks for hung jobs and logs them, until the node has stopped.
func (s *Server) watchHangs(t *hangLogger) {
	tick := time.NewTicker(hangCheckInterval)
	defer tick.Stop()
	var workSeen int64
	var workedAt time.Time
	for {
		select {
		case now := <-tick.C:
			if work := s.store.TotalWork(); work-workSeen > admission.Quantum {
				workSeen = work
				workedAt = now
			}
			s.monitor.applying.Store(now.Sub(workedAt) < hangsAfter)
			t.observe(hangingJobs(s.host.JobTimes(), now, s.monitor.applying.Load()))
		case <-s.done:
			return
		}
	}
}
