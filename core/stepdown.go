package core

import "time"

// This file implements the main conditions under which a master leaves its ballot
// (tla/TLogLive.tla): a peer has a higher commit index, a voter has promised a higher ballot, the
// master makes no progress, its followers cannot catch up, or an operator asks it to step down.
// Further conditions are in handover.go, boundary.go, digests.go, snapshot.go and rollback.go.

// ballotBump holds the state of a master that has learned of a higher promise and is waiting before
// it campaigns in a higher ballot.
type ballotBump struct {
	higherPromise Ballot // highest promise reported by a voter, or zero if there is none
	// dueAt is when to campaign. It is postponed while the owner of the higher ballot is active.
	dueAt Time
}

// onHigherCommit handles a peer that reports a higher commit index than the master's. The master
// permanently leaves its ballot, catches up as a follower, and only then campaigns again.
//
// If the peer fails to deliver the entries, the master stays if it recovered those instances during its
// election and can still get them chosen in this ballot. If it cannot get them chosen, it backs off. Without
// the back-off, it would win and abandon one ballot after another, and its leases would keep that peer from
// being elected.
func (n *Node) onHigherCommit(from Seat, commit Instance) {
	n.notePeerCommit(from, commit)
	if n.withholdsEntries(from) && commit < n.proposer.barrier {
		if !n.canChoose() {
			n.stepDownAndBackOff()
			n.notePeerCommit(from, commit) // starts a Fetch now that this node is no longer master
		}
		return
	}
	n.leaveForHigherBallot()
	n.notePeerCommit(from, commit) // starts a Fetch now that this node is no longer master
	n.campaignWhenCaughtUp()
}

// canChoose reports whether the oldest proposal can still reach a quorum, given that peers that
// have already committed the instance do not vote for it. A simple majority is always possible,
// because the voters that elected this master had not committed it. A quorum that must include
// every datacentre may not be, if such a peer is the only voter in its datacentre.
func (n *Node) canChoose() bool {
	votes := n.identity.voters
	for seat := range n.learner.peers {
		if n.learner.peers[seat].commit > n.learner.commit {
			votes &^= SeatSet(0).With(Seat(seat))
		}
	}
	return n.quorum().Met(votes)
}

// leaveForHigherBallot leaves the current ballot but keeps its client requests pending for one
// lease period, so that they can complete if this node is re-elected.
func (n *Node) leaveForHigherBallot() {
	assert(n.proposer.role == RoleMaster, "only a master carries requests into a higher ballot")
	n.leaveBallot()
	n.proposer.carriedUntil = n.now.Add(n.cfg.LeasePeriod)
}

// onHigherPromise handles a voter that has promised a ballot above the master's. The master
// campaigns in a higher ballot only after the owner of that promise has been silent for two fifths
// of a lease period. If it reacted immediately, two live proposers could preempt each other
// forever.
func (n *Node) onHigherPromise(promised Ballot) {
	if !n.proposer.ballot.Less(promised) {
		return
	}
	if n.proposer.bump.higherPromise.Less(promised) {
		n.proposer.bump = ballotBump{higherPromise: promised, dueAt: n.now.Add(n.cfg.LeasePeriod * 2 / 5)}
	}
}

// noteProposer postpones the master's planned campaign in a higher ballot, because a rival proposer
// is active in ballot b. It does nothing if b is below the promise that prompted the campaign.
func (n *Node) noteProposer(b Ballot) {
	if n.proposer.role == RoleMaster && !n.proposer.bump.higherPromise.IsZero() && !b.Less(n.proposer.bump.higherPromise) {
		n.proposer.bump.dueAt = n.now.Add(n.cfg.LeasePeriod * 2 / 5)
	}
}

// bumpBallot leaves the current ballot and campaigns in a ballot above the highest known promise.
// Unexpired lease grants do not block this campaign, because they were made to this node.
func (n *Node) bumpBallot() {
	assert(n.proposer.ballot.Less(n.proposer.bump.higherPromise),
		"a master changes its ballot only for a higher promise")
	n.election.highestRound = max(n.election.highestRound, n.proposer.bump.higherPromise.Round)
	n.leaveForHigherBallot()
	n.campaignAfter(n.now, n.jitter())
	if n.mayCampaign() {
		n.startPreVote()
	}
}

