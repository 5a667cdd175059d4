package core

import (
	"slices"
	"time"
)

// lease holds both sides of the master lease (spec: TLogProof): the grant that this node has made as
// an acceptor, and the lease that it holds as master. All times come from the local monotonic
// clock. Timestamps from different nodes are never compared.
type lease struct {
	// The following fields hold the acceptor's state.
	grant         Ballot        // ballot of the most recent grant
	grantEnd      Time          // expiry time of the grant
	longestPeriod time.Duration // period of the most recent ballot's grants, persisted in the hard state
	// quarantineEnd is the end of the restart quarantine, during which a lease granted before the
	// restart may still be valid.
	quarantineEnd Time
	// quarantineBallot is the ballot that was promised before the restart. Until quarantineEnd,
	// this node promises ballots only to its owner.
	quarantineBallot Ballot
	// released is the highest ballot that its master gave up in a leadership transfer. No further
	// lease is granted for it.
	released Ballot
	// masterPeriod is the lease period of the most recent heartbeat, or 0 if none has arrived.
	masterPeriod time.Duration
	// seenMaster is the master that most recently contacted this node while the node was unable to
	// vote. It is valid until seenMasterUntil.
	seenMaster      Seat
	seenMasterUntil Time

	// The following fields hold the master's state.
	end         Time   // expiry time of the lease, after which reads must stop
	round       uint64 // sequence number of the latest heartbeat round
	rounds      [leaseRounds]leaseRound
	heartbeatAt Time // when the next heartbeat is due
	stepDownAt  Time // when to step down unless the lease is renewed
}

// leaseRounds is the number of recent heartbeat rounds for which the master tracks responses.
// Responses to older rounds are ignored.
const leaseRounds = 8

type leaseRound struct {
	round  uint64
	sentAt Time
	grants SeatSet
}

// margin returns the time that an acceptor adds to the requested lease period to allow for clock
// drift.
//
// The master's clock may run slow while the acceptor's clock runs fast, so the margin is twice the
// drift bound. With a smaller margin, a grant could expire while the master still serves reads, as
// model checking confirms.
func margin(period time.Duration) time.Duration {
	return 2 * Drift(period)
}

// startQuarantine starts the restart quarantine, during which this node promises ballots only to
// the owner of its durable promise. A node that has never granted a lease needs no quarantine.
//
// Lease grants are not persisted, so a grant made before the restart may still be in effect.
// Without the quarantine, this node could help to elect a new master while the old one still serves
// reads. Any such grant was made in a ballot no higher than the durable promise, and for no longer
// than the period recorded on disk. The quarantine ends early when this node grants a new lease.
func (l *lease) startQuarantine(now Time, r Restored) {
	l.longestPeriod = r.LongestLease
	l.heartbeatAt = Never
	l.stepDownAt = Never
	if l.longestPeriod > 0 {
		l.quarantineEnd = now.Add(l.longestPeriod + margin(l.longestPeriod))
		l.quarantineBallot = r.Promised
	}
}

func (l *lease) quarantined(now Time, m MemberID) bool {
	return now < l.quarantineEnd && m != l.quarantineBallot.Member
}

// endQuarantine stops honouring leases from before the restart if their holder has given up ballot
// b. This requires that the ballot promised before the restart has the same owner as b and is no
// higher. The owner has then permanently left both ballots, so those leases are void.
func (l *lease) endQuarantine(b Ballot) {
	if b.Member == l.quarantineBallot.Member && !b.Less(l.quarantineBallot) {
		l.quarantineEnd = 0
	}
}

func (l *lease) grantedToOther(now Time, m MemberID) bool {
	return now < l.grantEnd && m != l.grant.Member
}

// freeAt returns the earliest time at which this node may promise a ballot to member m without
// violating a lease, including any lease granted before a restart.
func (l *lease) freeAt(m MemberID) Time {
	var at Time
	if m != l.quarantineBallot.Member {
		at = l.quarantineEnd
	}
	if m != l.grant.Member {
		at = max(at, l.grantEnd)
	}
	return at
}

// begin resets the lease state of a newly elected master. The master steps down unless it acquires
// a lease within timeout.
func (l *lease) begin(now Time, timeout time.Duration) {
	l.end = 0
	l.rounds = [leaseRounds]leaseRound{}
	l.heartbeatAt = now
	l.stepDownAt = now.Add(timeout)
}

// revoke ends this node's lease as master and stops its heartbeats. It does not cancel the grant
// that the node made to itself as an acceptor.
func (l *lease) revoke() {
	l.end = 0
	l.rounds = [leaseRounds]leaseRound{}
	l.heartbeatAt = Never
	l.stepDownAt = Never
}

