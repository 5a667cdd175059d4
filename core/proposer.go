package core

import "slices"

// proposer holds this node's role and, while the node is master, the state needed to propose values
// and count votes.
type proposer struct {
	role   Role
	master Seat // current master, or NoSeat if unknown
	ballot Ballot

	// The following fields are used only while this node is master.
	first Instance // first instance proposed in this ballot
	// barrier is the instance of the entry that a new master must commit before it proposes updates
	// or serves reads.
	barrier  Instance
	inFlight []proposal // inFlight[k] is the proposal for instance commit+1+k
	// backlog contains the values that the master has queued but not yet proposed. After an
	// election, it starts with the entries recovered from promises. Any datacentre exemptions come
	// next, and the master's barrier entry is last.
	backlog []Entry
	pace    pace
	// commitNoticeAt is when the commit index is sent in a separate message, unless another message
	// has carried it by then.
	commitNoticeAt Time

	// carried contains the client requests that were in flight when this node left its ballot to
	// campaign in a higher one. They stay pending until the node commits its first new entry as
	// master. They fail if it is not master again by carriedUntil (see stepdown.go).
	carried      []Proposed
	carriedUntil Time

	bump ballotBump

	// progress holds the replication progress of each voter, indexed by Seat. It is nil unless this
	// node is master.
	progress   []progress
	handOver   handOver // leadership transfer in progress, if any
	promotions promotions
}

// proposal tracks an instance that has been proposed but not yet committed.
type proposal struct {
	votes      SeatSet // voters that have durably accepted the value in this ballot
	requestID  RequestID
	proposedAt Time
}

func (p *proposer) check(commit Instance) {
	if p.role != RoleMaster {
		if len(p.inFlight) > 0 {
			assertf("node has role %v but %d proposals in flight", p.role, len(p.inFlight))
		}
		assert(len(p.backlog) == 0, "only a master has queued values")
		assert(!p.handOver.active, "only a master transfers leadership")
		assert(len(p.progress) == 0, "the voters' progress is discarded with the ballot")
		return
	}
	if p.first == 0 || p.first > commit+Instance(len(p.inFlight))+1 {
		assertf("master in ballot %v has invalid first instance %d (commit index %d, %d in flight)", p.ballot, p.first, commit, len(p.inFlight))
	}
	assert(p.barrier <= commit+Instance(len(p.inFlight)+len(p.backlog)),
		"a master's barrier is chosen, in flight or queued")
}

// FreeSlots returns the number of values that may be proposed now, which is the free space in the
// pipeline window. It returns 0 unless this node is a master whose barrier is chosen. It also
// returns 0 during a leadership transfer or a change of voters, while a digest mismatch is
// unresolved, and while the cluster is forming.
func (n *Node) FreeSlots() int {
	if !n.acceptsValues() || n.Forming() {
		return 0
	}
	window := n.proposer.pace.window()
	return max(0, min(window, int(n.alpha()))-len(n.proposer.inFlight))
}

// acceptsValues reports whether this node is a master that accepts new proposals, regardless of how
// many are in flight.
func (n *Node) acceptsValues() bool {
	return n.proposer.role == RoleMaster && n.learner.commit >= n.proposer.barrier && !n.proposer.handOver.active && !n.changingVoters() && n.trusted()
}

// nextInstance returns the instance that the master will use for its next proposal.
func (n *Node) nextInstance() Instance {
	return n.learner.commit + Instance(len(n.proposer.inFlight)) + 1
}

// kindInFlight reports whether the master has proposed a value of the given kind that is not yet
// committed.
func (n *Node) kindInFlight(kind byte) bool {
	return slices.ContainsFunc(n.acceptor.accepted[:len(n.proposer.inFlight)], func(e acceptedEntry) bool { return e.value.Kind() == kind })
}

// Fits reports whether a value of the given size can be proposed without exceeding
// Config.FlightBytes. A value of any size fits if nothing is in flight.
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

