package realnet

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/native"
)

// A node is considered behind if it takes longer than behindAfter to apply the log entries that are
// known to be chosen. It is considered caught up again once this delay is at most caughtUpWithin.
const (
	behindAfter    = 2 * time.Second
	caughtUpWithin = behindAfter / 8
)

// lagTracker determines whether a node is keeping up with the master. A node that is behind stalls
// the cluster as soon as its vote is needed. Lag is measured in time instead of instances, because
// instances vary widely in size.
type lagTracker struct {
	known  bool          // true while a master is known, which makes the other fields valid
	target core.Instance // highest instance known to be chosen when the measurement began
	since  core.Time
	behind bool
}

// startupTarget is the log position that a node must reach after startup before its state is
// reasonably recent. Until then the state may be arbitrarily old, for example because a node with
// an empty disk replays the entire log. The position is fixed when the node first learns of a
// master. It covers all instances that were then known to be chosen or had to be replayed.
type startupTarget struct {
	fixed    bool
	instance core.Instance
}

// reached reports whether the node has applied the target instance. Until a master is known, it
// first updates the target from st.
func (g *startupTarget) reached(st *replica.Status) bool {
	if !g.fixed {
		g.fixed = st.Master != ""
		g.instance = max(st.HighestKnownCommit, st.ReplayThrough)
	}
	return st.Applied >= g.instance
}

func (p *lagTracker) observe(now core.Time, st *replica.Status) {
	if st.Master == "" && !native.AwaitsReelection(st) {
		*p = lagTracker{behind: true} // assume the node is behind until it has caught up
		return
	}
	if !p.known {
		p.known = true
		p.target = st.HighestKnownCommit
		p.since = now
	}
	took := now.Sub(p.since)
	if st.Applied < p.target {
		p.behind = p.behind || took > behindAfter
		return
	}
	p.behind = p.behind && took > caughtUpWithin
	p.target = st.HighestKnownCommit
	p.since = now
}
