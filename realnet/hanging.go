package realnet

import (
	"log/slog"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/admin"
)

const (
	hangsAfter     = time.Second            // from then on a job that is under way counts as hanging
	hangCheckEvery = 250 * time.Millisecond // how often one looks
)

// importHangsAfter replaces hangsAfter for the import of a snapshot, whose last job verifies the whole
// store.
const importHangsAfter = time.Minute

// hanging lists the jobs that hang.
func (w *workers) hanging(now time.Time) (all []admin.HangPage) {
	for k := range w.watches {
		after := hangsAfter
		if replica.JobKind(k) == replica.JobImport {
			after = importHangsAfter
		}
		if age := w.watches[k].Age(now); age >= after {
			all = append(all, admin.HangPage{Job: replica.JobKind(k).String(), Seconds: age.Seconds()})
		}
	}
	return all
}

// hangLogger logs when a job begins to hang, and when that is over.
type hangLogger struct {
	log   *slog.Logger
	node  string
	known map[string]float64 // seconds, as last seen
}

// observe logs the difference between the jobs that hang now and those of the last call.
func (t *hangLogger) observe(hanging []admin.HangPage) {
	now := make(map[string]float64, len(hanging))
	for _, h := range hanging {
		now[h.Job] = h.Seconds
	}
	for job, seconds := range t.known { // any order
		if now[job] < seconds { // else it is the same one
			t.log.Warn("a job that hung has ended", "node", t.node, "job", job, "seconds", seconds)
			delete(t.known, job)
		}
	}
	for _, h := range hanging {
		if _, told := t.known[h.Job]; !told {
			t.log.Warn("a job hangs: its disk is slow, or doesn't answer", "node", t.node, "job", h.Job, "reason", h.String())
		}
	}
	t.known = now
}

// watchHangs tells the node's log of jobs that hang, until the workers end.
func (w *workers) watchHangs(t *hangLogger) {
	tick := time.NewTicker(hangCheckEvery)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			t.observe(w.hanging(now))
		case <-w.ended:
			return
		}
	}
}
