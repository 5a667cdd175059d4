package core

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"
)

// Order is what an operator wants of the membership. It outlasts the master that takes it, so it
// is answered at once, and repeated to whichever node leads for as long as its Outcome has ReasonPending.
// Done means that the new voters have chosen an entry: a node that left may be switched off.
type MemberRequest struct {
	Op   MemberOp
	Node Member // its name; for a node that is no member yet also datacentre, witness and address
	Old  string // the voter that MemberOpReplace lets go
	// Repeated says that an earlier try may have been taken: what is so already is done, not refused.
	Repeated bool
}

// Verb says what an Order does.
type MemberOp uint8

// The verbs.
const (
	MemberOpAdd        MemberOp = 1 + iota // a learner that gets a vote once it is ready
	MemberOpAddLearner                     // a learner that stays one
	MemberOpPromote                        // a vote for a learner, or for a disk that was replaced and is back
	MemberOpReplace                        // as MemberOpAdd, and Old leaves by the same change
	MemberOpRemove                         // a voter or a learner
)

// poll is a round of heartbeats that began after an order came. An older answer would count a
// voter that has just failed, and the order could leave no quorum.
type poll struct {
	since  Time // 0: none
	commit Instance
}

// maxOrderedBytes bounds the membership that orders lead to: the change that replaces a lost disk
// must still fit.
const maxOrderedBytes = MaxMembershipBytes - 700

var reasonTooLong = fmt.Sprintf("a cluster has at most %d members, whose names and addresses take at most %d bytes: make room with arakoon member remove",
	MaxMembers, maxOrderedBytes)

func refused(format string, args ...any) Outcome {
	return refusedFor(fmt.Sprintf(format, args...))
}

func pending(reason string) Outcome { return Outcome{Reason: ReasonPending, Text: reason} }

func (n *Node) onChangeMembers(in ChangeMembers) {
	n.answerOperator(in.RequestID, n.advanceOrder(in.Request))
}

// advanceOrder takes the next step towards an order. Only a master that serves answers for the membership:
// it has the newest, and its barrier is an entry that these voters have chosen.
func (n *Node) advanceOrder(o MemberRequest) Outcome {
	switch awaited := n.Awaited(); {
	case n.proposer.role != RoleMaster:
		return notMaster
	case !n.membersMayChange():
		return refusedFor(n.reasonOldVersion())
	case !o.Node.wellFormed() || o.Op < MemberOpAdd || o.Op > MemberOpRemove || len(o.Old) > MaxNameBytes:
		return refused("an order needs a verb and a name of at most %d bytes; an address has at most %d, a datacentre %d: see arakoon member --help",
			MaxNameBytes, MaxAddressBytes, MaxDatacentreBytes)
	case len(awaited) > 0 && o.Repeated:
		return pending(reasonAwaited(awaited[0]))
	case len(awaited) > 0:
		return refusedFor(reasonAwaited(awaited[0]))
	case n.changingVoters() || n.kindInFlight(KindMembers):
		return pending("a change is being written to the log")
	case n.now >= n.LeaseEnd():
		return pending("the master doesn't serve yet")
	case o.Op == MemberOpRemove:
		return n.remove(o)
	case n.members.Voter(o.Node.Name) != nil:
		return n.addExistingVoter(o)
	default:
		return n.addLearner(o)
	}
}

func (n *Node) reasonOldVersion() string {
	version, _ := n.Version()
	return fmt.Sprintf("the cluster speaks version %d, and members can change from version %d on: start the new build on all nodes; arakoon status shows which lack it",
		version, membersVersion)
}

func reasonAwaited(datacentre string) string {
	return fmt.Sprintf("updates need datacentre %s, where no voter answers: bring one back, or arakoon cluster locality waive %[1]s", datacentre)
}

func (n *Node) refusedOneAtATime() Outcome {
	return refused("one change at a time: %s is still to get its vote. Wait for it (arakoon member ls), or give up with arakoon member remove %[1]s", n.members.Joining)
}

func (n *Node) remove(o MemberRequest) Outcome {
	name := o.Node.Name
	m := n.members.retiring(removedName(name), true)
	switch {
	case m.Find(name) == nil && o.Repeated:
		return done
	case m.Find(name) == nil:
		return refused("%s is no member: arakoon member ls lists them", name)
	case m.Voter(name) == nil:
		return n.proposeOrder(m.withoutLearner(name))
	case m.Joining != "":
		return n.refusedOneAtATime()
	}
	m.Change = Change{Removed: name}
	return n.proposeOrderIfViable(o, m, m.Change)
}