// stepDownAndBackOff steps down and prevents this node from campaigning for two lease periods,
// unless no other node is allowed to become master. Without the back-off, the unexpired grants to
// this node would lock out healthy peers, and a master that makes no progress could be re-elected
// forever.
func (n *Node) stepDownAndBackOff() {
	if n.proposer.role == RoleMaster && n.learner.commit < n.proposer.barrier {
		// The recovered values were not chosen in time, so allow a longer timeout in the next
		// ballot.
		n.election.failedElections++
	}
	n.stepDown()
	if n.lease.grant.Member == n.identity.member {
		n.lease.grantEnd = 0 // the master's lease is revoked, so drop its grant to itself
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

// tickMaster runs the master's timers. The master steps down if it cannot renew its lease or its
// oldest proposal is not chosen in time.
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
		// The client requests that were pending from the previous ballot are now decided. The host
		// responds to them when it applies their instances.
		n.proposer.carried = n.proposer.carried[:0]
		n.lease.stepDownAt = min(n.lease.stepDownAt, n.now.Add(n.cfg.LeasePeriod))
		if n.now >= n.election.startedAt.Add(provenAfter*n.cfg.LeasePeriod) {
			n.election.readiness.failedBallots = 0
		}
	}
	n.fillToBoundary()
	if n.tickHandOver() {
		return
	}
	n.seekBarrier(n.cfg.Self, n.proposer.ballot, n.learner.commit)
	n.tickUnverified()
	if n.now >= n.lease.heartbeatAt {
		n.heartbeat()
		n.raiseVersion()
		n.waiveLostDisks()
		n.contactJoining()
		n.contactFormerMembers()
		n.promoteListed()
		n.proposer.promotions.due = true
	}
	n.tickPromotions()
	if n.now >= n.proposer.commitNoticeAt {
		n.sendCommitNotice()
	}
}

// bumpWake returns the time at which the master campaigns in a higher ballot, or Never if no voter
// has reported a higher promise.
func (n *Node) bumpWake() Time {
	if n.proposer.bump.higherPromise.IsZero() {
		return Never
	}
	return n.proposer.bump.dueAt
}

// stallWake returns the time at which the oldest in-flight proposal times out, or Never if nothing
// is in flight.
func (n *Node) stallWake() Time {
	if len(n.proposer.inFlight) == 0 {
		return Never
	}
	timeout := n.stallTimeout()
	// A single value may be several times larger than the usual limit on the data in flight. If the
	// master gave up while it is still in transit, the election would have to send it again.
	timeout *= time.Duration(1 + len(n.acceptor.accepted[0].value)/MaxFlightBytes)
	return n.proposer.inFlight[0].proposedAt.Add(timeout)
}

// stallTimeout returns how long a master waits for its first lease and for its oldest proposal to
// be chosen. The timeout is Config.DiskTimeout, and doubles after each failed election up to a
// limit.
func (n *Node) stallTimeout() time.Duration {
	return n.cfg.diskTimeout() << min(n.election.failedElections, maxTimeoutDoublings)
}

func (n *Node) masterWake() Time {
	wake := min(n.lease.heartbeatAt, n.proposer.commitNoticeAt, n.lease.stepDownAt, n.stallWake(), n.bumpWake(),
		n.unverifiedWake())
	if n.proposer.handOver.active {
		wake = min(wake, n.proposer.handOver.deadline, n.proposer.handOver.heartbeatAt)
	}
	return wake
}

// A master may be the only node that can supply chosen entries to the followers, and yet be unable
// to do so, for example because its store file is corrupt or the network drops its large messages.
// It would keep serving while the followers never advance their commit index, even though their
// logs together contain every update.
//
// To prevent this, a follower that has been stuck for some time reports that in its heartbeat
// responses. The master steps down once the stuck followers could elect one of themselves. The new
// master then recovers the chosen values from their promises.

// lag records the commit index at which this node is stuck behind the master, and since when.
type lag struct {
	commit Instance
	since  Time
}

// Timing of the master's step-down for lagging followers, in disk timeouts. A follower reports that
// it lags after being stuck for lagsAfter. A master that has stepped down for this reason waits
// between minLagBackoff and maxLagBackoff before doing so again. The wait doubles each time until
// another master commits an entry, because a node that alone has the entries keeps being
// re-elected.
const (
	lagsAfter     = 2
	minLagBackoff = 4
	maxLagBackoff = 1024
)

// lags updates the lag tracking for a heartbeat with the given commit index. It reports whether
// this node has been stuck for long enough and could help to elect another master. afterSilence
// indicates that the previous lease grant had expired, which restarts the measurement.
func (n *Node) lags(commit Instance, afterSilence bool) bool {
	l := &n.learner.lag
	stuck := commit > n.learner.commit && l.commit == n.learner.commit
	if afterSilence || l.since == 0 || !stuck {
		*l = lag{n.learner.commit, n.now}
	}
	return n.Lags() && (n.eligibleToLead() || n.Witness(n.cfg.Self))
}

// Lags reports whether this node has been unable to advance its commit index for two disk timeouts
// although a peer has reported a higher one.
func (n *Node) Lags() bool {
	l := &n.learner.lag
	return l.since != 0 && n.now >= l.since.Add(lagsAfter*n.cfg.diskTimeout()) && n.CatchingUp()
}

// lagBackoff rate-limits how often a master steps down because of lagging followers.
type lagBackoff struct {
	until Time
	wait  time.Duration
}

// stepDownForLagging steps down if the lagging followers form a majority that could elect another
// master. It reports whether the node stepped down.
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
	backoff.wait = min(max(2*backoff.wait, minLagBackoff*n.cfg.diskTimeout()), maxLagBackoff*n.cfg.diskTimeout())
	backoff.until = n.now.Add(backoff.wait)
	n.stepDownAndBackOff()
	return true
}
