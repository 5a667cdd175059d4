package realnet

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// A node that needs longer than slow to apply what it has heard of is behind; it has caught up
// when that takes less than quick.
const (
	slow  = 2 * time.Second
	quick = slow / 8
)

// pace tells whether a node keeps up with the master, by time: a thousand instances may be a
// gigabyte. While one is behind, the cluster waits for it as soon as it needs its vote.
type pace struct {
	known  bool          // a master is, and so is the goal
	goal   core.Instance // what was known to be chosen then
	since  core.Instant
	behind bool
}

func (p *pace) look(now core.Instant, st *replica.Status) {
	if st.Master == "" && !resumes(st) {
		*p = pace{behind: true} // until it has shown otherwise
		return
	}
	if !p.known {
		p.known, p.goal, p.since = true, st.Heard, now
	}
	took := now.Sub(p.since)
	if st.Applied < p.goal {
		p.behind = p.behind || took > slow
		return
	}
	p.behind = p.behind && took > quick
	p.goal, p.since = st.Heard, now
}
