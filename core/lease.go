package core

import (
	"slices"
	"time"
)

// lease holds both sides of a lease (spec TLogLease): what this node granted as
// an acceptor, and what it holds as a master. Only monotonic time counts, and
// no time of another node is ever compared.
type lease struct {
	// As an acceptor.
	grant            Ballot        // the ballot granted last
	grantEnd         Time          // the grant is honoured before this time
	longestPeriod    time.Duration // the longest ever granted; part of the hard state
	quarantineEnd    Time          // the restart quarantine ends here
	quarantineBallot Ballot        // during the quarantine only this ballot's owner gets a promise
	released         Ballot        // the highest that was handed over: never granted again
	heardMaster      Seat          // the master that a node without a vote heard last; valid before heardMasterUntil
	heardMasterUntil Time

	// As a master.
	end         Time   // reads may be served before this
	round       uint64 // the number of the newest round of heartbeats
	rounds      [leaseRounds]leaseRound
	heartbeatAt Time // when the next heartbeat is due
	stepDownAt  Time // without a lease by then, the master steps down
}

// leaseRounds is how many rounds may be on their way at once; an answer to an
// older one is ignored.
const leaseRounds = 8

type leaseRound struct {
	round  uint64
	sentAt Time
	grants SeatSet
}

// margin is what a grant adds to the period of the heartbeat: either clock may err by
// one drift bound (model checking shows that less is unsafe).
func margin(period time.Duration) time.Duration {
	return 2 * Drift(period)
}

// startQuarantine begins the restart quarantine: grants are not on disk, so one from before
// the restart may still be running. It was in no ballot above the one durably promised, and for
// no longer than the longest period on disk.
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

// endQuarantine ends a quarantine that protects the owner of the released ballot b. That node has
// left b and all its lower ballots for good, so any grant to it from before the restart is void.
func (l *lease) endQuarantine(b Ballot) {
	if b.Member == l.quarantineBallot.Member && !b.Less(l.quarantineBallot) {
		l.quarantineEnd = 0
	}
}

func (l *lease) grantedToOther(now Time, m MemberID) bool {
	return now < l.grantEnd && m != l.grant.Member
}

// freeAt is when neither a grant nor the quarantine keeps this node from promising to member m.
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

// begin is called when a ballot is won: no lease yet, one must come in time.
func (l *lease) begin(now Time, timeout time.Duration) {
	l.end = 0
	l.rounds = [leaseRounds]leaseRound{}
	l.heartbeatAt = now
	l.stepDownAt = now.Add(timeout)
}

// revoke ends this node's own lease and its heartbeats. Its grant to itself stays.
func (l *lease) revoke() {
	l.end = 0
	l.rounds = [leaseRounds]leaseRound{}
	l.heartbeatAt = Never
	l.stepDownAt = Never
}

// heartbeat starts a round: the master's period counts from now, when the
// request leaves (spec: LeaseRequest).
func (n *Node) heartbeat() {
	n.lease.round++
	n.lease.rounds[n.lease.round%leaseRounds] = leaseRound{round: n.lease.round, sentAt: n.now}
	n.lease.heartbeatAt = n.now.Add(n.cfg.LeasePeriod / 5)
	n.grantTo(n.proposer.ballot, n.cfg.LeasePeriod)
	n.trace(Event{Action: ActLeaseReq, Ballot: n.proposer.ballot, Round: n.lease.round, Period: n.cfg.LeasePeriod})
	others := len(n.effects.Send)
	n.broadcast(&Heartbeat{B: n.proposer.ballot, Round: n.lease.round, Period: n.cfg.LeasePeriod,
		First: n.proposer.first, Commit: n.learner.commit, Last: n.learner.commit + Instance(len(n.proposer.inFlight)),
		Digests: n.digestReports()})
	if others > 0 { // it leaves first: what a new master proposes again may take most of a lease period
		n.effects.Send = append(slices.Clone(n.effects.Send[others:]), n.effects.Send[:others]...)
	}
	n.proposer.commitNoticeAt = Never
	n.extendLease()
}

