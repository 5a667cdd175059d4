package core

import (
	"slices"
	"time"
)

// When a master leaves its ballot (tla/TLogLive.tla): because more is chosen than it knows, because
// a voter has promised a higher ballot, because it gets nothing done, because its followers lag, or
// because it is told to.

// ballotBump is a master's wait before it raises its ballot over a promise it heard of.
type ballotBump struct {
	higherPromise Ballot // the highest promise heard of; zero: none
	dueAt         Time   // when the ballot is bumped, unless the owner of higherPromise is heard before
}

// onHigherCommit handles a peer's commit index above this master's. The master leaves its ballot at
// once and for good, catches up, and only then campaigns again. It stays if the peer withholds the
// entries, and they were proposed again in this ballot and can be chosen in it.
func (n *Node) onHigherCommit(from Seat, commit Instance) {
	n.heardCommit(from, commit)
	if n.withholdsEntries(from) && commit < n.proposer.barrier && n.canChoose() {
		return
	}
	n.leaveForHigherBallot()
	n.heardCommit(from, commit) // now that it is no master, this fetches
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

// onHigherPromise handles an acceptor's promise above this master's ballot. Bumping the ballot at
// once would let two live masters overtake each other for ever; so the master waits for one timeout
// in which the owner of that promise proposes nothing.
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

// bumpBallot campaigns above the promise that is in the way. The grants of the voters don't hinder
// that, since they are to this node.
func (n *Node) bumpBallot() {
	n.election.highestRound = max(n.election.highestRound, n.proposer.bump.higherPromise.Round)
	n.leaveForHigherBallot()
	n.campaignAfter(n.now, n.jitter())
	if n.mayCampaign() {
		n.startPreVote()
	}
}

// stepDownAndBackOff ends a mastership that makes no progress. For two lease periods this node
// doesn't campaign, or its old grants would elect it again for ever while a healthy peer waits.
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
		n.decline(true)
		n.stepDownAndBackOff()
	}
}

// tickMaster does what is due, and looks whether this master still gets
// anything done: a lease, and its oldest proposal chosen in time.
func (n *Node) tickMaster() {
	switch {
	case n.now >= n.lease.stepDownAt, n.now >= n.stallWake():
		n.stepDownAndBackOff()
		return
	case n.now >= n.bumpWake():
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
		n.contactJoining()
		n.admitListed()
		n.proposer.admissions.due = true
	}
	n.tickAdmissions()
	if n.now >= n.proposer.commitNoticeAt {
		n.sendCommitNotice()
	}
}

// bumpWake is when the master bumps its ballot; Never if no promise is in its way.
func (n *Node) bumpWake() Time {
	if n.proposer.bump.higherPromise.IsZero() {
		return Never
	}
	return n.proposer.bump.dueAt
}

// stallWake is when the oldest proposal has waited too long; Never if none is in flight.
func (n *Node) stallWake() Time {
	if len(n.proposer.inFlight) == 0 {
		return Never
	}
	return n.proposer.inFlight[0].proposedAt.Add(n.stallTimeout())
}

// stallTimeout is how long a master waits for its first lease, and for its oldest proposal: one
// period, and longer after elections that got nothing chosen.
func (n *Node) stallTimeout() time.Duration {
	return n.cfg.LeasePeriod << min(n.election.failedElections, maxTimeoutDoublings)
}

func (n *Node) masterWake() Time {
	wake := min(n.lease.heartbeatAt, n.proposer.commitNoticeAt, n.lease.stepDownAt, n.stallWake(), n.bumpWake())
	if n.proposer.handOver.active {
		wake = min(wake, n.proposer.handOver.deadline, n.proposer.handOver.heartbeatAt)
	}
	return wake
}

// A master may be the only node that could send the others what is chosen, and fail to: a page of
// its store is damaged, or its large messages are lost. It would go on serving while the others,
// whose logs hold every update, never learn anything more. So a follower that lags for long says so,
// and the master steps down once such followers could elect one of themselves. The new master learns
// from their promises what is chosen.

// lag says since when this node's commit index has been stuck below the master's.
type lag struct {
	commit Instance
	since  Time
}

// These are in lease periods: how long a follower lags before it says so, and how soon a master
// steps down for that again. If only this master has the entries, the others elect it again; so it
// waits twice as long each time, until another master gets something chosen.
const (
	lagsAfter     = 2
	minLagBackoff = 4
	maxLagBackoff = 1024
)

// lags reports, at a heartbeat with that commit index, whether this node has lagged for long and
// could help to elect another master. afterSilence says that it heard no master for a while; that
// time doesn't count.
func (n *Node) lags(commit Instance, afterSilence bool) bool {
	l := &n.learner.lag
	if afterSilence || l.since == 0 || commit <= n.learner.commit || l.commit != n.learner.commit {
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

// lagBackoff keeps a master that stepped down for lagging followers from doing so again at once.
type lagBackoff struct {
	until Time
	wait  time.Duration
}

// LagBackoff returns for how long this master stays although the others learn nothing from it.
func (n *Node) LagBackoff() time.Duration {
	if n.proposer.role != RoleMaster {
		return 0
	}
	return max(0, n.election.lagBackoff.until.Sub(n.now))
}

// stepDownForLagging steps down if the lagging followers can elect another master, and reports
// whether it did.
func (n *Node) stepDownForLagging() bool {
	lagging := SeatSet(0)
	for _, seat := range n.identity.otherVoters {
		if p := &n.proposer.progress[seat]; p.lags && p.grantedAt.Add(n.cfg.LeasePeriod/2) >= n.now {
			lagging = lagging.With(seat)
		}
	}
	if n.now < n.election.lagBackoff.until || lagging&n.electable() == 0 || !n.electionQuorum().Met(lagging) {
		return false
	}
	backoff := &n.election.lagBackoff
	backoff.wait = min(max(2*backoff.wait, minLagBackoff*n.cfg.LeasePeriod), maxLagBackoff*n.cfg.LeasePeriod)
	backoff.until = n.now.Add(backoff.wait)
	n.stepDownAndBackOff()
	return true
}
