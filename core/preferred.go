package core

import "time"

// This file determines which nodes are eligible to become master, and which are preferred.
// Witnesses and learners never campaign, and Config.Masters can restrict the candidates further. A
// preferred master reclaims leadership once it has caught up, and campaigns first when there is no
// master.

// allowsMaster reports whether Config.Masters allows the given node to become master.
func (c *Config) allowsMaster(s Seat) bool {
	return c.Masters == 0 || c.Masters.Has(s)
}

// stableFor returns how long a preferred master must have been continuously ready before it asks
// for leadership.
func (c *Config) stableFor() time.Duration {
	if c.StableFor > 0 {
		return c.StableFor
	}
	return 2 * c.LeasePeriod
}

// electable returns the subset of voters that the configuration allows to become master.
func (c *Config) electable(voters SeatSet) SeatSet {
	var s SeatSet
	for k, seat := range c.Seats {
		if voters.Has(Seat(k)) && !seat.Witness && c.allowsMaster(Seat(k)) {
			s = s.With(Seat(k))
		}
	}
	return s
}

func (n *Node) electable() SeatSet { return n.cfg.electable(n.identity.voters &^ n.members.witnesses) }

// onlyElectable reports whether this is the only node that is allowed to become master. Such a node
// does not back off after stepping down.
func (n *Node) onlyElectable() bool { return n.electable() == SeatSet(0).With(n.cfg.Self) }

// readyToLead reports whether this node is in a state to become master, ignoring timers and lease
// grants.
func (n *Node) readyToLead() bool { return !n.learner.installing && n.eligibleToLead() }

// eligibleToLead is like readyToLead, but ignores a snapshot installation that is in progress.
func (n *Node) eligibleToLead() bool {
	if n.StoppedByCall() {
		return false
	}
	return n.electable().Has(n.cfg.Self) && n.identity.member != 0 && n.identity.allAdopted() && n.votes() &&
		!n.cfg.CatchUpOnly && n.learner.commit+1 >= n.members.Epoch && !n.learner.rebuilding && n.Verdict() != VerdictDiverged
}

// readiness tracks whether a follower is ready to take over as master.
type readiness struct {
	readySince Time // start of the current period of readiness, or Never if not ready
	// declinedUntil is the time until which a preferred master does not ask for leadership, because
	// an operator made it step down. If it is Never, the restriction lasts until the node becomes
	// master again or restarts. It is 0 if no operator has intervened.
	declinedUntil Time
	// failedBallots counts the ballots that a preferred master has started since it last led for
	// provenAfter lease periods, or gave up leadership voluntarily. Each one doubles the wait
	// before it asks for leadership. Otherwise a node that cannot send large messages, or whose link
	// keeps failing, would repeatedly displace a working master. Every new master restarts the client
	// leases, so they would never expire.
	failedBallots int
}

// provenAfter is the number of lease periods after which a preferred master's ballot counts as a success.
const provenAfter = 10

// maxPreferredBackoff limits how many times failed ballots double the time that a preferred master
// waits before asking for leadership.
const maxPreferredBackoff = 6

// updateReadiness reports whether this node could take over as master. It is called for each
// heartbeat, with the master's commit index. The node must be eligible, be at most one pipeline
// window behind the master, and have at most two windows of committed instances left to apply.
// afterSilence indicates that the previous lease grant had expired, in which case the time spent
// ready is counted from zero again.
func (n *Node) updateReadiness(commit Instance, afterSilence bool) bool {
	ready := n.readyToLead() && n.learner.commit+n.alpha() >= commit && n.learner.applied+2*n.alpha() >= n.learner.commit
	switch {
	case !ready:
		n.election.readiness.readySince = Never
	case afterSilence || n.election.readiness.readySince == Never:
		n.election.readiness.readySince = n.now
	}
	return ready
}

// wantsToLead reports whether this node should ask for leadership in its heartbeat responses.
func (n *Node) wantsToLead() bool {
	r := &n.election.readiness
	if !n.cfg.Preferred.Has(n.cfg.Self) || n.now < r.declinedUntil || n.election.inMaintenance || r.readySince == Never {
		return false
	}
	return n.now >= r.readySince.Add(n.cfg.stableFor()<<min(r.failedBallots, maxPreferredBackoff))
}

// decline prevents this node from asking for leadership after an operator has made it step down. If
// temporary is set, this lasts for one lease period, which gives a script time to start its
// maintenance. Otherwise it lasts until the node has been master again or is restarted.
func (n *Node) decline(temporary bool) {
	n.election.readiness.failedBallots = 0
	n.election.readiness.declinedUntil = Never
	if temporary {
		n.election.readiness.declinedUntil = n.now.Add(n.cfg.LeasePeriod)
	}
}

// onMaintenance prevents a preferred master from asking for leadership during maintenance. If the
// node was made to step down temporarily and is ready to lead, it asks as soon as the maintenance
// ends. It does not have to prove its stability first, because it did not lose leadership through a
// fault.
func (n *Node) onMaintenance(running bool) {
	n.election.inMaintenance = running
	r := &n.election.readiness
	if running || r.declinedUntil == 0 || r.declinedUntil == Never {
		return
	}
	r.declinedUntil = 0
	if r.readySince != Never {
		r.readySince = min(r.readySince, n.now.Add(-n.cfg.stableFor()))
	}
}

// handOverToPreferred handles a preferred master's request for leadership. The current master
// transfers leadership only if its own configuration lists the requester as preferred and does not
// list the master itself. Otherwise two nodes could pass leadership back and forth indefinitely.
func (n *Node) handOverToPreferred(from Seat) {
	if n.cfg.Preferred.Has(n.cfg.Self) || !n.cfg.Preferred.Has(from) {
		return
	}
	if n.now >= n.proposer.handOver.notBefore && n.cannotHandOver(from) == done {
		n.beginHandOver(from, 0)
		n.proposer.handOver.forPreferred = true
	}
}

// delayForPreferred returns the extra time that this node waits before campaigning, so that a
// preferred master can campaign first. The previous master is not waited for, because it has
// presumably failed.
func (n *Node) delayForPreferred() time.Duration {
	if n.cfg.Preferred.Has(n.cfg.Self) {
		return 0
	}
	others := n.cfg.Preferred & n.electable()
	if n.proposer.master != NoSeat {
		others &^= SeatSet(0).With(n.proposer.master)
	}
	if others == 0 {
		return 0
	}
	return n.cfg.LeasePeriod / 4
}
