package core

import "time"

// Which nodes may lead, and which should. Witnesses and learners never campaign. Config.Masters
// leaves all other nodes out. Preferred nodes take mastership back when they are ready, and go first
// when there is no master.

// allowsMaster reports whether the configuration lets a seat lead.
func (c *Config) allowsMaster(s Seat) bool {
	return c.Masters == 0 || c.Masters.Has(s)
}

// stableFor is how long a preferred node must have been ready before it asks for
// mastership.
func (c *Config) stableFor() time.Duration {
	if c.StableFor > 0 {
		return c.StableFor
	}
	return 2 * c.LeasePeriod
}

// electable are those of the voters that may ever lead.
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

// onlyElectable reports whether no other node may ever lead, so that this one need not abstain.
func (n *Node) onlyElectable() bool { return n.electable() == SeatSet(0).With(n.cfg.Self) }

// readyToLead reports whether this node could lead, time and grants apart.
func (n *Node) readyToLead() bool { return !n.learner.installing && n.eligibleToLead() }

// eligibleToLead is readyToLead without regard to a snapshot that is being installed.
func (n *Node) eligibleToLead() bool {
	return n.electable().Has(n.cfg.Self) && n.identity.member != 0 && n.identity.allAdopted() && n.votes() &&
		!n.cfg.CatchUpOnly && n.learner.commit+1 >= n.members.Epoch && !n.learner.rebuilding && n.Verdict() != VerdictDiverged
}

// readiness is what a follower knows about its own readiness to lead.
type readiness struct {
	readySince Time // since when it has been ready without a break; Never: it isn't ready
	// declinedUntil is until when this node doesn't ask for mastership, even if preferred, because an
	// operator took that from it. Never: until it has led again or is restarted; 0: nobody took it.
	declinedUntil Time
	// failedBallots counts the ballots of a preferred node since it last got something chosen. One
	// whose large messages don't pass would else take mastership again and again, each time
	// from a master that does its work.
	failedBallots int
}

// maxPreferredBackoff is how often failedBallots doubles the wait of a preferred node.
const maxPreferredBackoff = 6

// updateReadiness reports, at a heartbeat, whether this node could take over: it may lead, and holds
// and has applied what is chosen, to within a window. afterSilence says that it heard no master for
// a while, which counts as a break.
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

// wantsToLead reports whether this node asks for mastership in its heartbeat answers.
func (n *Node) wantsToLead() bool {
	r := &n.election.readiness
	if !n.cfg.Preferred.Has(n.cfg.Self) || n.now < r.declinedUntil || n.election.inMaintenance || r.readySince == Never {
		return false
	}
	return n.now >= r.readySince.Add(n.cfg.stableFor()<<min(r.failedBallots, maxPreferredBackoff))
}

// decline keeps this node from asking for the mastership that it has just given up: for a lease
// period if that was temporary, which gives a script the time to begin its maintenance.
func (n *Node) decline(temporary bool) {
	n.election.readiness.declinedUntil = Never
	if temporary {
		n.election.readiness.declinedUntil = n.now.Add(n.cfg.LeasePeriod)
	}
}

// onMaintenance keeps a preferred node from asking for mastership during maintenance. One that was
// dropped asks at once afterwards: it didn't leave for a fault, so it needn't prove stable.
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

// handOverToPreferred is the master's answer to a preferred node that wants to lead. A preferred
// master stays, and the master's own configuration must prefer the other node. Otherwise two nodes
// could hand mastership back and forth.
func (n *Node) handOverToPreferred(from Seat) {
	if n.cfg.Preferred.Has(n.cfg.Self) || !n.cfg.Preferred.Has(from) {
		return
	}
	if n.now >= n.proposer.handOver.notBefore && n.cannotHandOver(from) == done {
		n.beginHandOver(from, 0)
		n.proposer.handOver.forPreferred = true
	}
}

// delayForPreferred is how much longer a node waits before it campaigns so that a preferred
// one may go first; none is owed to the master whose lease just ran out.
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
