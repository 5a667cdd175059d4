package realnet

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/native"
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

// firstGoal is what was chosen when a node first heard of a master. Until the node has applied that, its
// state may be of any age: a new disk goes through the whole history.
type firstGoal struct {
	fixed    bool
	instance core.Instance
}

// reached takes in a status, and reports whether the node has applied the goal as far as it is known.
func (g *firstGoal) reached(st *replica.Status) bool {
	if !g.fixed {
		g.fixed = st.Master != ""
		g.instance = max(st.HeardCommit, st.ReplayThrough)
	}
	return st.Applied >= g.instance
}

func (p *lagTracker) observe(now core.Time, st *replica.Status) {
	if st.Master == "" && !native.AwaitsReelection(st) {
		*p = lagTracker{behind: true} // until it has shown otherwise
		return
	}
	if !p.known {
		p.known = true
		p.goal = st.HeardCommit
		p.since = now
	}
	took := now.Sub(p.since)
	if st.Applied < p.goal {
		p.behind = p.behind || took > behindAfter
		return
	}
	p.behind = p.behind && took > caughtUpWithin
	p.goal = st.HeardCommit
	p.since = now
}