// heartbeat starts a new round of lease requests (spec: LeaseRequest).
//
// The master measures its lease from the time the request is sent, whereas acceptors measure their
// grants from its arrival. If the master measured from the responses, a network delay could make
// the lease outlast the grants, and two masters could serve reads at once.
func (n *Node) heartbeat() {
	assert(n.proposer.role == RoleMaster, "only a master requests a lease")
	n.lease.round++
	n.lease.rounds[n.lease.round%leaseRounds] = leaseRound{round: n.lease.round, sentAt: n.now}
	n.lease.heartbeatAt = n.now.Add(n.cfg.LeasePeriod / 5)
	n.grantTo(n.proposer.ballot, n.cfg.LeasePeriod)
	n.trace(Event{Action: ActLeaseReq, Ballot: n.proposer.ballot, Round: n.lease.round, Period: n.cfg.LeasePeriod})
	others := len(n.effects.Send)
	n.broadcast(&Heartbeat{B: n.proposer.ballot, Round: n.lease.round, Period: n.cfg.LeasePeriod,
		First: n.proposer.first, Commit: n.learner.commit, Last: n.learner.commit + Instance(len(n.proposer.inFlight)),
		Digests: n.digestReports(), Dispute: n.disputeParties()})
	n.broadcast(&Renew{B: n.proposer.ballot, Round: n.lease.round, Period: n.cfg.LeasePeriod, Commit: n.learner.commit})
	// Move the heartbeats to the front of the send queue. Otherwise they could wait behind a new
	// master's re-proposed values, which can take most of a lease period to transmit.
	if others > 0 {
		n.effects.Send = append(slices.Clone(n.effects.Send[others:]), n.effects.Send[:others]...)
	}
	n.proposer.commitNoticeAt = Never
	n.extendLease()
}

// grantTo grants a lease to the owner of ballot b for the given period plus the drift margin,
// starting now. The caller must not send the grant until grantIsDurable reports true, because the
// node could otherwise restart and fail to honour it.
//
// The first grant in a ballot replaces the previous grant, the restart quarantine and the stored
// period, even if they are longer. The lease request proves that b was elected, and no ballot is
// elected while the master of a lower ballot can still serve reads. A grant that this node made in b
// before a restart is covered too, because a master uses one period for its whole ballot.
//
// b must be the promised ballot. The period must not be lowered because of a delayed request in a lower
// ballot, nor to this node's configured period. A restart could otherwise end the quarantine while the master
// still serves reads (TLogProof rules grant-ignores-promise and period-lowered-early).
func (n *Node) grantTo(b Ballot, period time.Duration) {
	assert(b == n.acceptor.promised, "a lease is granted only in the promised ballot")
	assert(period <= MaxLease, "no grant exceeds the longest lease period")
	assert(!n.Starting(), "a starting voter grants no lease")
	longest := period
	end := n.now.Add(period + margin(period))
	if b == n.lease.grant { // within a ballot, no request can shorten an earlier grant
		longest = max(longest, n.lease.longestPeriod)
		end = max(end, n.lease.grantEnd)
	}
	if longest != n.lease.longestPeriod {
		n.lease.longestPeriod = longest
		n.saveHardState()
	}
	n.lease.quarantineEnd = 0
	n.lease.grant = b
	n.lease.grantEnd = end
}

// grantIsDurable reports whether the hard state on disk is recent enough that, after a restart,
// this node would still honour a lease granted in ballot b for the given period. A pending write
// cannot invalidate the result, because grantTo never stores less than the period of ballot b until
// a higher ballot has been elected.
func (n *Node) grantIsDurable(b Ballot, period time.Duration) bool {
	return n.log.durable.promised == b && n.log.durable.longestPeriod >= period
}

// grantsPromisedBallot reports whether this node has an unexpired grant in the ballot that it has promised.
func (n *Node) grantsPromisedBallot() bool {
	return n.lease.grant == n.acceptor.promised && n.now < n.lease.grantEnd
}

// onHeartbeat handles a lease request on an acceptor (spec: LeaseGrant). The response waits for an
// fsync only if the promised ballot or the lease period is not yet durable.
func (n *Node) onHeartbeat(from Seat, m *Heartbeat) {
	if m.Period < MinLease || m.Period > min(MaxLease, MaxPeriods*n.cfg.diskTimeout()) {
		n.countRefusal("lease period out of range")
		return
	}
	if !n.lease.released.Less(m.B) {
		n.countRefusal("heartbeat of a released ballot")
		return
	}
	if !n.followBallot(from, m.B, m.Commit) {
		return
	}
	afterSilence := n.now >= n.lease.grantEnd
	n.lease.masterPeriod = m.Period
	n.grantTo(m.B, m.Period)
	n.trace(Event{Action: ActGrant, Ballot: m.B, Round: m.Round, From: from, Period: m.Period})
	n.campaignAfter(n.lease.grantEnd, n.jitter())
	n.learnCommit(from, m.B, m.Commit)
	ready := n.updateReadiness(m.Commit, afterSilence)
	n.joinDispute(from, m.Dispute)
	n.onMasterDigests(from, m.Digests)
	reply := &HeartbeatReply{B: m.B, Round: m.Round, Granted: true, Promised: n.acceptor.promised,
		Digests: n.newestDigests(), Dispute: n.disputeParties(),
		Last: n.acceptor.contiguous(m.B, max(m.First, n.learner.commit+1)), Commit: n.learner.commit,
		Ready: ready, WantsToLead: ready && n.wantsToLead(), Lags: n.lags(m.Commit, afterSilence),
		UnverifiedCopy: n.UnverifiedCopy()}
	if n.grantIsDurable(m.B, m.Period) {
		n.send(from, reply)
		return
	}
	n.sendAfterSync(from, reply)
}

