package realnet

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/admin"
)

// catchUpLag is how many instances a node must lack before that is called catching
// up: in a busy cluster some are always under way.
const catchUpLag core.Instance = 1000

// jobMeter watches background work, to say how fast it goes. It belongs to the
// loop's goroutine.
type jobMeter struct{ baselines map[string]baseline }

// baseline is when a job was seen first, and how far it was then.
type baseline struct {
	seenAt time.Time
	done   uint64
}

// jobProgress is how far a job is, in a unit of its own.
type jobProgress struct {
	name        string
	done, total uint64
}

// read computes the rate and remaining time of jobs, and forgets the jobs that have ended.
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

// jobsOf lists the work that a status tells of.
func jobsOf(st *replica.Status) []jobProgress {
	var jobs []jobProgress
	switch {
	case st.Applied < st.ReplayThrough:
		jobs = append(jobs, jobProgress{"replay", uint64(st.Applied - min(st.ReplayFrom, st.Applied)), uint64(st.ReplayThrough - st.ReplayFrom)})
	case st.Commit > st.Applied+catchUpLag:
		jobs = append(jobs, jobProgress{"catch up", uint64(st.Applied), uint64(st.Commit)})
	}
	if st.Install.Running {
		jobs = append(jobs, jobProgress{"install snapshot from " + st.Install.From, st.Install.Chunks, 0})
	}
	if st.Exports > 0 {
		jobs = append(jobs, jobProgress{"serve snapshot", st.ChunksSent, 0})
	}
	return jobs
}
