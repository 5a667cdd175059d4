package core

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
)

// MemberRequest is an operator's request to change the membership.
//
// A change can outlast the master that starts it, so every request gets an immediate Outcome. As
// long as the Outcome has ReasonPending, the caller repeats the request to the current master.
// Success of a change of voters means that the new voters have chosen an entry, so a removed node
// can safely be shut down.
type MemberRequest struct {
	Op MemberOp
	// Node identifies the node by name. The datacentre, witness flag and address are used only if
	// the node is not yet a member.
	Node Member
	Old  string // name of the voter that MemberOpReplace removes
	// Repeated indicates that an earlier attempt may already have taken effect. If the membership
	// is already in the requested state, the request then succeeds instead of being rejected.
	Repeated bool

	// Call is 0 for a request that only the master accepts. Otherwise it is a random number, which is the same
	// for all repetitions of the request. Any node accepts such a request, and sets Repeated itself (see
	// member_calls.go). Node.EtcdID then holds the listed ID of the member (see reservation.go), and Node.Name is
	// needed only to remove the node that accepts the request.
	Call uint64
	// MaxLearners limits the number of learners after MemberOpReserve, unless it is 0.
	MaxLearners uint8
}

// MemberOp is the operation that a MemberRequest performs.
type MemberOp uint8

// The membership operations.
const (
	// MemberOpAdd adds a learner and promotes it to voter once it has caught up.
	MemberOpAdd MemberOp = 1 + iota
	// MemberOpAddLearner adds a learner that is not promoted automatically.
	MemberOpAddLearner
	// MemberOpPromote makes a learner a voter. It can also return the vote to a node's original
	// disk after a replacement disk has taken it over, and admit a removed disk again (see returningDisk).
	MemberOpPromote
	// MemberOpReplace is like MemberOpAdd, but removes the voter named by MemberRequest.Old in the
	// same change.
	MemberOpReplace
	// MemberOpRemove removes a voter or a learner.
	MemberOpRemove
	// MemberOpReserve adds the node that will arrive from Node.Address. It is promoted if Node.WantsVote is set.
	// The operation needs MemberRequest.Call, and so does MemberOpMove.
	MemberOpReserve
	// MemberOpMove changes the address of a member or a reservation to Node.Address.
	MemberOpMove
)

func (o MemberRequest) wellFormed() bool {
	if o.Call != 0 {
		return len(o.Node.Address) <= MaxAddressBytes
	}
	worksByName := o.Op >= MemberOpAdd && o.Op <= MemberOpRemove
	return worksByName && o.Node.wellFormed() && len(o.Old) <= MaxNameBytes
}

// poll marks the start of the heartbeat round that checks which voters are alive before a
// membership request is accepted. Older responses are not used, because they could include a voter
// that has just failed, and the change could then leave the cluster without a quorum.
type poll struct {
	since  Time // start time of the poll, or 0 if none has started
	commit Instance
}

// MaxRequestedBytes is the maximum encoded size of the membership after adding a node or changing
// an address. It is lower than MaxMembershipBytes to leave space for a change that replaces a lost
// disk.
const MaxRequestedBytes = MaxMembershipBytes - 700

func refused(format string, args ...any) Outcome {
	return refusedFor(fmt.Sprintf(format, args...))
}

func refusedBy(o Obstacle) Outcome { return o.outcome(ReasonRefused) }

func pending(reason string) Outcome { return Outcome{Reason: ReasonPending, Text: reason} }

func (n *Node) onChangeMembers(in ChangeMembers) {
	if in.Request.Call != 0 {
		n.reportOutcome(in.RequestID, n.advanceMemberCall(in.Request))
		return
	}
	first := in.Request
	first.Repeated = false
	if !in.Request.Repeated {
		n.proposer.promotions.begun = first
	}
	inherited := first != n.proposer.promotions.begun
	n.reportOutcome(in.RequestID, n.decideMemberRequest(in.Request, inherited))
}

// decideMemberRequest is like advanceMemberRequest, but a refusal is final. The argument inherited is true if an
// earlier master may have received the request.
//
// That master may have proposed the change without reaching a majority, and a later one could still find and
// choose it. This master therefore first commits a membership of its own, which voids such a proposal (see MembersValue).
func (n *Node) decideMemberRequest(o MemberRequest, inherited bool) Outcome {
	outcome := n.advanceMemberRequest(o)
	mayBeProposed := inherited && o.wellFormed() && n.members.Instance < n.proposer.barrier
	if outcome.Reason == ReasonRefused && mayBeProposed {
		return n.proposeRequested(n.members.Membership)
	}
	return outcome
}

