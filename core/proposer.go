package core

import "slices"

// proposer is what a node does to get values chosen: as candidate it gathers
// promises, as master it proposes and counts votes.
type proposer struct {
	role   Role
	master Seat // as far as this node knows, NoSeat if nobody
	ballot Ballot

	// As a master.
	first   Instance   // the first instance that ballot proposes
	barrier Instance   // the control entry of this ballot; reads and updates wait for it
	props   []proposal // props[k] is instance commit+1+k in ballot
	again   []Entry    // still to be proposed: what promises reported, then the barrier
	pace    pace
	// noticeAt is when the commit index goes out alone if nothing carries it.
	noticeAt Instant

	// left are proposals of a ballot that this node left to stand in a higher one:
	// their clients wait for its barrier, or until leftUntil (lift.go).
	left      []Proposed
	leftUntil Instant

	lift lift

	heirs []heir   // by seat, while master: who could take over
	hand  handOver // under way
	admit admissions
}

// proposal is one instance in flight.
type proposal struct {
	votes  SeatSet // durable in this ballot
	ticket Ticket
	since  Instant
}

func (p *proposer) check(commit Instance) {
	if p.role != RoleMaster {
		if len(p.props) > 0 {
			assertf("%v with %d proposals", p.role, len(p.props))
		}
		return
	}
	if p.first == 0 || p.first > commit+Instance(len(p.props))+1 {
		assertf("master in %v: first %d, commit %d, %d in flight", p.ballot, p.first, commit, len(p.props))
	}
}

// Room says how many values may be proposed now: 0 unless this node is a master
// past its barrier, not about to hand over or change voters, with less than a window in flight.
func (n *Node) Room() int {
	if !n.admitsValues() {
		return 0
	}
	window := n.pro.pace.window()
	return max(0, min(window, int(n.alpha()))-len(n.pro.props))
}

// admitsValues reports whether this node is a master that takes new values at all.
func (n *Node) admitsValues() bool {
	return n.pro.role == RoleMaster && n.lrn.commit >= n.pro.barrier && !n.pro.hand.on && !n.changing() && n.trusted()
}

// nextInstance is the one that a master proposes next.
func (n *Node) nextInstance() Instance { return n.lrn.commit + Instance(len(n.pro.props)) + 1 }

// inFlight reports whether a master has proposed a value of a kind that is not chosen yet.
func (n *Node) inFlight(kind byte) bool {
	return slices.ContainsFunc(n.acc.held[:len(n.pro.props)], func(e heldEntry) bool { return e.value.Kind() == kind })
}

// Fits says whether a value of so many bytes may be proposed beside those in flight;
// beside none any may.
func (n *Node) Fits(bytes int) bool {
	return n.acc.fits(n.nextInstance(), bytes, n.cfg.FlightBytes)
}

// onPropose proposes a client's value in the next instance (spec: Propose).
func (n *Node) onPropose(in Propose) {
	if n.Room() == 0 || !n.Fits(len(in.Value)) {
		n.eff.Failed = append(n.eff.Failed, Failure{in.Ticket, NotMaster})
		return
	}
	i := n.proposeNext(in.Value, in.Ticket)
	n.broadcast(&Accept{B: n.pro.ballot, First: n.pro.first, Commit: n.lrn.commit, From: i, Values: []Value{in.Value}})
	n.pro.noticeAt = Never
}

// proposeNext accepts v for the next instance on this node; the caller sends it.
func (n *Node) proposeNext(v Value, t Ticket) Instance {
	i := n.nextInstance()
	if i > n.proposable() {
		assertf("proposing instance %d, with voters that are known through %d", i, n.proposable())
	}
	n.hold(i, n.pro.ballot, v)
	if v.Kind() == KindLocality {
		n.loc.last = i
	}
	n.pro.props = append(n.pro.props, proposal{ticket: t, since: n.now})
	if t != 0 {
		n.eff.Proposed = append(n.eff.Proposed, Proposed{t, n.pro.ballot, i})
	}
	n.trace(Event{Action: ActPropose, Ballot: n.pro.ballot, Instance: i, Digest: v.Digest()})
	return i
}

// onFreeze proposes a freeze point, alone in its instance.
func (n *Node) onFreeze() {
	if n.Room() > 0 {
		n.proposeFreeze()
	}
}

