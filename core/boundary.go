package core

import "math"

// How one set of voters takes over from another (tla/TLogSwitch.tla; Paxos Made Simple, 3):
//
//	instance   j        j+1 … j+alpha      … j+delta-1 | j+delta
//	value      change   updates, no-ops    no-ops      | barrier, updates
//	voters     the old ones, in their ballot           | the new ones, in a new ballot
//
// Nobody proposes more than delta above its commit index, so a node that proposes beyond the
// boundary knows of the change. The instances between two boundaries are an epoch. A ballot
// belongs to one: no promise, vote or grant is ever counted by two sets of voters.

// members is the membership that this node acts on: that of the instance after its commit
// index, as of the end of the last input.
type members struct {
	Membership
	witnesses     SeatSet
	file          []SeatConfig // the table of seats as the configuration has it
	departed      Member       // the voter that left at the last boundary; if it was master, it has yet to hand over
	newestEpoch   Instance     // the highest epoch that any node was heard to be in
	resumedBallot Ballot       // in which the master that chose the boundary campaigns to succeed itself
	reportAt      Time         // when the next Report is due
}

// Membership returns the members as far as this node knows what is chosen; none while it is blank.
func (n *Node) Membership() Membership { return n.members.Membership }

// changingVoters reports whether a change of voters is chosen and not in force yet.
func (n *Node) changingVoters() bool { return n.locality.setting.Members.Change.From != 0 }

// boundary is the first instance that the present voters are known not to decide.
func (n *Node) boundary() Instance {
	if !n.changingVoters() {
		return math.MaxUint64
	}
	return n.locality.setting.Members.Change.From
}

// proposable is the highest instance that this node may propose: it knows which voters
// decide that, and they are those that elected it (SWMUT_window3, SWMUT_goeson).
func (n *Node) proposable() Instance {
	return min(n.learner.commit+n.identity.genesis.ChangeDelay(), n.boundary()-1)
}

// pastUpdates reports whether all instances before the boundary that could hold an update are
// chosen. The rest has nothing to prove, so a majority chooses it under every rule: a datacentre
// that is lost now would block it with no instance left for a waiver.
func (n *Node) pastUpdates() bool {
	return n.changingVoters() && n.learner.commit >= n.locality.setting.Members.Instance+n.alpha()
}

// fillToBoundary proposes no-ops for the instances that the old voters have left, in two
// rounds: the first may need a waiver behind it.
func (n *Node) fillToBoundary() {
	if !n.changingVoters() || len(n.proposer.backlog) > 0 || !n.Fits(len(noop)) {
		return
	}
	through := n.proposable()
	if !n.pastUpdates() {
		through = min(through, n.locality.setting.Members.Instance+n.alpha())
	}
	from := n.nextInstance()
	var values []Value
	for n.nextInstance() <= through {
		n.proposeNext(noop, 0)
		values = append(values, noop)
	}
	n.sendProposed(from, values)
}

// acceptsNoops reports whether an acceptor accepts no-ops from a master with that commit index. Under
// locality its own commit index must be as high. Otherwise, as the next master, it could need a lost
// datacentre for the first round of no-ops, and find that the second left no instance for a waiver.
func (n *Node) acceptsNoops(commit Instance) bool {
	return n.identity.genesis.Rule != RuleLocality || n.learner.commit >= commit || n.pastUpdates()
}

// followMembership acts on what an input has shown to be chosen, in the same Step: the lease
// must be void before the commit index leaves this node (SWMUT_lease).
func (n *Node) followMembership() {
	n.settleSetting()
	switch m := &n.locality.setting.Members; {
	case n.identity.genesis == nil:
	case m.Epoch != n.members.Epoch:
		n.crossBoundary()
	case m.Instance != n.members.Instance:
		n.seatMembers()
	}
}

// settleSetting puts a change in force once all instances before its boundary are known to
// be chosen. After damage the setting may know more than the commit index.
func (n *Node) settleSetting() {
	s := &n.locality.setting
	if next := max(n.learner.commit, s.Instance) + 1; s.Members.Change.dueAt(next) {
		*s = s.InForce(next)
	}
}

// crossBoundary leaves the ballot for good and enters the new epoch. A master hands over:
// to itself, if it stays.
func (n *Node) crossBoundary() {
	if n.proposer.role != RoleMaster {
		n.stepDown()
		n.enterEpoch()
		return
	}
	if to := n.nextLeader(); to != n.cfg.Self {
		n.resign(to)
		n.enterEpoch()
		n.sendRelease()
		return
	}
	n.sendCommitNotice()
	n.stepDown()
	n.enterEpoch()
	if n.readyToLead() {
		n.campaignNow()
		n.members.resumedBallot = n.proposer.ballot
	}
}

