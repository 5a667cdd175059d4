package core

import "math"

// This file implements the transition from one set of voters to the next (tla/TLogProof.tla, and
// Paxos Made Simple, section 3). A change that is chosen at instance j takes effect at the boundary
// j+delta:
//
//	instance   j        j+1 … j+alpha      … j+delta-1 | j+delta
//	value      change   updates, no-ops    no-ops      | barrier, updates
//	voters     old voters, in the old ballot           | new voters, in a new ballot
//
// No node proposes more than delta instances beyond its commit index, so any node that proposes at
// or after the boundary has already committed the change. Without this limit, the old and the new
// voters could choose different values for the same instance.
//
// The instances between two boundaries form an epoch. Every ballot belongs to a single epoch, so a
// promise, vote or lease grant is never counted towards two different sets of voters.

// members holds the membership that this node currently uses, which is the membership in force for
// the instance after its commit index. It is updated after each input has been processed.
type members struct {
	Membership
	witnesses  SeatSet
	configured []SeatConfig // nodes listed in the configuration file
	// departed is the voter that was removed by the last change. If it was the master, it may still
	// need to transfer leadership.
	departed Member
	// newestEpoch identifies the most recent set of voters that any peer has reported.
	newestEpoch   Instance
	resumedBallot Ballot // ballot in which the master seeks re-election after a change of voters
	reportAt      Time   // when to send the next progress report to the master
	removal       removalNotice
	memberAt      Instance     // highest commit index in a ReportReply to this process
	calls         []memberCall // the most recent calls, oldest first
	heldID        uint64       // see Envelope.HeldID
}

// Membership returns the membership as of this node's commit index. It returns the zero Membership
// if the node has not joined a cluster.
func (n *Node) Membership() Membership { return n.members.Membership }

// changingVoters reports whether a change of voters has been chosen but is not yet in force.
func (n *Node) changingVoters() bool { return n.locality.setting.Members.Change.From != 0 }

// changingMembers reports whether this master has a membership entry in flight, or a change of voters is
// not yet in force.
func (n *Node) changingMembers() bool { return n.changingVoters() || n.kindInFlight(KindMembers) }

// boundary returns the instance at which the pending change of voters takes effect, or the maximum
// Instance if no change is pending.
func (n *Node) boundary() Instance {
	if !n.changingVoters() {
		return math.MaxUint64
	}
	return n.locality.setting.Members.Change.From
}

// proposable returns the highest instance that this node may propose. All instances up to it are
// known to be decided by the voters that elected this node.
//
// Later instances may be decided by a different set of voters. Majorities of the two sets need not
// overlap, so proposing there could let two different values be chosen
// (TLogProof rules no-window and boundary-ignored).
func (n *Node) proposable() Instance {
	return min(n.learner.commit+n.identity.genesis.ChangeDelay(), n.boundary()-1)
}

// pastUpdates reports whether a change of voters is pending and no more client updates can be
// chosen before it takes effect.
//
// The remaining instances need only a simple majority, even if quorums normally include every
// datacentre. Otherwise a datacentre outage at this point would block the log, because no instance
// would be left for the entry that exempts the datacentre.
func (n *Node) pastUpdates() bool {
	return n.changingVoters() && n.learner.commit >= n.locality.setting.Members.Instance+n.alpha()
}

// fillToBoundary proposes no-ops for the instances that remain before a change of voters takes
// effect. It does so in two rounds, because a datacentre outage may block the first round. Until
// that round is chosen, the later instances stay free for an entry that exempts the datacentre from
// the quorum.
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

// acceptsNoops reports whether this acceptor may accept the no-ops that fill the log before a
// change of voters. commit is the master's commit index.
//
// The master proposes the no-ops in two rounds (see fillToBoundary). If quorums must include every
// datacentre, the acceptor must first reach commit or commit the first round. Otherwise it could
// become master during a datacentre outage and be unable to choose the first round again. The
// second round would then occupy the instances that are needed to exempt the datacentre.
func (n *Node) acceptsNoops(commit Instance) bool {
	return n.identity.genesis.Rule != RuleLocality || n.learner.commit >= commit || n.pastUpdates()
}

// followMembership applies any membership change that was committed while processing the current
// input.
//
// It must run in the same Step, so that the master's lease is revoked before the new commit index
// is sent to any peer. Otherwise the new voters could elect a master and commit updates while the
// old master still served reads (TLogProof rule lease-goes-on).
//
// A faulty peer can alter the voters within an epoch, through a snapshot or the first membership entry. Such
// a change also ends the ballot, because this node may have lost the member ID on which its role depends.
func (n *Node) followMembership() {
	n.settleSetting()
	switch m := &n.locality.setting.Members; {
	case n.identity.genesis == nil:
	case m.Epoch != n.members.Epoch, m.Instance != n.members.Instance && !m.sameVoters(n.members.Membership):
		n.crossBoundary()
	case m.Instance != n.members.Instance:
		n.seatMembers()
	}
}