// addExistingVoter answers an order to add a node that is among the voters.
func (n *Node) addExistingVoter(o MemberRequest) Outcome {
	name, seat := o.Node.Name, n.SeatOf(o.Node.Name)
	answers := n.answering(n.now.Add(-n.cfg.LeasePeriod), 0).Has(seat)
	claimed := !answers && n.hasApplicant(seat)
	disk := n.learner.peers[seat].applicant.disk
	replaced := o.Op == MemberOpReplace && o.Repeated && n.members.Voter(o.Old) == nil
	o.Repeated = o.Repeated || o.Op == MemberOpAdd && n.listedLater(name) // the files may have been faster
	wantsVote := o.Op == MemberOpPromote || o.Op == MemberOpAdd || replaced
	switch {
	case wantsVote && claimed && slices.Contains(n.members.Retired, disk):
		return n.proposeOrder(n.members.retiring(disk, false))
	case wantsVote && claimed:
		return n.pendingVote(name)
	case !o.Repeated || o.Op == MemberOpAddLearner || o.Op == MemberOpReplace && n.members.Voter(o.Old) != nil:
		return refused("%s is a voter already (arakoon member ls). Another machine or disk gets its vote by starting under that name, once the old one is off", name)
	case !answers:
		return pending(name + " is a voter now, and has not answered yet")
	default:
		return done
	}
}

// addLearner makes a learner of a node that is no voter, and notes that it is to get a vote, if so.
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
		return refused("%s is a learner already: arakoon member promote %[1]s gives it a vote", name)
	case m.Joining == name && m.Replaces == o.Old:
		return n.pendingVote(name)
	case o.Op == MemberOpAdd && m.Replaces == "" && n.listedLater(name) && n.listedLater(m.Joining): // the files add both in turn
		return n.pendingVote(m.Joining)
	case m.Joining != "":
		return n.refusedOneAtATime()
	case o.Op == MemberOpReplace && m.Voter(o.Old) == nil:
		return refused("%s is no voter: arakoon member ls lists them", o.Old)
	case o.Op == MemberOpPromote && !known && o.Node.Address == "" && n.SeatOf(name) == NoSeat:
		return refused("%s is no member: arakoon member add %[1]s makes it one", name)
	case !known:
		m.Learners = withMember(m.Learners, Member{Name: name, Datacentre: o.Node.Datacentre, Witness: o.Node.Witness, Address: o.Node.Address})
	}
	if reason := m.whyCannotAdd(*m.Find(name), o.Old); reason != "" {
		return refusedFor(reason)
	}
	if o.Op == MemberOpAddLearner {
		return n.proposeOrder(m)
	}
	m.Joining = name
	m.Replaces = o.Old
	return n.proposeOrderIfViable(o, m, Change{Removed: o.Old, Added: *m.Find(name)})
}

// whyCannotAdd says why m, which lists a new member that may replace old, is not allowed; "" if it
// is.
func (m Membership) whyCannotAdd(added Member, old string) string {
	for _, v := range slices.Concat(m.Voters, m.Learners) {
		if v.Address != "" && v.Address == added.Address && v.Name != added.Name && v.Name != old {
			return fmt.Sprintf("%s has the address of %s: correct its section, or arakoon member replace %[2]s %[1]s", added.Name, v.Name)
		}
	}
	if !m.wellFormed() || m.encodedBytes() > maxOrderedBytes {
		return reasonTooLong
	}
	return ""
}

func (n *Node) pendingVote(name string) Outcome {
	return pending(name + ": " + cmp.Or(n.whyNoVoteYet(name), awaitsEntry))
}

// proposeOrder proposes a membership if that is possible now; the operator repeats the order.
func (n *Node) proposeOrder(m Membership) Outcome {
	if m.encodedBytes() > MaxMembershipBytes {
		return refusedFor(reasonTooLong)
	}
	if n.mayProposeMembers() {
		n.proposeMembers(m)
	}
	return pending("a change is being written to the log")
}