// advanceMemberRequest performs the next step of a membership request and returns its current
// status.
//
// Only a master that is serving reads may report success. Such a master has the latest membership,
// and its barrier proves that the current voters can choose an entry.
func (n *Node) advanceMemberRequest(o MemberRequest) Outcome {
	awaited := n.Awaited()
	blocked := len(awaited) > 0 && len(n.proposer.inFlight) > 0 // an idle master polls the voters instead
	switch {
	case n.proposer.role != RoleMaster:
		return notMaster
	case !o.wellFormed():
		return refusedBy(Obstacle{Kind: ObstacleMalformed})
	case blocked && o.Repeated:
		return Obstacle{Kind: ObstacleDatacentreDown, Datacentre: awaited[0]}.outcome(ReasonPending)
	case blocked:
		return refusedBy(Obstacle{Kind: ObstacleDatacentreDown, Datacentre: awaited[0]})
	case n.changingMembers():
		return pending("a membership change is being committed")
	case n.now >= n.LeaseEnd():
		return pending("the master is not serving requests yet")
	case o.Call != 0:
		return n.advanceListedRequest(o)
	case o.Op == MemberOpRemove:
		return n.remove(o)
	case o.Op == MemberOpPromote && !n.returningDisk(o.Node.Name).IsZero():
		member := *n.members.Find(o.Node.Name)
		member.Joined = n.returningDisk(member.Name)
		return n.proposeRequested(n.members.withUpdated(member))
	case n.members.Voter(o.Node.Name) != nil:
		return n.addExistingVoter(o)
	default:
		return n.addLearner(o)
	}
}

func (n *Node) refusedOneAtATime() Outcome {
	return refusedBy(Obstacle{Kind: ObstacleOtherChange, Node: n.members.Joining})
}

func (n *Node) remove(o MemberRequest) Outcome {
	name := o.Node.Name
	m := n.withRemoval(n.members.Membership, name)
	switch {
	case m.hasReservation(name):
		return n.proposeRequested(n.members.withoutReservation(name))
	case m.Find(name) == nil && o.Repeated:
		return done
	case m.Find(name) == nil:
		return refusedBy(Obstacle{Kind: ObstacleRemoveUnknown, Node: name})
	case m.Voter(name) == nil:
		return n.proposeRequested(m.withoutLearner(name))
	case m.Joining != "":
		return n.refusedOneAtATime()
	}
	m.Change = Change{Removed: name}
	return n.proposeIfViable(o, m, m.Change)
}

// addExistingVoter handles a request to add, promote or substitute a node that is already listed as
// a voter.
func (n *Node) addExistingVoter(o MemberRequest) Outcome {
	name := o.Node.Name
	seat := n.SeatOf(name)
	responsive := n.responsiveVoters(n.now.Add(-n.cfg.LeasePeriod), 0).Has(seat)
	claimed := !responsive && n.hasApplicant(seat)
	disk := n.learner.peers[seat].applicant.disk
	replaced := o.Op == MemberOpReplace && o.Repeated && n.members.Voter(o.Old) == nil
	// The node may already have been added automatically, because all configuration files list it.
	o.Repeated = o.Repeated || o.Op == MemberOpAdd && n.isConfiguredJoiner(name)
	wantsVote := o.Op == MemberOpPromote || o.Op == MemberOpAdd || replaced
	switch {
	case wantsVote && claimed && slices.Contains(n.members.Retired, disk):
		return n.proposeRequested(n.members.withRetired(disk, false))
	case wantsVote && claimed:
		return n.pendingVote(name)
	case !o.Repeated || o.Op == MemberOpAddLearner || o.Op == MemberOpReplace && n.members.Voter(o.Old) != nil:
		return refusedBy(Obstacle{Kind: ObstacleAlreadyVoter, Node: name})
	case !responsive:
		return pending(name + " is now a voter, but has not responded yet")
	default:
		return done
	}
}

