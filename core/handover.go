package core

import (
	"fmt"
	"time"
)

// This file implements leadership transfer, in which a master lets another node take over without
// waiting for the lease to expire (HandOver, Release and Drop in tla/TLogProof.tla).
//
// Safety depends on the order of the steps. The master first stops accepting proposals and waits
// until the successor holds every chosen entry. It then revokes its lease and permanently leaves
// its ballot b. Only after that may any node, including the master, drop its lease grant for b. If
// a grant were dropped earlier, the successor could commit updates while the old master still
// served reads.
//
//	master      stops accepting, replicates ──Release(b), TimeoutNow(b)──> followers
//	            (drops its own grant)
//	successor   drops the grant for b ──Prepare(b')──> Promise ──barrier──> serves
//
// The gap between the last update in b and the first in b' consists of three sequential fsyncs (the
// successor's promise, a voter's promise and the barrier) and involves no timeout.

// handOver holds the state of a leadership transfer while the old master is still leading.
type handOver struct {
	active    bool
	target    Seat // intended successor, or NoSeat for any voter that is ready
	requestID RequestID
	// forPreferred is set if a preferred master requested the transfer, rather than an operator.
	forPreferred bool
	// temporary is set if this node may reclaim leadership later as a preferred master.
	temporary   bool
	deadline    Time // when to abandon the transfer and resume normal operation
	heartbeatAt Time // when to send the next heartbeat to check the voters' progress
	// notBefore is the earliest time at which a preferred master may trigger another transfer after
	// a failed one.
	notBefore Time
}

// allows reports whether the request for the transfer accepts the given node as the successor.
func (h *handOver) allows(seat Seat) bool { return h.target == NoSeat || h.target == seat }

// progress is the master's view of another voter.
type progress struct {
	grantedAt Time     // send time of the latest heartbeat that the voter granted, or 0
	match     Instance // last instance that the voter has committed or accepted in this ballot
	confirmed uint64   // highest number of a Confirm to which the voter has responded
	ready     bool     // the voter reported that it could become master
	lags      bool     // the voter reported that it cannot obtain chosen entries
	// address is the address that the voter has reported during this ballot. Older reports are not
	// used, because they could revert a more recent change of address.
	address string
}

// recordMatch records that a voter's log extends at least to the given instance.
func (n *Node) recordMatch(seat Seat, through Instance) {
	h := &n.proposer.progress[seat]
	h.match = max(h.match, through)
}

// onHandOver starts a leadership transfer, or rejects the request with the reason why a transfer is
// not possible.
func (n *Node) onHandOver(in HandOver) {
	if o := n.cannotHandOver(in.To); o != done {
		n.reportOutcome(in.RequestID, o)
		return
	}
	n.beginHandOver(in.To, in.RequestID)
	n.proposer.handOver.temporary = in.Temporary
}

// cannotHandOver returns an Outcome that explains why leadership cannot currently be transferred to
// the given node, or to any node if to is NoSeat. It returns the zero Outcome if the transfer can
// start.
func (n *Node) cannotHandOver(to Seat) Outcome {
	switch {
	case n.proposer.role != RoleMaster:
		return notMaster
	case n.proposer.handOver.active:
		return refusedFor("a leadership transfer is already in progress")
	case to != NoSeat:
		return refusedFor(n.whyNotSuccessor(to))
	}
	reasons := ""
	for _, seat := range n.identity.otherVoters {
		why := n.whyNotSuccessor(seat)
		if why == "" {
			return done
		}
		reasons += "; " + why
	}
	if reasons == "" {
		return onlyVoter
	}
	return refusedFor("no node can take over: " + reasons[2:])
}

