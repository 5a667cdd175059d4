package core

import "fmt"

// Hand-over: a master lets another node lead, without anybody waiting for a
// lease to run out (Release in tla/TLogLease.tla). The order is the safety argument:
// admit nothing more; the successor holds everything that is chosen; the lease
// is void for all readers and the ballot left for good; only then may a grant of
// this ballot be dropped anywhere, this node included.
//
//	master      admits nothing, pushes ──Release(b), TimeoutNow(b)──> follower
//	            (its own grant is void)
//	successor   drops b's grant ──Prepare(b')──> Promise ──barrier──> serves
//
// Between the last update of b and the first of b' lie three syncs one after the
// other (the successor's promise, a voter's promise, the barrier) and no timer.

// handOver is a hand-over under way: on its way out, the master still leads.
type handOver struct {
	active       bool
	target       Seat // NoSeat: the first voter that is ready
	requestID    RequestID
	forPreferred bool // a preferred node asked for it, not an operator
	temporary    bool // the operator wants this node out of the way for a while only
	deadline     Time // when it is abandoned, and the master goes on
	heartbeatAt  Time // when the next heartbeat asks how far the voters are
	// notBefore is when a preferred node may be given another chance.
	notBefore Time
}

// progress is what a master knows of another voter.
type progress struct {
	grantedAt Time     // when the newest round that it granted left; 0: none in this ballot
	match     Instance // the last instance that it holds in this ballot, or knows chosen
	ready     bool     // it said that it could lead
	lags      bool     // it said that it learns nothing of what is chosen
	address   string   // as it reported in this ballot; an older report could undo a later move
}

// recordMatch notes how far a voter's log reaches.
func (n *Node) recordMatch(seat Seat, through Instance) {
	h := &n.proposer.progress[seat]
	h.match = max(h.match, through)
}

// onHandOver gives mastership to another node, or says why not.
func (n *Node) onHandOver(in HandOver) {
	if o := n.cannotHandOver(in.To); o != done {
		n.answerOperator(in.RequestID, o)
		return
	}
	n.beginHandOver(in.To, in.RequestID)
	n.proposer.handOver.temporary = in.Temporary
}

// cannotHandOver says why mastership can't go to that seat (NoSeat: to any) now; done if it can.
func (n *Node) cannotHandOver(to Seat) Outcome {
	switch {
	case n.proposer.role != RoleMaster:
		return notMaster
	case n.proposer.handOver.active:
		return refusedFor("a hand-over is under way already")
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
	return refusedFor("nobody can take over: " + reasons[2:])
}

// whyNotSuccessor says why a seat can't take over now; "" if it can. A master that hears
// nothing of a voter for half a period must not stop work in the hope of it.
func (n *Node) whyNotSuccessor(to Seat) string {
	if int(to) >= len(n.cfg.Seats) {
		return "there is no such node"
	}
	name := n.cfg.Seats[to].Name
	switch h := &n.proposer.progress[to]; {
	case to == n.cfg.Self:
		return name + " is the master already"
	case !n.identity.voters.Has(to):
		return name + " is no voter"
	case n.Witness(to):
		return name + " is a witness"
	case !n.cfg.allowsMaster(to):
		return "the configuration does not let " + name + " be master"
	case h.grantedAt == 0 || h.grantedAt.Add(n.cfg.LeasePeriod/2) < n.now:
		return name + " is not heard of"
	case !h.ready:
		return name + " is not ready to lead"
	case h.match+n.alpha() < n.learner.commit:
		return fmt.Sprintf("%s is behind: it holds %d of %d", name, h.match, n.learner.commit)
	default:
		return ""
	}
}

func (n *Node) beginHandOver(to Seat, id RequestID) {
	n.proposer.handOver = handOver{active: true, target: to, requestID: id, deadline: n.now.Add(n.cfg.LeasePeriod / 2), heartbeatAt: n.now}
}

// tickHandOver resigns as soon as everything proposed is chosen and the successor holds it. It
// reports whether this node left its ballot.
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
		n.endHandOver("no other node was ready to take over in time; this one goes on")
		h.notBefore = n.now.Add(n.cfg.stableFor())
	} else if n.now >= h.heartbeatAt {
		h.heartbeatAt = n.now.Add(n.cfg.LeasePeriod / 20)
		n.heartbeat() // its answer says what the peer holds, and it gets the rest
	}
	return false
}

// endHandOver ends a hand-over that came to nothing.
func (n *Node) endHandOver(reason string) {
	if h := &n.proposer.handOver; h.active {
		h.active = false
		n.handOverEnded(h.requestID, reason)
	}
}

// handOverEnded answers the operator. There is none if a preferred node asked for the hand-over.
func (n *Node) handOverEnded(id RequestID, reason string) {
	if id != 0 {
		n.answerOperator(id, refusedFor(reason))
	}
}

// successor is the seat that may take over at once: NoSeat while something is in
// flight, or nobody holds everything. Preferred ones come first.
func (n *Node) successor() Seat {
	if len(n.proposer.inFlight) > 0 || len(n.proposer.backlog) > 0 || n.learner.commit < n.proposer.barrier {
		return NoSeat
	}
	best := NoSeat
	for _, seat := range n.identity.otherVoters {
		if n.proposer.handOver.target != NoSeat && seat != n.proposer.handOver.target || n.whyNotSuccessor(seat) != "" {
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

// resign ends this node's mastership in favour of a seat; sendRelease tells the others.
func (n *Node) resign(to Seat) {
	b := n.proposer.ballot
	commit := n.learner.commit
	h := n.proposer.handOver
	n.sendCommitNotice()
	n.proposer.handOver = handOver{}
	n.stepDown()
	n.trace(Event{Action: ActHandOver, Ballot: b, Instance: commit, From: to})
	n.dropGrant(b)
	n.release = releaseNotice{ballot: b, commit: commit, successor: to, until: n.now.Add(n.cfg.LeasePeriod / 4)}
	// One period: if nobody has led by then, nobody else will.
	n.election.abstainUntil = n.now.Add(n.cfg.LeasePeriod)
	n.campaignAfter(n.election.abstainUntil, n.jitter())
	if !h.forPreferred {
		n.decline(h.temporary)
	}
	n.handOverEnded(h.requestID, "")
}

// releaseNotice is the Release and TimeoutNow of a master that handed over. They are repeated until
// this node promises a higher ballot, or the others campaign by themselves.
type releaseNotice struct {
	ballot    Ballot // zero: there is no notice
	commit    Instance
	successor Seat
	resendAt  Time // when it is repeated next
	until     Time
}

func (n *Node) sendRelease() {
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

// dropGrant lets go of what this node granted in ballot b, whose master has left
// it for good, and notes never to grant in it again. Any other grant stays: a
// late Release must not take the successor's away (LSMUT_dropany).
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

// onRelease is an acceptor's side of a hand-over (spec: Drop). A node that isn't the
// successor leaves it a quarter of a period, then campaigns as well.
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

// onTimeoutNow is the successor's side. It skips the pre-vote: the master of the ballot that this
// node follows has just left it, so no master can be disturbed. If this node has promised a higher
// ballot since, the message is stale.
func (n *Node) onTimeoutNow(from Seat, m *TimeoutNow) {
	n.onRelease(from, &Release{B: m.B}) // also if that one is late or lost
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
