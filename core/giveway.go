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

// lagsAfter and giveWayAfter are in lease periods: for how long a node lacks something until
// it says so, and how soon a master gives way again. If only this master has the entries, the
// others elect it again; so it waits twice as long each time, until another gets something chosen.
const (
	lagsAfter    = 2
	giveWayAfter = 4
	maxGiveWay   = 1024
)

// lags reports, at a heartbeat that tells what is chosen, whether this node has lacked
// something for long, and others can do something about it. alone says that it heard no master
// for a while before: nobody could tell it anything.
func (n *Node) lags(commit Instance, alone bool) bool {
	l := &n.lrn.lag
	if alone || l.since == 0 || commit <= n.lrn.commit || l.commit != n.lrn.commit {
		*l = lag{n.lrn.commit, n.now}
	}
	return n.Lags() && (n.eligible() || n.Witness(n.cfg.Self))
}

// Lags reports whether this node has long known of chosen entries that nobody gives it.
func (n *Node) Lags() bool {
	l := &n.lrn.lag
	return l.since != 0 && n.now >= l.since.Add(lagsAfter*n.cfg.LeasePeriod) &&
		slices.ContainsFunc(n.lrn.peers, func(p peer) bool { return p.commit > n.lrn.commit })
}

// giveWay is how long a master that gave way stays the next time.
type giveWay struct {
	until Instant
	wait  time.Duration
}

// Stays returns for how long this master stays although the others learn nothing from it.
func (n *Node) Stays() time.Duration {
	if n.pro.role != RoleMaster {
		return 0
	}
	return max(0, n.els.giveWay.until.Sub(n.now))
}

// considerLag ends this node's mastership if those who lack something can elect another
// master; it reports whether it did.
func (n *Node) considerLag() bool {
	lagging := SeatSet(0)
	for _, seat := range n.id.others {
		if h := &n.pro.heirs[seat]; h.lags && h.granted.Add(n.cfg.LeasePeriod/2) >= n.now {
			lagging = lagging.With(seat)
		}
	}
	if n.now < n.els.giveWay.until || lagging&n.standers() == 0 || !n.electorate().Met(lagging) {
		return false
	}
	g := &n.els.giveWay
	g.wait = min(max(2*g.wait, giveWayAfter*n.cfg.LeasePeriod), maxGiveWay*n.cfg.LeasePeriod)
	g.until = n.now.Add(g.wait)
	n.giveUp()
	return true
}