// whyNotSuccessor returns the reason why a node cannot currently take over as master, or "" if it
// can. A transfer pauses updates, so the master does not start one for a node that is far behind or
// has not responded for half a lease period.
func (n *Node) whyNotSuccessor(to Seat) string {
	if int(to) >= len(n.cfg.Seats) {
		return "there is no such node"
	}
	name := n.cfg.Seats[to].Name
	switch h := &n.proposer.progress[to]; {
	case to == n.cfg.Self:
		return name + " is already the master"
	case !n.identity.voters.Has(to):
		return name + " is not a voter"
	case n.Witness(to):
		return name + " is a witness"
	case !n.cfg.allowsMaster(to):
		return "the configuration does not let " + name + " be master"
	case h.grantedAt == 0 || h.grantedAt.Add(n.cfg.LeasePeriod/2) < n.now:
		return name + " is not responding"
	case !h.ready:
		return name + " is not ready to lead"
	case h.match+n.alpha() < n.learner.commit:
		return fmt.Sprintf("%s is behind: its log ends at instance %d, and the commit index is %d", name, h.match, n.learner.commit)
	default:
		return ""
	}
}

// HandOverTimeout returns how long a leadership transfer may pause updates before it is abandoned.
// The proposals in flight must be chosen within that time.
func (n *Node) HandOverTimeout() time.Duration {
	return max(n.cfg.LeasePeriod/2, n.cfg.diskTimeout()/4)
}

func (n *Node) beginHandOver(to Seat, id RequestID) {
	assert(!n.proposer.handOver.active, "only one leadership transfer is in progress at a time")
	n.proposer.handOver = handOver{active: true, target: to, requestID: id, deadline: n.now.Add(n.HandOverTimeout()), heartbeatAt: n.now}
}

// tickHandOver drives an active leadership transfer. The master resigns as soon as all its
// proposals are chosen and the successor holds them. tickHandOver reports whether the master
// resigned.
func (n *Node) tickHandOver() bool {
	h := &n.proposer.handOver
	if !h.active {
		return false
	}
	if to := n.successor(); to != NoSeat {
		n.resign(to)
		n.sendRelease()
		return true
	}
	if n.now >= h.deadline {
		n.endHandOver("no other node was ready to take over in time, so this node remains master")
		h.notBefore = n.now.Add(n.cfg.stableFor())
	} else if n.now >= h.heartbeatAt {
		h.heartbeatAt = n.now.Add(n.cfg.LeasePeriod / 20)
		n.heartbeat() // the responses report progress and trigger retransmission
	}
	return false
}

// endHandOver aborts the active leadership transfer, if any, with the given reason.
func (n *Node) endHandOver(reason string) {
	if h := &n.proposer.handOver; h.active {
		h.active = false
		n.handOverEnded(h.requestID, reason)
	}
}

// handOverEnded reports the result of a leadership transfer to the operator. An empty reason means
// success. If id is 0, a preferred master requested the transfer and there is no operator to
// notify.
func (n *Node) handOverEnded(id RequestID, reason string) {
	if id != 0 {
		n.reportOutcome(id, refusedFor(reason))
	}
}

// successor returns a node that can take over immediately, choosing a preferred master if possible.
// It returns NoSeat while proposals are outstanding or no eligible node holds all chosen entries.
func (n *Node) successor() Seat {
	if len(n.proposer.inFlight) > 0 || len(n.proposer.backlog) > 0 || n.learner.commit < n.proposer.barrier {
		return NoSeat
	}
	best := NoSeat
	for _, seat := range n.identity.otherVoters {
		if !n.proposer.handOver.allows(seat) || n.whyNotSuccessor(seat) != "" {
			continue
		}
		if n.proposer.progress[seat].match < n.learner.commit {
			continue
		}
		if best == NoSeat || n.cfg.Preferred.Has(seat) && !n.cfg.Preferred.Has(best) {
			best = seat
		}
	}
	return best
}

