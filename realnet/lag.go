package realnet

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/service"
)

// A node that needs longer than behindAfter to apply what it has heard of is behind; it has caught up
// when that takes less than caughtUpWithin.
const (
	behindAfter    = 2 * time.Second
	caughtUpWithin = behindAfter / 8
)

// lagTracker decides whether a node keeps up with the master. It measures time, because a thousand
// instances may be a gigabyte. A node that is behind stalls the cluster as soon as its vote is needed.
type lagTracker struct {
	known  bool          // a master is known, so goal and since are valid
	goal   core.Instance // the highest instance known to be chosen at the time since
	since  core.Time
	behind bool
}

func (p *lagTracker) observe(now core.Time, st *replica.Status) {
	if st.Master == "" && !service.AwaitsReelection(st) {
		*p = lagTracker{behind: true} // until it has shown otherwise
		return
	}
	if !p.known {
		p.known, p.goal, p.since = true, st.HeardCommit, now
	}
	took := now.Sub(p.since)
	if st.Applied < p.goal {
		p.behind = p.behind || took > behindAfter
		return
	}
	p.behind = p.behind && took > caughtUpWithin
	p.goal, p.since = st.HeardCommit, now
}
