package core

import "slices"

// proposer is what a node does to get values chosen: as candidate it gathers
// promises, as master it proposes and counts votes.
type proposer struct {
	role   Role
	master Seat // as far as this node knows, NoSeat if nobody
	ballot Ballot

	// As a master.
	first    Instance   // the first instance that ballot proposes
	barrier  Instance   // the control entry of this ballot; reads and updates wait for it
	inFlight []proposal // inFlight[k] is instance commit+1+k in ballot
	backlog  []Entry    // still to be proposed: what promises reported, then the barrier
	pace     pace
	// commitNoticeAt is when the commit index goes out alone if nothing carries it.
	commitNoticeAt Time

	// carried are proposals of a ballot that this node left to campaign in a higher one. Their
	// clients wait for the new barrier, or until carriedUntil (stepdown.go).
	carried      []Proposed
	carriedUntil Time

	bump ballotBump

	progress   []progress // by seat; nil unless this node is master
	handOver   handOver   // under way
	admissions admissions
}

// proposal is one instance in flight.
type proposal struct {
	votes      SeatSet // the voters that hold it durably in this ballot
	requestID  RequestID
	proposedAt Time
}

func (p *proposer) check(commit Instance) {
	if p.role != RoleMaster {
		if len(p.inFlight) > 0 {
			assertf("%v with %d proposals", p.role, len(p.inFlight))
		}
		return
	}
	if p.first == 0 || p.first > commit+Instance(len(p.inFlight))+1 {
		assertf("master in %v: first %d, commit %d, %d in flight", p.ballot, p.first, commit, len(p.inFlight))
	}
}

// FreeSlots says how many values may be proposed now: 0 unless this node is a master
// past its barrier, not about to hand over or change voters, with less than a window in flight.
func (n *Node) FreeSlots() int {
	if !n.admitsValues() {
		return 0
	}
	window := n.proposer.pace.window()
	return max(0, min(window, int(n.alpha()))-len(n.proposer.inFlight))
}

// admitsValues reports whether this node is a master that takes new values at all.
func (n *Node) admitsValues() bool {
	return n.proposer.role == RoleMaster && n.learner.commit >= n.proposer.barrier && !n.proposer.handOver.active && !n.changingVoters() && n.trusted()
}

// nextInstance is the one that a master proposes next.
func (n *Node) nextInstance() Instance {
	return n.learner.commit + Instance(len(n.proposer.inFlight)) + 1
}

// kindInFlight reports whether a master has proposed a value of a kind that is not chosen yet.
func (n *Node) kindInFlight(kind byte) bool {
	return slices.ContainsFunc(n.acceptor.accepted[:len(n.proposer.inFlight)], func(e acceptedEntry) bool { return e.value.Kind() == kind })
}

// Fits reports whether a value of so many bytes may be proposed beside those in flight. With none in
// flight, any value fits.
func (n *Node) Fits(bytes int) bool {
	return n.acceptor.fits(n.nextInstance(), bytes, n.cfg.FlightBytes)
}

// onPropose proposes a client's value in the next instance (spec: Propose).
func (n *Node) onPropose(in Propose) {
	if n.FreeSlots() == 0 || !n.Fits(len(in.Value)) {
		n.effects.Failed = append(n.effects.Failed, Failure{in.RequestID, NotMaster})
		return
	}
	i := n.proposeNext(in.Value, in.RequestID)
	n.broadcast(&Accept{B: n.proposer.ballot, First: n.proposer.first, Commit: n.learner.commit, From: i, Values: []Value{in.Value}})
	n.proposer.commitNoticeAt = Never
}

// proposeNext accepts v for the next instance on this node; the caller sends it.
func (n *Node) proposeNext(v Value, id RequestID) Instance {
	i := n.nextInstance()
	if i > n.proposable() {
		assertf("proposing instance %d, with voters that are known through %d", i, n.proposable())
	}
	n.accept(i, n.proposer.ballot, v)
	if v.Kind() == KindLocality {
		n.locality.lastWaiver = i
	}
	n.proposer.inFlight = append(n.proposer.inFlight, proposal{requestID: id, proposedAt: n.now})
	if id != 0 {
		n.effects.Proposed = append(n.effects.Proposed, Proposed{id, n.proposer.ballot, i})
	}
	n.trace(Event{Action: ActPropose, Ballot: n.proposer.ballot, Instance: i, ValueHash: v.Hash()})
	return i
}

// onFreeze proposes a freeze point, alone in its instance.
func (n *Node) onFreeze() {
	if n.FreeSlots() > 0 {
		n.proposeFreeze()
	}
}