func (n *Node) proposeFreeze() {
	n.proposeAlone(CheckpointValue(uint64(n.lrn.commit) + uint64(len(n.pro.props)) + 1))
}

// proposeAlone proposes a control entry in the next instance.
func (n *Node) proposeAlone(v Value) {
	i := n.proposeNext(v, 0)
	n.broadcast(&Accept{B: n.pro.ballot, First: n.pro.first, Commit: n.lrn.commit, From: i, Values: []Value{v}})
	n.pro.noticeAt = Never
}

// becomeMaster starts ballot's work once a quorum has promised it (spec:
// BecomeMaster): per instance the value of the highest reported ballot is
// proposed again, then the barrier.
func (n *Node) becomeMaster() {
	reported := n.els.bestEntries(n.lrn.commit)
	n.pro.role, n.pro.master = RoleMaster, n.cfg.Self
	n.pro.first = n.lrn.commit + 1
	n.pro.barrier = n.lrn.commit + Instance(len(reported)) + 1
	n.pro.again = append(reported, Entry{Value: BarrierValue(n.pro.ballot)})
	n.pro.pace, n.pro.admit = pace{}, admissions{since: n.now, freezeAt: n.now, due: true}
	n.pro.heirs, n.pro.hand = make([]heir, len(n.cfg.Seats)), handOver{}
	n.els.fit = fitness{since: Never, vain: n.els.fit.vain}
	n.pro.noticeAt, n.mrk.points = Never, 0
	n.lse.begin(n.now, n.patience())
	n.trace(Event{Action: ActMaster, Ballot: n.pro.ballot, Instance: n.pro.barrier, Quorum: n.els.yes})
	n.els.clear() // its promises hold values, for which a master has no more use
	n.proposeAgain()
	n.heartbeat()
}

// proposeAgain proposes what the election left to do, within the window alpha.
func (n *Node) proposeAgain() {
	from := n.nextInstance()
	var values []Value
	for len(n.pro.again) > 0 && n.mayPropose() {
		e := n.pro.again[0]
		n.pro.again = n.pro.again[1:]
		n.proposeNext(e.Value, n.reclaim(e))
		values = append(values, e.Value)
	}
	n.sendProposed(from, values)
}

// sendProposed sends what was just proposed from an instance on, if anything.
func (n *Node) sendProposed(from Instance, values []Value) {
	if len(values) > 0 {
		n.broadcast(&Accept{B: n.pro.ballot, First: n.pro.first, Commit: n.lrn.commit, From: from, Values: values})
		n.pro.noticeAt = Never
	}
}

// reclaim returns the ticket of the client whose proposal an entry is, 0 if nobody
// here waits for it. The ballot tells: another client's value may have the same bytes.
func (n *Node) reclaim(e Entry) Ticket {
	for k, l := range n.pro.left {
		if l.Instance == e.Instance && l.Ballot == e.Ballot {
			n.pro.left = slices.Delete(n.pro.left, k, k+1)
			return l.Ticket
		}
	}
	return 0
}

// onAccepted counts votes: for the instances above m.Commit only, since below
// it the sender says no more than "chosen".
func (n *Node) onAccepted(from Seat, m *Accepted) {
	n.remember(from, m.B, m.Through)
	if m.Commit > n.lrn.commit {
		n.onHigherCommit(from, m.Commit)
		return
	}
	n.heirHolds(from, max(m.Through, m.Commit))
	n.countVotes(from, max(m.Commit+1, n.pro.first), m.Through)
	n.advanceCommit()
}

func (n *Node) countVotes(seat Seat, from, through Instance) {
	base := n.lrn.commit + 1
	for i := max(from, base); i <= through && int(i-base) < len(n.pro.props); i++ {
		n.pro.props[i-base].votes = n.pro.props[i-base].votes.With(seat)
	}
}

// countOwnVotes counts this node for each instance that its own log holds durably.
func (n *Node) countOwnVotes() {
	for k := range n.pro.props {
		e := &n.acc.held[k]
		if !n.log.has(e.position) {
			break
		}
		if !n.pro.props[k].votes.Has(n.cfg.Self) {
			n.pro.pace.synced(n.now.Sub(n.pro.props[k].since))
		}
		n.pro.props[k].votes = n.pro.props[k].votes.With(n.cfg.Self)
	}
	n.advanceCommit()
}

