package server

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// catchUpLag is the number of unapplied instances above which a node is reported as catching up. A
// smaller backlog is normal in a busy cluster.
const catchUpLag core.Instance = 1000

// jobMeter measures the rate of progress of background work. It is used only by the event loop
// goroutine.
type jobMeter struct{ baselines map[string]baseline }

// baseline records when a job was first observed and its progress at that time.
type baseline struct {
	seenAt time.Time
	done   uint64
}

// jobProgress is the progress of a background job, in job-specific units.
type jobProgress struct {
	name        string
	done, total uint64
}

// read computes the rate and remaining time of each job, and discards the baselines of jobs that
// have finished.
func (m *jobMeter) read(now time.Time, jobs []jobProgress) []admin.JobPage {
	seen := make(map[string]baseline, len(jobs))
	pages := make([]admin.JobPage, 0, len(jobs))
	for _, j := range jobs {
		b, known := m.baselines[j.name]
		if !known || j.done < b.done {
			b = baseline{now, j.done}
		}
		seen[j.name] = b
		pages = append(pages, j.page(b, now))
	}
	m.baselines = seen
	return pages
}

func (j *jobProgress) page(b baseline, now time.Time) admin.JobPage {
	p := admin.JobPage{Job: j.name, Done: j.done, Total: j.total}
	if s := now.Sub(b.seenAt).Seconds(); s > 0 {
		p.Rate = float64(j.done-b.done) / s
	}
	if j.total > 0 {
		p.Percent = min(100*float64(j.done)/float64(j.total), 100)
	}
	if p.Rate > 0 && j.total > j.done {
		p.ETA = float64(j.total-j.done) / p.Rate
	}
	return p
}

// jobsOf returns the background work that is in progress according to st.
func jobsOf(st *replica.Status) []jobProgress {
	var jobs []jobProgress
	switch {
	case st.Applied < st.ReplayThrough:
		jobs = append(jobs, jobProgress{"replay", uint64(st.Applied - min(st.ReplayFrom, st.Applied)), uint64(st.ReplayThrough - st.ReplayFrom)})
	case st.Commit > st.Applied+catchUpLag:
		jobs = append(jobs, jobProgress{"catch up", uint64(st.Applied), uint64(st.Commit)})
	}
	if st.Install.Running {
		jobs = append(jobs, jobProgress{"install snapshot from " + st.Install.From, st.Install.Entries, st.Install.TotalEntries})
	}
	if st.Exports > 0 {
		jobs = append(jobs, jobProgress{"serve snapshot", st.ChunksSent, 0})
	}
	return jobs
}