// nextLeader is the new voter that should campaign first: this master, unless it leaves or was told
// to hand over; else the ready voter with the longest log; else any that may lead.
func (n *Node) nextLeader() Seat {
	best := NoSeat
	anybody := n.cfg.Self
	h := &n.proposer.handOver
	for _, v := range n.locality.setting.Members.Voters {
		switch seat := n.SeatOf(v.Name); {
		case seat == n.cfg.Self || seat == NoSeat || !n.mayLead(v):
		case n.whyNotSuccessor(seat) != "" || h.active && h.target != NoSeat && h.target != seat:
			if anybody == n.cfg.Self || v.ID == n.locality.setting.Members.LastID {
				anybody = seat
			}
		case best == NoSeat || n.proposer.progress[seat].match > n.proposer.progress[best].match:
			best = seat
		}
	}
	self := n.locality.setting.Members.Voter(n.NameOf(n.cfg.Self))
	switch stays := self != nil && self.ID == n.identity.member; {
	case stays && (!h.active || best == NoSeat):
		return n.cfg.Self
	case best != NoSeat:
		return best
	default:
		return anybody
	}
}

// enterEpoch makes the new voters the ones that count, and tells old and new ones: those that
// lack the last instances fetch them, and a candidate that spoke too early speaks again.
func (n *Node) enterEpoch() {
	old := n.members.Membership
	oldSeats := n.identity.voters
	oldID := n.identity.member
	n.seatMembers()
	n.members.departed = Member{}
	for _, v := range old.Voters {
		if now := n.members.Voter(v.Name); now == nil || now.ID != v.ID {
			n.members.departed = v
			n.forgetVoter(n.SeatOf(v.Name))
		}
	}
	n.proposer.role = n.restingRole()
	if n.identity.member != oldID {
		n.onNewMemberID()
	}
	n.identity.probeAt = n.now // a new voter may be the only one to know what this disk has forgotten
	n.noteAllAdopted()
	n.endDoubtIfAlone()
	n.saveHardState()
	n.trace(Event{Action: ActSwitch, Instance: n.members.Epoch})
	if n.members.Epoch >= n.members.newestEpoch { // else it is catching up through past epochs
		n.sendReport(oldSeats | n.identity.voters)
	}
}

// forgetVoter drops what was known of the member in a seat. Reminded of what that one
// acknowledged, the next disk there would take itself for rolled back.
func (n *Node) forgetVoter(seat Seat) {
	if seat == NoSeat || seat == n.cfg.Self {
		return
	}
	p := &n.learner.peers[seat]
	p.acked = Acknowledged{}
	p.vote = heardVote{}
	p.applicant = applicant{}
	n.forgetDigestsOf(seat)
}

// onNewMemberID begins this node's life under another member id, or as a learner.
func (n *Node) onNewMemberID() {
	n.identity.answered = 0
	n.campaignAfter(n.now, n.cfg.LeasePeriod/4+n.jitter()) // the master's successor goes first
	if n.learner.commit >= n.learner.fetchThrough && !n.learner.rebuilding {
		n.learner.fetchDeadline = Never
	}
}

// entering reports whether a chosen change gives this disk a vote.
func (n *Node) entering() bool {
	return n.locality.setting.Members.Change.Added.Incarnation == n.cfg.Incarnation
}

// hearOfEpoch starts to catch up from a node of a later epoch, even an unknown one: all voters that
// this node knows may be gone. A master with a lease ignores the claim, since its lease ends before
// a later epoch begins.
func (n *Node) hearOfEpoch(env *Envelope) {
	if env.Epoch <= n.members.Epoch || !n.knowsThisDisk(env) || n.now < n.LeaseEnd() {
		return
	}
	p := &n.learner.peers[env.From]
	chosen := env.Epoch - 1
	p.incarnation = env.FromInc
	p.epoch = env.Epoch
	news := env.Epoch > n.members.newestEpoch
	n.members.newestEpoch = max(n.members.newestEpoch, env.Epoch)
	switch {
	case chosen <= n.learner.commit:
	case n.proposer.role == RoleMaster:
		n.onHigherCommit(env.From, chosen)
	case news:
		n.fetchNow(env.From, chosen)
	default:
		n.heardCommit(env.From, chosen)
	}
}

// ahead reports whether a seat was heard to be in a later epoch.
func (n *Node) ahead(seat Seat) bool { return n.learner.peers[seat].epoch > n.members.Epoch }