// grantTo honours ballot b's owner for the period and the margin, counted from the arrival of the
// request. The caller must not send the grant before grantIsDurable.
func (n *Node) grantTo(b Ballot, period time.Duration) {
	if period > n.lease.longestPeriod {
		n.lease.longestPeriod = period
		n.saveHardState()
	}
	end := n.now.Add(period + margin(period))
	if b.Member == n.lease.grant.Member {
		end = max(end, n.lease.grantEnd) // a late request shortens nothing
	}
	n.lease.grant = b
	n.lease.grantEnd = end
}

// grantIsDurable reports whether the quarantine after a restart would cover a grant in ballot b for
// that period.
func (n *Node) grantIsDurable(b Ballot, period time.Duration) bool {
	return n.log.durable.promised == b && n.log.durable.longestPeriod >= period
}

// onHeartbeat is an acceptor's side of a lease round (spec: LeaseGrant). The
// answer waits for no disk unless it would claim what is not durable.
func (n *Node) onHeartbeat(from Seat, m *Heartbeat) {
	if m.Period < MinLease || m.Period > min(MaxLease, MaxPeriods*n.cfg.LeasePeriod) {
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
	n.grantTo(m.B, m.Period)
	n.trace(Event{Action: ActGrant, Ballot: m.B, Round: m.Round, From: from, Period: m.Period})
	n.campaignAfter(n.lease.grantEnd, n.jitter())
	n.learnCommit(from, m.B, m.Commit)
	ready := n.updateReadiness(m.Commit, afterSilence)
	n.onMasterDigests(from, m.Digests)
	reply := &HeartbeatReply{B: m.B, Round: m.Round, Granted: true, Promised: n.acceptor.promised, Digests: n.newestDigests(),
		Last: n.acceptor.contiguous(m.B, max(m.First, n.learner.commit+1)), Commit: n.learner.commit,
		Ready: ready, WantsToLead: ready && n.wantsToLead(), Lags: n.lags(m.Commit, afterSilence)}
	if n.grantIsDurable(m.B, m.Period) {
		n.send(from, reply)
		return
	}
	n.sendAfterSync(from, reply)
}

// onHeartbeatReply counts a grant, updates the peer's progress, and resends what it lacks.
func (n *Node) onHeartbeatReply(from Seat, m *HeartbeatReply) {
	r := &n.lease.rounds[m.Round%leaseRounds]
	if r.round != m.Round || m.Round == 0 {
		return
	}
	if m.Granted {
		r.grants = r.grants.With(from)
		n.proposer.progress[from].grantedAt = max(n.proposer.progress[from].grantedAt, r.sentAt)
		n.extendLease()
	}
	n.onFollowerDigests(from, m.Digests)
	if n.proposer.role != RoleMaster { // the digests showed that this node has diverged
		return
	}
	if m.Commit > n.learner.commit {
		n.onHigherCommit(from, m.Commit)
		return
	}
	n.recordMatch(from, max(m.Last, m.Commit))
	n.proposer.progress[from].ready, n.proposer.progress[from].lags = m.Ready, m.Lags
	if m.Lags && n.stepDownForLagging() {
		return
	}
	if m.WantsToLead {
		n.handOverToPreferred(from)
	}
	n.resend(from, max(m.Last, m.Commit), r.sentAt)
}

// extendLease takes the newest round that a quorum granted (spec: LeaseHold).
// Only answers to the same round count.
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

// LeaseEnd is the time before which reads of the applied state are
// linearizable: 0 unless this node is a master whose barrier is applied.
func (n *Node) LeaseEnd() Time {
	if n.proposer.role != RoleMaster || n.learner.commit < n.proposer.barrier || n.learner.applied < n.proposer.barrier || !n.trusted() {
		return 0
	}
	return n.lease.end
}