// proposeOrderIfViable proposes m if the cluster can go on after change c, with the voters that answer
// within half a lease period from now.
func (n *Node) proposeOrderIfViable(o MemberRequest, m Membership, c Change) Outcome {
	if reason := n.whyUnviable(c, n.identity.voters); reason != "" {
		return refusedFor(reason)
	}
	p := &n.proposer.admissions.poll
	if !o.Repeated || p.since == 0 || n.now > p.since.Add(2*n.cfg.LeasePeriod) {
		*p, n.lease.heartbeatAt = poll{n.now, n.learner.commit}, n.now
	}
	switch reason := n.whyUnviableNow(c, n.answering(p.since, p.commit)); {
	case reason == "":
		return n.proposeOrder(m)
	case n.now < p.since.Add(n.cfg.LeasePeriod/2):
		return pending("the master asks which voters are up")
	default:
		return refusedFor(reason)
	}
}

// answering returns this master and the voters that have granted a round which left at since or
// later, and that hold an instance, to within a window.
func (n *Node) answering(since Time, holding Instance) SeatSet {
	seats := SeatSet(0).With(n.cfg.Self)
	for _, seat := range n.identity.otherVoters {
		if p := &n.proposer.progress[seat]; p.grantedAt != 0 && p.grantedAt >= since && p.match+n.alpha() >= holding {
			seats = seats.With(seat)
		}
	}
	return seats
}

// whyUnviable says why the cluster could not make a change, or not go on after it, if only these
// voters and the one that enters are up; "" if it could.
func (n *Node) whyUnviable(c Change, up SeatSet) string {
	after := n.members.withChange(c)
	live := slices.DeleteFunc(slices.Clone(after.Voters), func(v Member) bool { return v.Name != c.Added.Name && !up.Has(n.SeatOf(v.Name)) })
	down := namesOf(slices.DeleteFunc(slices.Clone(n.members.Voters), func(v Member) bool { return up.Has(n.SeatOf(v.Name)) }))
	switch {
	case len(after.Voters) == 0:
		return fmt.Sprintf("%s is the last voter: arakoon member replace %[1]s NEW moves the cluster to another node", c.Removed)
	case len(after.Voters) > max(MaxVoters, len(n.members.Voters)):
		return fmt.Sprintf("a cluster has at most %d voters: arakoon member replace, or arakoon member add --learner", MaxVoters)
	case !n.electionQuorum().Met(up):
		return fmt.Sprintf("no live quorum: no answer from %s. Bring them back; arakoon status shows what they lack", strings.Join(down, ", "))
	case 2*len(live) <= len(after.Voters):
		return fmt.Sprintf("no live quorum would be left: %d of %d voters, with %s down or behind. Bring that back, or first arakoon member remove %s",
			len(live), len(after.Voters), strings.Join(down, ", "), down[0])
	case !slices.ContainsFunc(live, n.mayLead):
		return "no live node that may lead would be left: witnesses can't, nor those that master = … leaves out. Change that option, or first arakoon member add another node"
	case n.identity.genesis.Rule == RuleLocality:
		before := slices.DeleteFunc(slices.Clone(n.members.Voters), func(v Member) bool { return slices.Contains(down, v.Name) })
		return cmp.Or(n.whyDatacentreUnviable(after.Voters, live), n.whyDatacentreUnviable(n.members.Voters, before))
	default:
		return ""
	}
}

// whyUnviableNow is whyUnviable for voters that have answered. If this master leaves, another node must have
// said that it could lead: its own file may forbid what the log allows.
func (n *Node) whyUnviableNow(c Change, up SeatSet) string {
	ready := func(seat Seat) bool { return up.Has(seat) && n.proposer.progress[seat].ready }
	led := c.Removed != n.NameOf(n.cfg.Self) || c.Added.Name != "" && n.mayLead(c.Added) || slices.ContainsFunc(n.identity.otherVoters, ready)
	if reason := n.whyUnviable(c, up); reason != "" || led {
		return reason
	}
	return "no other node is ready to lead: arakoon status shows which lag, or have a file that doesn't let them"
}