// advanceCommit moves the commit index in order over what a quorum holds in
// this very ballot (spec: Commit).
func (n *Node) advanceCommit() {
	moved := false
	for len(n.pro.props) > 0 && n.quorum().Met(n.pro.props[0].votes) {
		n.pro.pace.chosen(n.now.Sub(n.pro.props[0].since))
		n.pro.props = append(n.pro.props[:0], n.pro.props[1:]...)
		n.commitThrough(n.lrn.commit + 1)
		n.trace(Event{Action: ActCommit, Ballot: n.pro.ballot, Instance: n.lrn.commit})
		moved = true
	}
	if !moved {
		return
	}
	n.els.fit.vain = 0
	if n.pro.noticeAt == Never {
		n.pro.noticeAt = n.now.Add(CommitNotice)
	}
	n.settled()
	n.proposeAgain()
}

// noticeCommit sends the commit index alone when nothing has carried it.
func (n *Node) noticeCommit() {
	n.pro.noticeAt = Never
	n.broadcast(&Accept{B: n.pro.ballot, First: n.pro.first, Commit: n.lrn.commit, From: n.lrn.commit + 1})
}

// resend sends a peer again what it didn't hold when it answered a heartbeat
// that left after the proposal did: at most a window. If it held all, it votes again.
func (n *Node) resend(to Seat, held Instance, asOf Instant) {
	from := max(held, n.lrn.commit) + 1
	base := n.lrn.commit + 1
	m := &Accept{B: n.pro.ballot, First: n.pro.first, Commit: n.lrn.commit, From: from}
	for i := from; int(i-base) < len(n.pro.props); i++ {
		if n.pro.props[i-base].since >= asOf {
			break
		}
		m.Values = append(m.Values, n.acc.at(i).value)
	}
	if len(m.Values) > 0 || n.lacksVote(to, asOf) {
		n.send(to, m)
	}
}

// lacksVote reports whether a peer has not voted for the oldest proposal, which was sent
// before asOf. If it holds that, its vote is still on its way or was lost: an Accept without
// values has it repeated.
func (n *Node) lacksVote(seat Seat, asOf Instant) bool {
	return len(n.pro.props) > 0 && n.pro.props[0].since < asOf && !n.pro.props[0].votes.Has(seat)
}

// stepDown leaves the ballot for good: the lease is void, waiting clients hear
// that the outcome is unknown.
func (n *Node) stepDown() {
	n.leaveBallot()
	n.failLeft()
	n.pro.role = n.restingRole()
}

// leaveBallot ends whatever this node does in its ballot; the tickets of the
// instances in flight stay in left.
func (n *Node) leaveBallot() {
	left := n.pro.role
	if left == RoleMaster {
		for k, p := range n.pro.props {
			if p.ticket != 0 {
				n.pro.left = append(n.pro.left, Proposed{p.ticket, n.pro.ballot, n.lrn.commit + 1 + Instance(k)})
			}
		}
	}
	if n.pro.master == n.cfg.Self {
		n.pro.master = NoSeat
	}
	n.pro.props, n.pro.again = n.pro.props[:0], nil
	n.pro.first, n.pro.barrier, n.pro.noticeAt = 0, 0, Never
	n.pro.lift, n.pro.admit = lift{}, admissions{}
	n.endHandOver("this node stopped leading before it could hand over")
	n.pro.heirs, n.pro.hand = nil, handOver{}
	n.unsettled()
	n.lse.revoke()
	n.els.clear()
	n.pro.role = n.restingRole()
	if left >= RoleCandidate {
		n.trace(Event{Action: ActStepDown, Ballot: n.pro.ballot})
	}
}

// failLeft tells the clients that waited for a higher ballot that none came.
func (n *Node) failLeft() {
	for _, l := range n.pro.left {
		n.eff.Failed = append(n.eff.Failed, Failure{l.Ticket, OutcomeUnknown})
	}
	n.pro.left = n.pro.left[:0]
}

// electorate is the rule by which a ballot is elected and a lease granted; quorum
// (locality.go) the one by which an instance is chosen.
func (n *Node) electorate() Quorum { return n.id.electorate }
