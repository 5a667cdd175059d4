package core

import (
	"slices"
	"time"
)

// A master may be the only one that could tell the others what is chosen, and not manage to:
// a page of its store is damaged, or its large messages don't pass. It would serve on, while
// the others, who hold every update in their logs, learn nothing more for good. So a node
// that lacks something for long says so, and a master leaves when such nodes could elect one
// of them without it: that one learns from their promises what is chosen, and tells it.

// lag is since when this node hasn't learned anything, though a master has told of more.
type lag struct {
	commit Instance
	since  Instant
}

// lagsAfter and minLagBackoff are in lease periods: for how long a node lacks something until
// it says so, and how soon a master gives way again. If only this master has the entries, the
// others elect it again; so it waits twice as long each time, until another gets something chosen.
const (
	lagsAfter     = 2
	minLagBackoff = 4
	maxLagBackoff = 1024
)

// lags reports, at a heartbeat that tells what is chosen, whether this node has lacked
// something for long, and others can do something about it. alone says that it heard no master
// for a while before: nobody could tell it anything.
func (n *Node) lags(commit Instance, alone bool) bool {
	l := &n.learner.lag
	if alone || l.since == 0 || commit <= n.learner.commit || l.commit != n.learner.commit {
		*l = lag{n.learner.commit, n.now}
	}
	return n.Lags() && (n.eligibleToLead() || n.Witness(n.cfg.Self))
}

// Lags reports whether this node has long known of chosen entries that nobody gives it.
func (n *Node) Lags() bool {
	l := &n.learner.lag
	return l.since != 0 && n.now >= l.since.Add(lagsAfter*n.cfg.LeasePeriod) &&
		slices.ContainsFunc(n.learner.peers, func(p peer) bool { return p.commit > n.learner.commit })
}

// lagBackoff is how long a master that gave way stays the next time.
type lagBackoff struct {
	until Instant
	wait  time.Duration
}

// Stays returns for how long this master stays although the others learn nothing from it.
func (n *Node) Stays() time.Duration {
	if n.proposer.role != RoleMaster {
		return 0
	}
	return max(0, n.election.lagBackoff.until.Sub(n.now))
}

// stepDownForLagging ends this node's mastership if those who lack something can elect another
// master; it reports whether it did.
func (n *Node) stepDownForLagging() bool {
	lagging := SeatSet(0)
	for _, seat := range n.identity.otherVoters {
		if h := &n.proposer.progress[seat]; h.lags && h.grantedAt.Add(n.cfg.LeasePeriod/2) >= n.now {
			lagging = lagging.With(seat)
		}
	}
	if n.now < n.election.lagBackoff.until || lagging&n.electable() == 0 || !n.electorate().Met(lagging) {
		return false
	}
	g := &n.election.lagBackoff
	g.wait = min(max(2*g.wait, minLagBackoff*n.cfg.LeasePeriod), maxLagBackoff*n.cfg.LeasePeriod)
	g.until = n.now.Add(g.wait)
	n.stepDownAndBackOff()
	return true
}