// addLearner handles a request for a node that is not a voter. It adds the node as a learner if
// necessary and, unless the operation is MemberOpAddLearner, marks it for promotion.
func (n *Node) addLearner(o MemberRequest) Outcome {
	m := n.members.Membership
	name := o.Node.Name
	if o.Op != MemberOpReplace {
		o.Old = ""
	}
	switch known := m.Find(name) != nil; {
	case o.Op == MemberOpAddLearner && known && o.Repeated:
		return done
	case o.Op == MemberOpAddLearner && known:
		return refusedBy(Obstacle{Kind: ObstacleAlreadyLearner, Node: name})
	case m.Joining == name && m.Replaces == o.Old:
		return n.pendingVote(name)
	case m.Joining == name && o.Op == MemberOpPromote && o.Repeated:
		// The first attempt has admitted a removed disk again, with which the node now replaces a voter.
		return n.pendingVote(name)
	case o.Op == MemberOpAdd && m.Replaces == "" && n.isConfiguredJoiner(name) && n.isConfiguredJoiner(m.Joining):
		// The configuration file lists both new nodes, so wait for the current one to be added
		// first.
		return n.pendingVote(m.Joining)
	case m.Joining != "":
		return n.refusedOneAtATime()
	case o.Op == MemberOpReplace && m.Voter(o.Old) == nil:
		return refusedBy(Obstacle{Kind: ObstacleNotVoter, Node: o.Old})
	case o.Op == MemberOpPromote && !known && o.Node.Address == "" && n.SeatOf(name) == NoSeat:
		return refusedBy(Obstacle{Kind: ObstaclePromoteUnknown, Node: name})
	case !known:
		added := Member{Name: name, Datacentre: o.Node.Datacentre, Witness: o.Node.Witness, Address: o.Node.Address}
		m.Learners = withMember(m.Learners, n.newMember(added))
	}
	if reason := m.whyCannotAdd(*m.Find(name), o.Old); reason != nil {
		return refusedBy(*reason)
	}
	if o.Op == MemberOpAddLearner {
		return n.proposeRequested(m)
	}
	m.Joining = name
	m.Replaces = o.Old
	return n.proposeIfViable(o, m, Change{Removed: o.Old, Added: *m.Find(name)})
}

// whyCannotAdd returns the reason why a new member cannot be added, or nil if it can. m must already
// include the new member. old names the voter being replaced, whose address the new member may
// reuse.
func (m Membership) whyCannotAdd(added Member, old string) *Obstacle {
	for _, v := range slices.Concat(m.Voters, m.Learners) {
		if v.Address != "" && v.Address == added.Address && v.Name != added.Name && v.Name != old {
			return &Obstacle{Kind: ObstacleSameAddress, Node: added.Name, Other: v.Name}
		}
	}
	if !m.wellFormed() || m.encodedBytes() > MaxRequestedBytes {
		return &Obstacle{Kind: ObstacleTooLarge}
	}
	return nil
}

func (n *Node) pendingVote(name string) Outcome {
	o := n.obstacleToVote(name)
	o.Applicant = name
	return o.outcome(ReasonPending)
}

// proposeRequested proposes m if a membership can be proposed now. Unless m is too large, the
// Outcome is pending either way, so the caller repeats the request until the change has taken
// effect.
func (n *Node) proposeRequested(m Membership) Outcome {
	if m.encodedBytes() > MaxMembershipBytes {
		return refusedBy(Obstacle{Kind: ObstacleTooLarge})
	}
	if n.mayProposeMembers() {
		n.proposeMembers(m)
	}
	return pending("a membership change is being committed")
}

// proposeIfViable proposes m if the cluster would remain available after the change c. It sends a
// fresh round of heartbeats to determine which voters are alive, and rejects the request if too few
// respond within half a lease period.
func (n *Node) proposeIfViable(o MemberRequest, m Membership, c Change) Outcome {
	if reason := n.whyUnviable(c, n.identity.voters); reason != nil {
		return refusedBy(*reason)
	}
	p := &n.proposer.promotions.poll
	if !o.Repeated || p.since == 0 || n.now > p.since.Add(2*n.cfg.LeasePeriod) {
		*p = poll{n.now, n.learner.commit}
		n.lease.heartbeatAt = n.now
	}
	switch reason := n.whyUnviableNow(c, n.responsiveVoters(p.since, p.commit)); {
	case reason == nil:
		return n.proposeRequested(m)
	case n.now < p.since.Add(n.cfg.LeasePeriod/2):
		return pending("the master is checking which voters are up")
	default:
		return refusedBy(*reason)
	}
}

