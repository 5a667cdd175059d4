package core

import "time"

// When a master leaves its ballot (tla/TLogLive.tla): because more is
// chosen than it knows, because a quorum may have promised more, because it
// gets nothing done, or because it is told to.

// ballotBump is a master's wait before it raises its ballot over a promise it heard of.
type ballotBump struct {
	higherPromise Ballot  // the highest promise heard of; zero: none
	dueAt         Instant // nothing of over's owner heard until then: raise
}

// onHigherCommit: somebody holds a longer chosen prefix. The master leaves its
// ballot at once and for good, catches up, and only then stands again. It stays if
// that peer sends nothing and what it claims was proposed again in this ballot, where it
// can be chosen.
func (n *Node) onHigherCommit(from Seat, commit Instance) {
	n.heardCommit(from, commit)
	if n.withholdsEntries(from) && commit < n.proposer.barrier && n.canChoose() {
		return
	}
	n.leaveForHigherBallot()
	n.heardCommit(from, commit) // no master any more, it asks
	n.campaignWhenCaughtUp()
}

// canChoose reports whether there may still be votes enough for the oldest proposal: a peer
// that holds its instance as chosen has none for it. A majority promised without such peers, but
// a datacentre may have nobody else.
func (n *Node) canChoose() bool {
	votes := n.identity.voters
	for seat := range n.learner.peers {
		if n.learner.peers[seat].commit > n.learner.commit {
			votes &^= SeatSet(0).With(Seat(seat))
		}
	}
	return n.quorum().Met(votes)
}

// leaveForHigherBallot leaves the ballot but lets its clients wait for a higher one.
func (n *Node) leaveForHigherBallot() {
	n.leaveBallot()
	n.proposer.carriedUntil = n.now.Add(n.cfg.LeasePeriod)
}

// onHigherPromise: an acceptor promised over this master's ballot. Raising at
// once would let two live masters overtake each other for ever; so wait one
// time-out in which that ballot's owner proposes nothing.
func (n *Node) onHigherPromise(promised Ballot) {
	if !n.proposer.ballot.Less(promised) {
		return
	}
	if n.proposer.bump.higherPromise.Less(promised) {
		n.proposer.bump = ballotBump{higherPromise: promised, dueAt: n.now.Add(n.cfg.LeasePeriod * 2 / 5)}
	}
}

// heardProposer notes that the owner of ballot b is alive and proposing in it.
func (n *Node) heardProposer(b Ballot) {
	if n.proposer.role == RoleMaster && !n.proposer.bump.higherPromise.IsZero() && !b.Less(n.proposer.bump.higherPromise) {
		n.proposer.bump.dueAt = n.now.Add(n.cfg.LeasePeriod * 2 / 5)
	}
}

// bumpBallot stands above the promise that is in the way; the grantees of this
// master let it.
func (n *Node) bumpBallot() {
	n.election.highestRound = max(n.election.highestRound, n.proposer.bump.higherPromise.Round)
	n.leaveForHigherBallot()
	n.campaignAfter(n.now, n.jitter())
	if n.mayCampaign() {
		n.startPreVote()
	}
}

// stepDownAndBackOff ends mastership because it leads nowhere. For two lease periods this
// node neither asks nor stands, or its old grants would elect it again for ever
// while a healthy peer waits.
func (n *Node) stepDownAndBackOff() {
	if n.proposer.role == RoleMaster && n.learner.commit < n.proposer.barrier {
		n.election.failedElections++ // what it had to propose again may need longer than it had
	}
	n.stepDown()
	if n.lease.grant.Member == n.identity.member {
		n.lease.grantEnd = 0 // its lease is revoked, the grant to itself is void
		n.trace(Event{Action: ActDrop, Ballot: n.lease.grant})
	}
	n.election.abstainUntil = n.now.Add(2 * n.cfg.LeasePeriod)
	n.campaignAfter(n.now, n.jitter())
}

func (n *Node) onDropMaster() {
	if n.proposer.role == RoleMaster {
		n.election.readiness.declined = true
		n.stepDownAndBackOff()
	}
}

// tickMaster does what is due, and looks whether this master still gets
// anything done: a lease, and its oldest proposal chosen in time.
func (n *Node) tickMaster() {
	switch {
	case n.now >= n.lease.stepDownAt, n.stalled():
		n.stepDownAndBackOff()
		return
	case !n.proposer.bump.higherPromise.IsZero() && n.now >= n.proposer.bump.dueAt:
		n.bumpBallot()
		return
	}
	if n.learner.commit >= n.proposer.barrier {
		n.proposer.carried = n.proposer.carried[:0] // their instances are chosen: apply answers
		n.lease.stepDownAt = min(n.lease.stepDownAt, n.now.Add(n.cfg.LeasePeriod))
	}
	n.fillToBoundary()
	if n.tickHandOver() {
		return
	}
	n.tickDoubt()
	if n.now >= n.lease.heartbeatAt {
		n.heartbeat()
		n.raiseVersion()
		n.waiveLostDisks()
		n.callJoining()
		n.proposer.admissions.due = true
	}
	n.tickAdmissions()
	if n.now >= n.proposer.noticeAt {
		n.sendCommitNotice()
	}
}

func (n *Node) stalled() bool {
	return len(n.proposer.inFlight) > 0 && n.now >= n.proposer.inFlight[0].proposedAt.Add(n.stallTimeout())
}

// stallTimeout is how long a master waits for its first lease, and for its oldest proposal:
// one period, and longer after those who were elected and got nothing chosen.
func (n *Node) stallTimeout() time.Duration {
	return n.cfg.LeasePeriod << min(n.election.failedElections, maxTimeoutDoublings)
}

func (n *Node) masterWake() Instant {
	wake := min(n.lease.heartbeatAt, n.proposer.noticeAt, n.lease.stepDownAt)
	if len(n.proposer.inFlight) > 0 {
		wake = min(wake, n.proposer.inFlight[0].proposedAt.Add(n.stallTimeout()))
	}
	if !n.proposer.bump.higherPromise.IsZero() {
		wake = min(wake, n.proposer.bump.dueAt)
	}
	if n.proposer.handOver.active {
		wake = min(wake, n.proposer.handOver.deadline, n.proposer.handOver.heartbeatAt)
	}
	return wake
}