// proposeNext accepts v locally for the next instance and returns that instance. The caller must
// send the Accept to the other voters.
func (n *Node) proposeNext(v Value, id RequestID) Instance {
	assert(n.proposer.role == RoleMaster, "only a master proposes")
	i := n.nextInstance()
	if i > n.proposable() {
		assertf("proposing instance %d, but the voters are known only through instance %d", i, n.proposable())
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

// onFreeze proposes an entry that makes every node start a checkpoint. The request is dropped if no
// value can be proposed at present.
func (n *Node) onFreeze() {
	if n.FreeSlots() > 0 && n.Fits(len(CheckpointValue(0))) {
		n.proposeFreeze()
	}
}

// proposeFreeze proposes a freeze point whose serial number combines the instance with this process's tag.
//
// The tag keeps two masters from proposing equal values for one instance. After the rollback of a
// majority, each value may be chosen in another branch, and a node whose log ends there would find
// no conflict between them (see branch.go).
func (n *Node) proposeFreeze() {
	serial := uint64(n.nextInstance()) ^ uint64(n.barrierTag())<<32
	n.proposeControl(CheckpointValue(serial))
}

// proposeControl proposes a control entry in the next instance.
func (n *Node) proposeControl(v Value) {
	assert(n.learner.commit >= n.proposer.barrier, "a new control entry waits until the barrier is chosen")
	i := n.proposeNext(v, 0)
	n.broadcast(&Accept{B: n.proposer.ballot, First: n.proposer.first, Commit: n.learner.commit, From: i, Values: []Value{v}})
	n.proposer.commitNoticeAt = Never
}

// becomeMaster makes this node the master after a quorum has promised its ballot (spec:
// BecomeMaster). For each instance reported in the promises, it proposes again the value with the
// highest ballot. It then proposes the barrier.
func (n *Node) becomeMaster() {
	assert(n.election.granted.Len() == len(n.election.promises),
		"an election counts only promises, and each of them once")
	assert(len(n.locality.waiting) == 0 && n.locality.lastWaiver == 0, "no waiver is pending from an earlier ballot")
	reported := n.election.bestEntries(n.learner.commit)
	n.proposer.role = RoleMaster
	n.proposer.master = n.cfg.Self
	n.proposer.first = n.learner.commit + 1
	n.proposer.barrier = n.learner.commit + Instance(len(reported)) + 1
	n.proposer.backlog = append(reported, Entry{Value: n.barrierValue()})
	n.proposer.pace = pace{}
	n.proposer.promotions = promotions{since: n.now, freezeAt: n.now, due: true}
	n.proposer.progress = make([]progress, len(n.cfg.Seats))
	n.proposer.handOver = handOver{}
	n.election.readiness = readiness{readySince: Never, failedBallots: n.election.readiness.failedBallots}
	n.proposer.commitNoticeAt = Never
	n.digests.freezes = 0
	n.forgetDissent(n.identity.voters)
	n.lease.begin(n.now, n.stallTimeout())
	n.trace(Event{Action: ActMaster, Ballot: n.proposer.ballot, Instance: n.proposer.barrier, Quorum: n.election.granted})
	n.election.clear() // release the values held in the promises
	n.proposeBacklog()
	n.heartbeat()
}

// proposeBacklog proposes as many queued values as the pipeline window allows.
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

// sendProposed broadcasts an Accept for the values that were just proposed, starting at instance
// from. It does nothing if values is empty.
func (n *Node) sendProposed(from Instance, values []Value) {
	if len(values) > 0 {
		n.broadcast(&Accept{B: n.proposer.ballot, First: n.proposer.first, Commit: n.learner.commit, From: from, Values: values})
		n.proposer.commitNoticeAt = Never
	}
}

// reclaimRequest finds the pending client request that this node proposed as entry e in an earlier
// ballot. It removes the request from proposer.carried and returns its ID, or 0 if there is none.
// It matches on instance and ballot rather than on the value, because another client may have
// submitted identical bytes.
func (n *Node) reclaimRequest(e Entry) RequestID {
	for k, c := range n.proposer.carried {
		if c.Instance == e.Instance && c.Ballot == e.Ballot {
			assert(c.Ballot.Less(n.proposer.ballot), "a request is carried only into a higher ballot")
			n.proposer.carried = slices.Delete(n.proposer.carried, k, k+1)
			return c.RequestID
		}
	}
	return 0
}

// onAccepted counts the sender's votes for the instances above m.Commit.
//
// Instances up to m.Commit are not counted, because the sender may have accepted them in a
// different ballot. A value is chosen only when a quorum has accepted it in the same ballot.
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
	assert(seat != n.cfg.Self, "the master's own vote counts only through its durable log")
	base := n.learner.commit + 1
	for i := max(from, base); i <= through && int(i-base) < len(n.proposer.inFlight); i++ {
		n.proposer.inFlight[i-base].votes = n.proposer.inFlight[i-base].votes.With(seat)
	}
}

// countOwnVotes adds the master's own vote to every in-flight instance that is durable in its log.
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

// advanceCommit commits, in order, the in-flight instances that a quorum has durably accepted in
// the current ballot (spec: Commit).
//
// Votes from different ballots must never be combined. A value that a majority holds in a mix of
// ballots is not chosen, and a later master could still replace it.
func (n *Node) advanceCommit() {
	moved := false
	for len(n.proposer.inFlight) > 0 && n.quorum().Met(n.proposer.inFlight[0].votes) {
		n.proposer.pace.chosen(n.now.Sub(n.proposer.inFlight[0].proposedAt))
		n.proposer.inFlight = append(n.proposer.inFlight[:0], n.proposer.inFlight[1:]...)
		if n.acceptor.accepted[0].value.Kind() == KindForwarded {
			// The origins of the updates cannot respond until they know that the batch is chosen.
			n.proposer.commitNoticeAt = n.now
		}
		n.commitThrough(n.learner.commit + 1)
		n.trace(Event{Action: ActCommit, Ballot: n.proposer.ballot, Instance: n.learner.commit})
		moved = true
	}
	if !moved {
		return
	}
	if n.proposer.commitNoticeAt == Never {
		n.proposer.commitNoticeAt = n.now.Add(CommitNoticeDelay)
	}
	n.completeChosenWaivers()
	n.proposeBacklog()
}

// sendCommitNotice broadcasts the commit index in an Accept without values.
func (n *Node) sendCommitNotice() {
	n.proposer.commitNoticeAt = Never
	n.broadcast(&Accept{B: n.proposer.ballot, First: n.proposer.first, Commit: n.learner.commit, From: n.learner.commit + 1})
}

// resend retransmits the in-flight proposals after instance match, which is the end of the peer's
// log. asOf is the send time of the heartbeat to which the peer responded. Proposals made since
// then are skipped, because they may still be in transit. If the peer has all the entries but its
// vote is missing, resend sends an Accept without values to make it vote again.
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

// lacksVote reports whether the oldest in-flight proposal was sent before asOf and the given peer
// has not voted for it. If the peer has the entry, its vote is either in transit or lost.
func (n *Node) lacksVote(seat Seat, asOf Time) bool {
	return len(n.proposer.inFlight) > 0 && n.proposer.inFlight[0].proposedAt < asOf && !n.proposer.inFlight[0].votes.Has(seat)
}

// stepDown ends this node's leadership or campaign. It revokes the lease and fails all pending
// requests with OutcomeUnknown.
func (n *Node) stepDown() {
	n.leaveBallot()
	n.failCarried()
	n.proposer.role = n.passiveRole()
}

// leaveBallot stops leading or campaigning in the current ballot and revokes the lease. Client
// requests in flight are moved to proposer.carried instead of being failed.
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
	n.proposer.promotions = promotions{}
	n.endHandOver("this node stopped leading before it could transfer leadership")
	n.proposer.progress = nil
	n.proposer.handOver = handOver{}
	n.failWaitingWaivers()
	n.lease.revoke()
	n.election.clear()
	n.proposer.role = n.passiveRole()
	if oldRole >= RoleCandidate {
		n.trace(Event{Action: ActStepDown, Ballot: n.proposer.ballot})
	}
}

// failCarried fails the client requests that are still pending from an earlier ballot. Their
// outcome is reported as unknown.
func (n *Node) failCarried() {
	for _, c := range n.proposer.carried {
		n.effects.Failed = append(n.effects.Failed, Failure{c.RequestID, OutcomeUnknown})
	}
	n.proposer.carried = n.proposer.carried[:0]
}

// electionQuorum returns the quorum for elections and leases, which is a simple majority of the
// voters. Choosing a value requires Node.quorum instead, which may also demand votes from specific
// datacentres.
func (n *Node) electionQuorum() Quorum { return n.identity.electionQuorum }