// whyDatacentreUnviable says which datacentre of these voters could not do what the locality rule asks.
func (n *Node) whyDatacentreUnviable(voters, live []Member) string {
	for _, v := range voters {
		dc := v.Datacentre
		switch {
		case dc == "":
			return fmt.Sprintf("quorum_rule = locality needs a datacentre for every voter: write one into the section of %s, then arakoon member add it anew", v.Name)
		case !slices.ContainsFunc(voters, func(w Member) bool { return w.Datacentre == dc && !w.Witness }):
			return fmt.Sprintf("datacentre %s would have no full voter, only the witness %s: first arakoon member add a full one there, or remove the witness", dc, v.Name)
		case !n.locality.setting.Has(dc) && !slices.ContainsFunc(live, func(w Member) bool { return w.Datacentre == dc }):
			return reasonAwaited(dc)
		}
	}
	return ""
}

// mayLead reports whether a voter could be master, by the log, by this node's file and, if it is
// yet to enter, by its own.
func (n *Node) mayLead(v Member) bool {
	seat := n.SeatOf(v.Name)
	if seat != NoSeat && (n.Witness(seat) || n.voter(seat) == nil && n.hasApplicant(seat) && !n.learner.peers[seat].applicant.MayLead) {
		return false
	}
	return !v.Witness && n.cfg.allowsMaster(seat)
}

// Arakoon's scripts add a node by writing it into every file and restarting the nodes. A master takes
// that for an order to add it, once the node has caught up and all voters, and the node itself, have
// said that their files list the same voters as the master's. From there on it is as after MemberOpAdd.

// heardFile is the list of voters in a peer's file, as its voterHash.
type heardFile struct {
	voters  uint64
	heardAt Time // 0: never
}

// admitListed proposes that a node gets a vote because all files list it, or asks for the files.
func (n *Node) admitListed() {
	if !n.membersMayChange() || n.members.Joining != "" || n.changingVoters() {
		return
	}
	for _, s := range n.members.file {
		seat := n.SeatOf(s.Name)
		if seat == NoSeat || !n.hasApplicant(seat) || n.members.Find(s.Name) != nil || !n.listedLater(s.Name) || n.wasRemoved(s.Name) {
			continue
		}
		if n.whyNotCaughtUp(s.Name) == "" && n.filesAgree(n.identity.voters.With(seat)) && n.proposeListed(s) {
			return
		}
	}
}

// listedLater reports whether this node's file lists a voter of that name which is no founder.
func (n *Node) listedLater(name string) bool {
	return n.identity.genesis.Membership().Voter(name) == nil &&
		slices.ContainsFunc(n.members.file, func(s SeatConfig) bool { return s.Name == name && !s.Learner })
}

// filesAgree reports whether these nodes have lately told the list of voters that this node's file
// has. It asks them again, since any of them may restart with another file.
func (n *Node) filesAgree(seats SeatSet) bool {
	agree := true
	own := n.voterHash()
	for seat := range Seat(len(n.cfg.Seats)) {
		if f := n.learner.peers[seat].file; seats.Has(seat) && seat != n.cfg.Self {
			agree = agree && f.voters == own && f.heardAt != 0 && n.now <= f.heardAt.Add(n.cfg.LeasePeriod/2)
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		}
	}
	return agree
}

// proposeListed makes a node of the file the learner that gets a vote, unless an order to add it would
// be refused.
func (n *Node) proposeListed(s SeatConfig) bool {
	m := n.members.Membership
	added := Member{Name: s.Name, Datacentre: s.Datacentre, Witness: s.Witness, Address: s.Address}
	m.Learners = withMember(m.Learners, added)
	m.Joining = s.Name
	up := n.answering(n.now.Add(-n.cfg.LeasePeriod/2), 0)
	if !n.mayProposeMembers() || m.whyCannotAdd(added, "") != "" || n.whyUnviable(Change{Added: added}, up) != "" {
		return false
	}
	n.proposeMembers(m)
	return true
}

// wasRemoved reports whether an order took the node of that name out. Files that still list it don't
// bring it back, whatever disk it has.
func (n *Node) wasRemoved(name string) bool {
	return slices.Contains(n.members.Retired, removedName(name))
}

// removedPrefix begins the entries of Membership.Retired that stand for names, not for disks.
const removedPrefix = "removed:"

// removedName is the entry of Membership.Retired that stands for a name. Builds that don't know of
// such entries take it for a disk that never speaks.
func removedName(name string) Incarnation {
	h := fnv.New64a()
	h.Write([]byte(name))
	return Incarnation(binary.LittleEndian.AppendUint64([]byte(removedPrefix), h.Sum64()))
}

func isRemovedName(entry Incarnation) bool { return bytes.HasPrefix(entry[:], []byte(removedPrefix)) }