// responsiveVoters returns the master and the voters that are alive and up to date. A voter is
// alive if it granted a heartbeat that was sent no earlier than since. It is up to date if its log
// is at most one pipeline window (alpha instances) short of the given instance.
func (n *Node) responsiveVoters(since Time, holding Instance) SeatSet {
	seats := SeatSet(0).With(n.cfg.Self)
	for _, seat := range n.identity.otherVoters {
		if p := &n.proposer.progress[seat]; p.grantedAt != 0 && p.grantedAt >= since && p.match+n.alpha() >= holding {
			seats = seats.With(seat)
		}
	}
	return seats
}

// whyUnviable returns the reason why the cluster could not commit the change c or could not operate
// afterwards, or nil if it could. It assumes that only the voters in up and the added voter are
// running.
func (n *Node) whyUnviable(c Change, up SeatSet) *Obstacle {
	after := n.members.withChange(c)
	live := slices.DeleteFunc(slices.Clone(after.Voters), func(v Member) bool { return v.Name != c.Added.Name && !up.Has(n.SeatOf(v.Name)) })
	down := namesOf(slices.DeleteFunc(slices.Clone(n.members.Voters), func(v Member) bool { return up.Has(n.SeatOf(v.Name)) }))
	switch {
	case len(after.Voters) == 0:
		return &Obstacle{Kind: ObstacleLastVoter, Node: c.Removed}
	case len(after.Voters) > max(MaxVoters, len(n.members.Voters)):
		return &Obstacle{Kind: ObstacleTooManyVoters}
	case !n.electionQuorum().Met(up):
		return &Obstacle{Kind: ObstacleNoQuorum, Down: down}
	case 2*len(live) <= len(after.Voters):
		return &Obstacle{Kind: ObstacleNoQuorumAfter, Down: down,
			Have: uint64(len(live)), Total: uint64(len(after.Voters))}
	case !slices.ContainsFunc(live, n.mayLead):
		return &Obstacle{Kind: ObstacleNoCandidate}
	case n.identity.genesis.Rule == RuleLocality:
		before := slices.DeleteFunc(slices.Clone(n.members.Voters), func(v Member) bool { return slices.Contains(down, v.Name) })
		return cmp.Or(n.whyDatacentreUnviable(after.Voters, live), n.whyDatacentreUnviable(n.members.Voters, before))
	default:
		return nil
	}
}

// whyUnviableNow is like whyUnviable, but if the change removes the current master, it also
// requires another node that can take over. That can be the added voter, if it is allowed to become
// master, or a running voter that has reported being ready to lead. The report is needed because a
// voter's own configuration file may prevent it from becoming master.
func (n *Node) whyUnviableNow(c Change, up SeatSet) *Obstacle {
	ready := func(seat Seat) bool { return up.Has(seat) && n.proposer.progress[seat].ready }
	addsCandidate := c.Added.Name != "" && n.mayLead(c.Added)
	led := c.Removed != n.NameOf(n.cfg.Self) || addsCandidate || slices.ContainsFunc(n.identity.otherVoters, ready)
	if reason := n.whyUnviable(c, up); reason != nil || led {
		return reason
	}
	return &Obstacle{Kind: ObstacleNoSuccessor}
}

// whyDatacentreUnviable returns the reason why the voters could not form a quorum that includes
// every required datacentre, or nil if they could. It assumes that only the voters in live are
// running.
func (n *Node) whyDatacentreUnviable(voters, live []Member) *Obstacle {
	for _, v := range voters {
		dc := v.Datacentre
		switch {
		case dc == "":
			return &Obstacle{Kind: ObstacleNoDatacentre, Node: v.Name}
		case !slices.ContainsFunc(voters, func(w Member) bool { return w.Datacentre == dc && !w.Witness }):
			return &Obstacle{Kind: ObstacleOnlyWitness, Datacentre: dc, Node: v.Name}
		case !n.locality.setting.Has(dc) && !slices.ContainsFunc(live, func(w Member) bool { return w.Datacentre == dc }):
			return &Obstacle{Kind: ObstacleDatacentreDown, Datacentre: dc}
		}
	}
	return nil
}