// onRenew extends a grant that a Heartbeat of the same ballot has made, if the grant is durable and
// has not expired (spec: LeaseGrant). All other cases are left to the Heartbeat that accompanies
// the Renew.
func (n *Node) onRenew(from Seat, m *Renew) {
	granted := m.B == n.acceptor.promised && n.grantsPromisedBallot() && n.lease.released.Less(m.B)
	recorded := m.Period == n.lease.masterPeriod && n.grantIsDurable(m.B, m.Period)
	if !granted || !recorded || !n.votes() {
		return
	}
	n.grantTo(m.B, m.Period)
	n.trace(Event{Action: ActGrant, Ballot: m.B, Round: m.Round, From: from, Period: m.Period})
	n.campaignAfter(n.lease.grantEnd, n.jitter())
	// Do not fetch the entries up to this commit index, because they are probably in transit.
	n.learner.peers[from].commit = max(n.learner.peers[from].commit, m.Commit)
	n.send(from, &Renewed{B: m.B, Round: m.Round})
}

// countGrant counts a voter's grant for the given heartbeat round, unless the round is too old.
func (n *Node) countGrant(from Seat, round uint64) {
	r := &n.lease.rounds[round%leaseRounds]
	if r.round != round || round == 0 {
		return
	}
	r.grants = r.grants.With(from)
	n.proposer.progress[from].grantedAt = max(n.proposer.progress[from].grantedAt, r.sentAt)
	n.extendLease()
}

// onHeartbeatReply counts a lease grant, updates the peer's progress, and retransmits the entries
// that the peer lacks.
func (n *Node) onHeartbeatReply(from Seat, m *HeartbeatReply) {
	r := &n.lease.rounds[m.Round%leaseRounds]
	if r.round != m.Round || m.Round == 0 {
		return
	}
	if m.Granted {
		n.countGrant(from, m.Round)
	}
	n.joinDispute(from, m.Dispute)
	n.onFollowerDigests(from, m.Digests, m.UnverifiedCopy)
	if n.proposer.role != RoleMaster { // stepped down because the digests showed divergence
		return
	}
	if m.Commit > n.learner.commit {
		n.onHigherCommit(from, m.Commit)
		return
	}
	n.recordMatch(from, max(m.Last, m.Commit))
	n.proposer.progress[from].ready = m.Ready
	n.proposer.progress[from].lags = m.Lags
	if m.Lags && n.stepDownForLagging() {
		return
	}
	if m.WantsToLead {
		n.handOverToPreferred(from)
	}
	n.resend(from, max(m.Last, m.Commit), r.sentAt)
	if m.Dispute != 0 {
		n.freezeForFollower()
	}
}

// extendLease extends the lease based on the newest heartbeat round that a majority has granted
// (spec: LeaseHold). Grants from different rounds are never combined, because a grant from an
// earlier round could expire before the resulting lease.
func (n *Node) extendLease() {
	for k := range n.lease.rounds {
		r := &n.lease.rounds[k]
		grants := r.grants
		if n.grantIsDurable(n.proposer.ballot, n.cfg.LeasePeriod) {
			grants = grants.With(n.cfg.Self)
		}
		end := r.sentAt.Add(n.cfg.LeasePeriod)
		if r.round != 0 && end > n.lease.end && n.electionQuorum().Met(grants) {
			n.lease.end = end
			n.lease.stepDownAt = max(end, n.lease.stepDownAt)
			n.trace(Event{Action: ActHold, Ballot: n.proposer.ballot, Round: r.round})
		}
	}
}

// LeaseEnd returns the time until which the master may serve reads of its applied state, once
// [Node.Confirmed] allows it. It returns 0 if this node is not the master, has not yet applied its barrier,
// or has an unresolved digest mismatch, and while the cluster is forming.
//
// Holding a lease is not sufficient. Until the barrier is applied, the state machine may lack
// updates that an earlier master has acknowledged, so a read could return stale data.
func (n *Node) LeaseEnd() Time {
	if n.proposer.role != RoleMaster || n.learner.applied < n.proposer.barrier || !n.trusted() || n.Forming() {
		return 0
	}
	return n.lease.end
}