// settleSetting puts the pending change of voters into effect once all earlier instances are known
// to be chosen. After log corruption, the stored cluster setting can be newer than the commit
// index, so the later of the two is used.
func (n *Node) settleSetting() {
	s := &n.locality.setting
	if next := max(n.learner.commit, s.Instance) + 1; s.Members.Change.dueAt(next) {
		*s = s.InForce(next)
	}
}

// crossBoundary permanently leaves the current ballot and switches to the new set of voters. A
// master that remains a voter normally campaigns again immediately. Otherwise it transfers
// leadership to one of the new voters.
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

// nextLeader returns the node that should campaign first after a change of voters. The current
// master is chosen if it remains a voter, unless a leadership transfer is in progress and a
// successor is ready. The next choice is the ready voter with the longest log, and then any voter
// that is allowed to become master. If there is no such voter, the result is the current master.
func (n *Node) nextLeader() Seat {
	best := NoSeat
	fallback := n.cfg.Self
	h := &n.proposer.handOver
	for _, v := range n.locality.setting.Members.Voters {
		switch seat := n.SeatOf(v.Name); {
		case seat == n.cfg.Self || seat == NoSeat || !n.mayLead(v):
		case n.whyNotSuccessor(seat) != "" || h.active && !h.allows(seat):
			if fallback == n.cfg.Self || v.ID == n.locality.setting.Members.LastID {
				fallback = seat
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
		return fallback
	}
}

// enterEpoch switches to the new set of voters and announces the switch with a Report to both the
// old and the new voters. The Report prompts lagging nodes to catch up, and prompts a candidate to
// resend any Prepare that this node dropped before the switch. No Report is sent if the voters are
// known to have changed again.
func (n *Node) enterEpoch() {
	assert(n.proposer.role < RolePreCandidate, "every ballot belongs to a single epoch")
	old := n.members.Membership
	oldSeats := n.identity.voters
	oldID := n.identity.member
	n.seatMembers()
	n.members.departed = Member{}
	for _, v := range old.Voters {
		if current := n.members.Voter(v.Name); current == nil || current.ID != v.ID {
			n.members.departed = v
			n.forgetVoter(n.SeatOf(v.Name))
		}
	}
	n.proposer.role = n.passiveRole()
	if n.identity.member != oldID {
		n.onNewMemberID()
	}
	// Check again whether this node's disk was restored from an older copy. A new voter may be the
	// only node that has a record of this node's acknowledgements.
	n.identity.probeAt = n.now
	n.noteAllAdopted()
	n.clearUnverifiedIfAlone()
	n.saveHardState()
	n.trace(Event{Action: ActSwitch, Instance: n.members.Epoch})
	if n.members.Epoch >= n.members.newestEpoch { // stay silent while replaying old changes of voters
		n.sendReport(oldSeats | n.identity.voters)
	}
}

// forgetVoter discards the state kept about a voter that has been removed or replaced. If the old
// voter's acknowledgements were reported to its replacement, the replacement would wrongly conclude
// that its disk had been rolled back.
func (n *Node) forgetVoter(seat Seat) {
	if seat == NoSeat || seat == n.cfg.Self {
		return
	}
	p := &n.learner.peers[seat]
	p.acked = Acknowledged{}
	p.vote = peerVote{}
	p.applicant = applicant{}
	n.forgetDigestsOf(seat)
}

// onNewMemberID resets the timers and restarts the check for a rolled-back disk. It is called when
// this node has received a new member ID or has become a learner.
func (n *Node) onNewMemberID() {
	n.identity.probeReplies = 0
	// Delay this node's campaign, so that the successor chosen by the master goes first.
	n.campaignAfter(n.now, n.cfg.LeasePeriod/4+n.jitter())
	if n.learner.commit >= n.learner.fetchThrough && !n.learner.rebuilding {
		n.learner.fetchDeadline = Never
	}
}

// entering reports whether this node will become a voter through a membership change that is chosen
// but not yet in effect.
func (n *Node) entering() bool {
	return n.locality.setting.Members.Change.Added.Incarnation == n.cfg.Incarnation
}

// noteEpoch starts catching up from the sender of a message if the sender has a newer set of voters
// than this node. The sender does not have to be a known member, because all voters known to this
// node may have been replaced. A master that is serving reads skips this check, because its lease
// always ends before new voters take over.
func (n *Node) noteEpoch(env *Envelope) {
	if env.Epoch <= n.members.Epoch || !n.matchesClusterAndDisk(env) || n.now < n.LeaseEnd() {
		return
	}
	p := &n.learner.peers[env.From]
	chosen := env.Epoch - 1
	p.incarnation = env.FromInc
	p.epoch = env.Epoch
	isNewEpoch := env.Epoch > n.members.newestEpoch
	n.members.newestEpoch = max(n.members.newestEpoch, env.Epoch)
	switch {
	case chosen <= n.learner.commit:
	case n.proposer.role == RoleMaster:
		n.onHigherCommit(env.From, chosen)
	case isNewEpoch:
		n.fetchNow(env.From, chosen)
	default:
		n.notePeerCommit(env.From, chosen)
	}
}

// ahead reports whether the given peer is known to have a newer set of voters than this node.
func (n *Node) ahead(seat Seat) bool { return n.learner.peers[seat].epoch > n.members.Epoch }