// mayLead reports whether v is allowed to become master according to the membership and the local
// configuration file. For a node that is not yet a voter, it also considers that node's own
// configuration, as stated in its Report.
func (n *Node) mayLead(v Member) bool {
	seat := n.SeatOf(v.Name)
	if seat != NoSeat && (n.Witness(seat) || n.voter(seat) == nil && n.hasApplicant(seat) && !n.learner.peers[seat].applicant.MayLead) {
		return false
	}
	return !v.Witness && n.cfg.allowsMaster(seat)
}

// Scripts written for the original Arakoon add a node by listing it in every configuration file and
// restarting the nodes. The master treats this as an implicit MemberOpAdd request. It does so once
// the new node has caught up, and both that node and all voters have reported the same list of
// configured voters as the master's. Initial voters and recently removed nodes are never added back
// in this way.

// peerConfig records the hash of the voter list in a peer's configuration file (see voterHash).
type peerConfig struct {
	voters uint64
	seenAt Time // when the peer last reported the hash, or 0 if never
}

// promoteListed starts adding a node that has caught up and is listed as a voter in all configuration
// files. As a side effect, it probes the peers for their current configuration.
func (n *Node) promoteListed() {
	if n.members.Joining != "" || n.changingVoters() {
		return
	}
	for _, s := range n.members.configured {
		seat := n.SeatOf(s.Name)
		if seat == NoSeat || !n.hasApplicant(seat) || n.members.Find(s.Name) != nil || !n.isConfiguredJoiner(s.Name) || n.members.WasRemoved(s.Name) {
			continue
		}
		if n.whyNotCaughtUp(s.Name) == nil && n.configsAgree(n.identity.voters.With(seat)) && n.proposeListed(s) {
			return
		}
	}
}

// isConfiguredJoiner reports whether the local configuration file lists the named node as a voter
// although it is not one of the cluster's initial voters.
func (n *Node) isConfiguredJoiner(name string) bool {
	return n.identity.genesis.Membership().Voter(name) == nil &&
		slices.ContainsFunc(n.members.configured, func(s SeatConfig) bool { return s.Name == name && !s.Learner })
}

// configsAgree reports whether all the given nodes have, within the last half lease period,
// reported the same list of configured voters as this node's. It also probes them again, because
// any of them may restart with a different configuration file.
func (n *Node) configsAgree(seats SeatSet) bool {
	agree := true
	own := n.voterHash()
	for seat := range Seat(len(n.cfg.Seats)) {
		if f := n.learner.peers[seat].config; seats.Has(seat) && seat != n.cfg.Self {
			recent := f.seenAt != 0 && n.now <= f.seenAt.Add(n.cfg.LeasePeriod/2)
			agree = agree && recent && f.voters == own
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		}
	}
	return agree
}

// proposeListed proposes adding the node s from the configuration file as a learner that will be
// promoted to voter, and reports whether it did. It applies the same checks as an operator's
// request to add a node. To determine which voters are alive, it uses the heartbeat responses of
// the last half lease period instead of starting a new round.
func (n *Node) proposeListed(s SeatConfig) bool {
	m := n.members.Membership
	added := n.newMember(Member{Name: s.Name, Datacentre: s.Datacentre, Witness: s.Witness, Address: s.Address})
	m.Learners = withMember(m.Learners, added)
	m.Joining = s.Name
	up := n.responsiveVoters(n.now.Add(-n.cfg.LeasePeriod/2), 0)
	if !n.mayProposeMembers() || m.whyCannotAdd(added, "") != nil || n.whyUnviable(Change{Added: added}, up) != nil {
		return false
	}
	n.proposeMembers(m)
	return true
}

// removedPrefix marks the entries of Membership.Retired that represent removed node names rather
// than disks.
const removedPrefix = "removed:"

// removedName returns the entry of Membership.Retired that represents a removed node name. Older
// binaries treat the entry as the incarnation of a disk that does not exist, which is harmless.
func removedName(name string) Incarnation {
	return Incarnation(binary.LittleEndian.AppendUint64([]byte(removedPrefix), NameID(name)))
}

func isRemovedName(entry Incarnation) bool { return bytes.HasPrefix(entry[:], []byte(removedPrefix)) }