func (n *Node) proposeFreeze() {
	n.proposeControl(CheckpointValue(uint64(n.learner.commit) + uint64(len(n.proposer.inFlight)) + 1))
}

// proposeControl proposes a control entry in the next instance.
func (n *Node) proposeControl(v Value) {
	i := n.proposeNext(v, 0)
	n.broadcast(&Accept{B: n.proposer.ballot, First: n.proposer.first, Commit: n.learner.commit, From: i, Values: []Value{v}})
	n.proposer.commitNoticeAt = Never
}

// becomeMaster starts ballot's work once a quorum has promised it (spec:
// BecomeMaster): per instance the value of the highest reported ballot is
// proposed again, then the barrier.
func (n *Node) becomeMaster() {
	reported := n.election.bestEntries(n.learner.commit)
	n.proposer.role = RoleMaster
	n.proposer.master = n.cfg.Self
	n.proposer.first = n.learner.commit + 1
	n.proposer.barrier = n.learner.commit + Instance(len(reported)) + 1
	n.proposer.backlog = append(reported, Entry{Value: BarrierValue(n.proposer.ballot)})
	n.proposer.pace = pace{}
	n.proposer.admissions = admissions{since: n.now, freezeAt: n.now, due: true}
	n.proposer.progress = make([]progress, len(n.cfg.Seats))
	n.proposer.handOver = handOver{}
	n.election.readiness = readiness{readySince: Never, failedBallots: n.election.readiness.failedBallots}
	n.proposer.commitNoticeAt = Never
	n.digests.freezes = 0
	n.lease.begin(n.now, n.stallTimeout())
	n.trace(Event{Action: ActMaster, Ballot: n.proposer.ballot, Instance: n.proposer.barrier, Quorum: n.election.granted})
	n.election.clear() // its promises hold values, for which a master has no more use
	n.proposeBacklog()
	n.heartbeat()
}

// proposeBacklog proposes what the election left to do, within the window alpha.
func (n *Node) proposeBacklog() {
	from := n.nextInstance()
	var values []Value
	for len(n.proposer.backlog) > 0 && n.mayProposeBacklog() {
		e := n.proposer.backlog[0]
		n.proposer.backlog = n.proposer.backlog[1:]
		n.proposeNext(e.Value, n.reclaimRequest(e))
		values = append(values, e.Value)
	}
	n.sendProposed(from, values)
}

// sendProposed sends what was just proposed from an instance on, if anything.
func (n *Node) sendProposed(from Instance, values []Value) {
	if len(values) > 0 {
		n.broadcast(&Accept{B: n.proposer.ballot, First: n.proposer.first, Commit: n.learner.commit, From: from, Values: values})
		n.proposer.commitNoticeAt = Never
	}
}

// reclaimRequest returns the request id of the carried proposal that an entry holds, 0 if there is
// none. It goes by the ballot: another client's value may have the same bytes.
func (n *Node) reclaimRequest(e Entry) RequestID {
	for k, c := range n.proposer.carried {
		if c.Instance == e.Instance && c.Ballot == e.Ballot {
			n.proposer.carried = slices.Delete(n.proposer.carried, k, k+1)
			return c.RequestID
		}
	}
	return 0
}

// onAccepted counts the sender's votes for the instances above m.Commit. Those up to m.Commit
// it knows to be chosen, but may hold in another ballot.
func (n *Node) onAccepted(from Seat, m *Accepted) {
	n.recordAcknowledged(from, m.B, m.Through)
	if m.Commit > n.learner.commit {
		n.onHigherCommit(from, m.Commit)
		return
	}
	n.recordMatch(from, max(m.Through, m.Commit))
	n.countVotes(from, max(m.Commit+1, n.proposer.first), m.Through)
	n.advanceCommit()
}

func (n *Node) countVotes(seat Seat, from, through Instance) {
	base := n.learner.commit + 1
	for i := max(from, base); i <= through && int(i-base) < len(n.proposer.inFlight); i++ {
		n.proposer.inFlight[i-base].votes = n.proposer.inFlight[i-base].votes.With(seat)
	}
}

// countOwnVotes counts this node for each instance that its own log holds durably.
func (n *Node) countOwnVotes() {
	for k := range n.proposer.inFlight {
		e := &n.acceptor.accepted[k]
		if !n.log.isDurable(e.position) {
			break
		}
		if !n.proposer.inFlight[k].votes.Has(n.cfg.Self) {
			n.proposer.pace.synced(n.now.Sub(n.proposer.inFlight[k].proposedAt))
		}
		n.proposer.inFlight[k].votes = n.proposer.inFlight[k].votes.With(n.cfg.Self)
	}
	n.advanceCommit()
}