// resign steps down in favour of the given node. The caller must then call sendRelease to notify
// the other voters.
func (n *Node) resign(to Seat) {
	assert(to != n.cfg.Self && to != NoSeat, "a master resigns only in favour of another node")
	b := n.proposer.ballot
	commit := n.learner.commit
	h := n.proposer.handOver
	n.sendCommitNotice()
	n.proposer.handOver = handOver{}
	n.stepDown()
	n.trace(Event{Action: ActHandOver, Ballot: b, Instance: commit, From: to})
	n.dropGrant(b)
	n.release = releaseNotice{ballot: b, commit: commit, successor: to, until: n.now.Add(n.cfg.LeasePeriod / 4)}
	// Abstain from elections for one lease period. If no other node has become master by then, this
	// node should campaign again.
	n.election.abstainUntil = n.now.Add(n.cfg.LeasePeriod)
	n.campaignAfter(n.election.abstainUntil, n.jitter())
	if !h.forPreferred {
		n.decline(h.temporary)
	}
	n.handOverEnded(h.requestID, "")
}

// releaseNotice holds the contents of the Release and TimeoutNow messages that a former master
// sends after a leadership transfer. They are retransmitted until this node promises a higher
// ballot, or for at most a quarter of a lease period.
type releaseNotice struct {
	ballot    Ballot // ballot being released, or zero if there is nothing to send
	commit    Instance
	successor Seat
	resendAt  Time // time of the next retransmission
	until     Time
}

func (n *Node) sendRelease() {
	assert(n.proposer.role != RoleMaster, "a ballot is released only after its master has stepped down")
	n.broadcast(&Release{B: n.release.ballot})
	n.send(n.release.successor, &TimeoutNow{B: n.release.ballot, Commit: n.release.commit})
	n.release.resendAt = n.now.Add(n.cfg.LeasePeriod / 20)
}

func (n *Node) tickRelease() {
	switch {
	case n.release.ballot.IsZero():
	case n.release.ballot.Less(n.acceptor.promised) || n.now >= n.release.until:
		n.release = releaseNotice{}
	case n.now >= n.release.resendAt:
		n.sendRelease()
	}
}

func (n *Node) releaseWake() Time {
	if n.release.ballot.IsZero() {
		return Never
	}
	return n.release.resendAt
}

// dropGrant cancels this node's lease grant for ballot b, whose master has permanently left that
// ballot, and prevents further grants in b.
//
// A grant for any other ballot is kept. Otherwise a delayed Release could cancel the grant to the
// successor, and a third node could be elected while the successor still serves reads
// (TLogProof rule release-drops-any-grant).
func (n *Node) dropGrant(b Ballot) {
	if n.lease.released.Less(b) {
		n.lease.released = b
	}
	if n.lease.grant == b {
		n.lease.grantEnd = 0
	}
	n.lease.endQuarantine(b)
	n.trace(Event{Action: ActRelease, Ballot: b})
}

// onRelease drops this acceptor's lease grant after the master has stepped down to transfer
// leadership (spec: Release). If this node was following that master, it delays its own campaign by a
// quarter of a lease period so that the successor can take over.
func (n *Node) onRelease(from Seat, m *Release) {
	n.dropGrant(m.B)
	if m.B != n.acceptor.promised || n.proposer.role != RoleFollower {
		return
	}
	if n.proposer.master == from {
		n.proposer.master = NoSeat
	}
	n.campaignAfter(n.now, n.cfg.LeasePeriod/4+n.jitter())
}

// onTimeoutNow handles a leadership transfer on the successor. If the successor holds all chosen
// entries, it campaigns without a pre-vote, because the master that it was following has just
// stepped down and there is no master to disrupt. Otherwise it catches up first. The message is
// stale if this node has since promised a higher ballot.
func (n *Node) onTimeoutNow(from Seat, m *TimeoutNow) {
	n.onRelease(from, &Release{B: m.B}) // the separate Release may have been delayed or lost
	if m.B != n.acceptor.promised {
		n.countRefusal("no successor of that ballot")
		return
	}
	n.learnCommit(from, m.B, m.Commit)
	if n.proposer.role != RoleFollower || !n.readyToLead() {
		n.countRefusal("no successor of that ballot")
		return
	}
	n.election.abstainUntil = n.now
	if n.learner.commit < m.Commit {
		n.campaignWhenCaughtUp()
		return
	}
	n.campaignNow()
}