// advanceCommit moves the commit index in order over what a quorum holds in
// this very ballot (spec: Commit).
func (n *Node) advanceCommit() {
	moved := false
	for len(n.proposer.inFlight) > 0 && n.quorum().Met(n.proposer.inFlight[0].votes) {
		n.proposer.pace.chosen(n.now.Sub(n.proposer.inFlight[0].proposedAt))
		n.proposer.inFlight = append(n.proposer.inFlight[:0], n.proposer.inFlight[1:]...)
		n.commitThrough(n.learner.commit + 1)
		n.trace(Event{Action: ActCommit, Ballot: n.proposer.ballot, Instance: n.learner.commit})
		moved = true
	}
	if !moved {
		return
	}
	n.election.readiness.failedBallots = 0
	if n.proposer.commitNoticeAt == Never {
		n.proposer.commitNoticeAt = n.now.Add(CommitNoticeDelay)
	}
	n.answerChosenWaivers()
	n.proposeBacklog()
}

// sendCommitNotice sends the commit index alone when nothing has carried it.
func (n *Node) sendCommitNotice() {
	n.proposer.commitNoticeAt = Never
	n.broadcast(&Accept{B: n.proposer.ballot, First: n.proposer.first, Commit: n.learner.commit, From: n.learner.commit + 1})
}

// resend sends a peer the proposals above match that are older than the heartbeat it answered, which
// left at asOf: at most a window. If the peer has them all and its vote is missing, it is asked to
// vote again.
func (n *Node) resend(to Seat, match Instance, asOf Time) {
	from := max(match, n.learner.commit) + 1
	base := n.learner.commit + 1
	m := &Accept{B: n.proposer.ballot, First: n.proposer.first, Commit: n.learner.commit, From: from}
	for i := from; int(i-base) < len(n.proposer.inFlight); i++ {
		if n.proposer.inFlight[i-base].proposedAt >= asOf {
			break
		}
		m.Values = append(m.Values, n.acceptor.entry(i).value)
	}
	if len(m.Values) > 0 || n.lacksVote(to, asOf) {
		n.send(to, m)
	}
}

// lacksVote reports whether a peer has not voted for the oldest proposal, although that was sent
// before asOf. If the peer has the entry, its vote is on its way or was lost; an Accept without
// values makes it vote again.
func (n *Node) lacksVote(seat Seat, asOf Time) bool {
	return len(n.proposer.inFlight) > 0 && n.proposer.inFlight[0].proposedAt < asOf && !n.proposer.inFlight[0].votes.Has(seat)
}

// stepDown ends a mastership or a campaign: the lease is void, waiting clients hear
// that the outcome is unknown.
func (n *Node) stepDown() {
	n.leaveBallot()
	n.failCarried()
	n.proposer.role = n.restingRole()
}

// leaveBallot ends whatever this node does in its ballot. The requests in flight move to carried.
func (n *Node) leaveBallot() {
	oldRole := n.proposer.role
	if oldRole == RoleMaster {
		for k, p := range n.proposer.inFlight {
			if p.requestID != 0 {
				n.proposer.carried = append(n.proposer.carried, Proposed{p.requestID, n.proposer.ballot, n.learner.commit + 1 + Instance(k)})
			}
		}
	}
	if n.proposer.master == n.cfg.Self {
		n.proposer.master = NoSeat
	}
	n.proposer.inFlight = n.proposer.inFlight[:0]
	n.proposer.backlog = nil
	n.proposer.first = 0
	n.proposer.barrier = 0
	n.proposer.commitNoticeAt = Never
	n.proposer.bump = ballotBump{}
	n.proposer.admissions = admissions{}
	n.endHandOver("this node stopped leading before it could hand over")
	n.proposer.progress = nil
	n.proposer.handOver = handOver{}
	n.failWaitingWaivers()
	n.lease.revoke()
	n.election.clear()
	n.proposer.role = n.restingRole()
	if oldRole >= RoleCandidate {
		n.trace(Event{Action: ActStepDown, Ballot: n.proposer.ballot})
	}
}

// failCarried tells the clients that waited for a higher ballot that none came.
func (n *Node) failCarried() {
	for _, c := range n.proposer.carried {
		n.effects.Failed = append(n.effects.Failed, Failure{c.RequestID, OutcomeUnknown})
	}
	n.proposer.carried = n.proposer.carried[:0]
}

// electionQuorum is the majority of voters that elects a master and grants a lease. To choose an
// instance takes quorum (locality.go), which may also require votes from certain datacentres.
func (n *Node) electionQuorum() Quorum { return n.identity.electionQuorum }
