package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// How a node gets a vote (tla/TLogIdentity.tla): a learner that an operator has added, or a voter whose
// disk is new or rolled back. It reports how far it is; the master writes the change when it has caught
// up and its digest agrees. It always gets a new member id: the old one stands for promises
// that nobody remembers. None of the waiting is needed for safety, all of it for availability.

// applicant is what a node without a vote reported last.
type applicant struct {
	Report
	disk     Incarnation // zero: there is no report
	heardAt  Time
	commit   Instance // this node's commit index at heardAt
	caughtUp bool     // it has applied what was chosen at its previous report, to within a window
}

// admissions is a master's work on the membership, within its ballot.
type admissions struct {
	since    Time // when this node became master, and so began to ask all voters for answers
	due      bool // tickAdmissions may have something to propose
	freezeAt Time // the earliest time for another freeze point for an applicant
	freezes  int  // freeze points so far; each doubles the wait, since a large store takes long
	poll     poll
}

const maxFreezeBackoff = 5

// mustReport says whether this node has something to tell the master: that it lacks a vote, or
// that its address isn't the one in the log.
func (n *Node) mustReport() bool {
	if n.identity.genesis == nil || n.cfg.CatchUpOnly {
		return false
	}
	address := n.cfg.Seats[n.cfg.Self].Address
	return n.identity.member == 0 || n.forgotten() || n.members.Instance != 0 && address != "" && address != n.voter(n.cfg.Self).Address
}

// tickReport reports to all that may be the master. The voters that this node knows may be
// long gone, so those of its file hear it too.
func (n *Node) tickReport() {
	if n.now >= n.reportWake() {
		n.sendReport(n.sources() | n.cfg.voters())
	}
}

func (n *Node) reportWake() Time {
	if !n.mustReport() {
		return Never
	}
	return n.members.reportAt
}

func (n *Node) sendReport(to SeatSet) {
	self := n.cfg.Seats[n.cfg.Self]
	m := &Report{Applied: n.learner.applied, VoidID: n.acceptor.voidID, Damaged: n.acceptor.damage.any(),
		MayLead: !self.Witness && n.cfg.allowsMaster(n.cfg.Self), Address: self.Address, Digests: n.newestDigests()}
	for seat := range Seat(len(n.cfg.Seats)) {
		if to.Has(seat) && seat != n.cfg.Self {
			n.send(seat, m)
		}
	}
	n.members.reportAt = n.now.Add(n.cfg.LeasePeriod / 5)
}

// onReport keeps an applicant's report, on every node: any may be the next master.
func (n *Node) onReport(env *Envelope, m *Report) {
	if env.Epoch < n.members.Epoch {
		n.answerIdentity(env)
	}
	if n.fromVoter(env) && m.VoidID < n.voter(env.From).ID {
		if env.Epoch == n.members.Epoch {
			n.onVoterReport(env.From, m)
		}
		return
	}
	a := &n.learner.peers[env.From].applicant
	goal := n.learner.commit
	if n.hasApplicant(env.From) {
		goal = a.commit
	}
	*a = applicant{Report: *m, disk: env.FromInc, heardAt: n.now, commit: n.learner.commit,
		caughtUp: env.Epoch == n.members.Epoch && m.Applied+n.alpha() >= goal}
	if n.proposer.role == RoleMaster {
		n.proposer.admissions.due = true
		reply := n.envelope(env.From, &ReportReply{Commit: n.learner.commit, Digests: n.agreedDigests()})
		reply.ToInc = env.FromInc
		n.effects.Send = append(n.effects.Send, reply)
	}
}

// onVoterReport notes a voter's address. It may have entered this epoch just now, and dropped
// what it was sent before: that is repeated at once.
func (n *Node) onVoterReport(from Seat, m *Report) {
	if n.proposer.role == RoleMaster {
		n.proposer.progress[from].address = m.Address
	}
	switch {
	case n.proposer.role == RoleCandidate && !n.election.granted.Has(from):
		n.election.retryAt = n.now
	case n.proposer.role == RoleMaster && n.proposer.progress[from].grantedAt == 0:
		n.lease.heartbeatAt = n.now
	case !n.release.ballot.IsZero() && n.release.successor == from:
		n.release.resendAt = n.now
	}
}

// onReportReply tells a node without a vote what heartbeats tell a follower.
func (n *Node) onReportReply(from Seat, m *ReportReply) {
	if n.votes() {
		return
	}
	n.lease.heardMaster, n.lease.heardMasterUntil = from, n.now.Add(n.cfg.LeasePeriod)
	idle := n.proposer.role == RoleLearner && n.learner.fetchThrough <= n.learner.commit+1 && !n.learner.rebuilding
	if idle && m.Commit > max(n.learner.commit, n.learner.peers[from].commit) {
		n.fetchNow(from, m.Commit)
	}
	n.heardCommit(from, m.Commit)
	n.onAgreedDigests(m.Digests)
}

// contactJoining contacts the node that is to get a vote, if it is silent. That node may have missed an
// earlier removal, and report only to voters that are gone; this tells it of the present epoch.
func (n *Node) contactJoining() {
	if seat := n.SeatOf(n.members.Joining); seat != NoSeat && !n.hasApplicant(seat) {
		n.send(seat, &Probe{ProcessID: n.cfg.ProcessID}) // the answer names its disk, for the next time
		n.send(seat, &ReportReply{Commit: n.learner.commit})
	}
}

// hasApplicant reports whether a node without a vote has reported from a seat within a lease period.
func (n *Node) hasApplicant(seat Seat) bool {
	a := &n.learner.peers[seat].applicant
	return !a.disk.IsZero() && n.now <= a.heardAt.Add(n.cfg.LeasePeriod) && n.claims(seat, a)
}

// claims reports whether an applicant differs from the voter in its seat. It doesn't if its report
// is older than the change that admitted it.
func (n *Node) claims(seat Seat, a *applicant) bool {
	v := n.voter(seat)
	return v == nil || v.Incarnation != a.disk || v.ID <= a.VoidID
}

// lostFor reports whether a seat has an applicant, and its voter has not answered this master
// for so long. A rolled-back disk goes on speaking, but grants nothing.
func (n *Node) lostFor(seat Seat, d time.Duration) bool {
	p := &n.learner.peers[seat]
	last := max(n.proposer.admissions.since, n.proposer.progress[seat].grantedAt)
	if p.applicant.disk != p.voter.Incarnation {
		last = max(last, p.voterHeardAt)
	}
	return n.hasApplicant(seat) && n.now >= last.Add(d)
}

// membersMayChange reports whether all nodes read entries of KindMembers.
func (n *Node) membersMayChange() bool {
	version, _ := n.Version()
	return version >= membersVersion
}

// mayProposeMembers reports whether a master may propose a membership now: one at a time.
func (n *Node) mayProposeMembers() bool {
	return n.admitsValues() && len(n.proposer.inFlight) < int(n.alpha()) && n.Fits(MaxSettingBytes) && !n.kindInFlight(KindMembers)
}

// tickAdmissions proposes what a master does about members by itself.
func (n *Node) tickAdmissions() {
	if !n.proposer.admissions.due || !n.membersMayChange() || !n.mayProposeMembers() {
		return
	}
	n.proposer.admissions.due = false
	if m, moved := n.withAddresses(); moved && m.encodedBytes() <= maxOrderedBytes {
		n.proposeMembers(m)
		return
	}
	for _, name := range n.awaitingVote() {
		if n.whyNoVoteYet(name) == "" {
			n.proposeMembers(n.admitting(name))
			return
		}
		digests := n.learner.peers[n.SeatOf(name)].applicant.Digests
		if n.whyNotCaughtUp(name) == "" && !n.digestAgrees(digests) && n.freezeForDigest() {
			return
		}
	}
}

// proposeMembers proposes the next membership. If that has a change of voters, its boundary
// follows from the instance.
func (n *Node) proposeMembers(m Membership) {
	m.Instance = n.nextInstance()
	if m.Change != (Change{}) {
		m.Change.From = m.Instance + n.identity.genesis.ChangeDelay()
	}
	n.proposeControl(MembersValue(n.members.Instance, m))
}

// freezeForDigest proposes a freeze point, unless the last one may still bring a digest.
func (n *Node) freezeForDigest() bool {
	a := &n.proposer.admissions
	if n.now < a.freezeAt {
		return false
	}
	a.freezeAt = n.now.Add(n.cfg.LeasePeriod << min(a.freezes, maxFreezeBackoff))
	a.freezes++
	n.proposeFreeze()
	return true
}

// withAddresses returns the membership with every node at the address that it gives itself;
// this node's file fills in those that the log lacks.
func (n *Node) withAddresses() (m Membership, moved bool) {
	m = n.members.Membership
	for _, members := range []*[]Member{&m.Voters, &m.Learners} {
		for _, v := range *members {
			seat := n.SeatOf(v.Name)
			if address := cmp.Or(n.ownAddress(seat), v.Address, n.cfg.Seats[seat].Address); address != v.Address {
				v.Address = address
				*members = withMember(*members, v)
				moved = true
			}
		}
	}
	return m, moved
}

// ownAddress is the address that the member in a seat has lately given itself, "" if none.
func (n *Node) ownAddress(seat Seat) string {
	switch p := &n.learner.peers[seat]; {
	case seat == n.cfg.Self:
		return n.cfg.Seats[seat].Address
	case p.voter == nil && n.hasApplicant(seat):
		return p.applicant.Address
	default:
		return n.proposer.progress[seat].address
	}
}

// awaitingVote names the nodes that are to get a vote, those that have lost one first.
func (n *Node) awaitingVote() (names []string) {
	for _, v := range n.members.Voters {
		if n.hasApplicant(n.SeatOf(v.Name)) {
			names = append(names, v.Name)
		}
	}
	if n.members.Joining != "" {
		names = append(names, n.members.Joining)
	}
	return names
}

// Joining says, on a master, what each node that is to get a vote waits for, by name.
func (n *Node) Joining() map[string]string {
	if n.proposer.role != RoleMaster {
		return nil
	}
	waits := map[string]string{}
	for _, name := range n.awaitingVote() {
		waits[name] = cmp.Or(n.whyNoVoteYet(name), awaitsEntry)
	}
	return waits
}

const awaitsEntry = "its vote is being written to the log"

// whyNotCaughtUp says why it is too early to compare a node's digest; "" if it isn't.
func (n *Node) whyNotCaughtUp(name string) string {
	seat := n.SeatOf(name)
	a, voter := &n.learner.peers[seat].applicant, n.voter(seat)
	switch {
	case !n.membersMayChange():
		return n.reasonOldVersion()
	case !n.hasApplicant(seat):
		return "it is not heard of: start it, or give up with arakoon member remove " + name
	case voter != nil && slices.Contains(n.members.Retired, a.disk):
		return "its disk was replaced by another, and gets the vote back only by arakoon member promote " + name
	case a.VoidID > n.members.LastID:
		return "its log is not of this cluster's history: start it with empty directories"
	case !a.caughtUp, voter == nil && a.Applied < n.members.Instance: // a report from before the order may be of a disk that is gone
		return fmt.Sprintf("it catches up, and has applied instance %d of %d", a.Applied, n.learner.commit)
	case a.Damaged:
		return "its log is damaged: if that stays so, start it with empty directories"
	default:
		return ""
	}
}

// whyNoVoteYet says why a node doesn't get its vote now; "" if it does.
func (n *Node) whyNoVoteYet(name string) string {
	seat := n.SeatOf(name)
	a, voter := &n.learner.peers[seat].applicant, n.voter(seat)
	switch why := n.whyNotCaughtUp(name); {
	case why != "":
		return why
	case !n.digestAgrees(a.Digests):
		return "its digest is being compared"
	case voter != nil && !n.lostFor(seat, 2*n.cfg.LeasePeriod):
		return "the disk that has its vote must be silent for two lease periods"
	}
	m := n.admitting(name)
	if m.encodedBytes() > MaxMembershipBytes {
		return reasonTooLong
	}
	if voter != nil { // a lost vote that comes back makes nothing worse
		return ""
	}
	return n.whyUnviableNow(m.Change, n.answering(n.now.Add(-n.cfg.LeasePeriod), 0))
}

// admitting returns the membership with the change that gives an applicant its vote.
func (n *Node) admitting(name string) Membership {
	m, a := n.members.Membership, &n.learner.peers[n.SeatOf(name)].applicant
	m.LastID++
	in := *m.Find(name)
	in.ID, in.Incarnation, in.Address = m.LastID, a.disk, cmp.Or(a.Address, in.Address)
	m.Change = Change{Removed: m.Replaces, Added: in}
	if m.Replaces != "" && name == m.Joining {
		m = m.retiring(removedName(m.Replaces), true)
	}
	if old := m.Voter(name); old != nil {
		m.Change.Removed = name
		m = m.retiring(old.Incarnation, true)
	}
	return m.retiring(a.disk, false)
}

// waiveLostDisks waives a datacentre whose voters have all lost their disks: updates would wait for
// it, and behind them the change that gives it a voter again. If a disk comes back, it counts again.
func (n *Node) waiveLostDisks() {
	if n.identity.genesis.Rule != RuleLocality || !n.membersMayChange() {
		return
	}
	for _, dc := range n.members.Datacentres() {
		s, _ := n.newestSetting()
		switch zone := n.zone(dc); {
		case !n.hasSlotForWaiver():
		case !s.Has(dc) && n.allLost(zone):
			n.proposeWaiver(Waiver{Datacentre: dc, Waived: true, Provisional: true})
		case slices.Contains(s.Provisional, dc) && n.admitsValues() && zone&n.answering(n.now.Add(-n.cfg.LeasePeriod/2), n.learner.commit) != 0:
			n.proposeWaiver(Waiver{Datacentre: dc, Provisional: true})
		}
	}
}

// allLost reports whether all voters of a zone have lost their disks. It gives the old disks half a
// lease period to answer: after a whole one, a master that gets nothing chosen has stepped down.
func (n *Node) allLost(zone SeatSet) bool {
	for seat := range Seat(len(n.cfg.Seats)) {
		if zone.Has(seat) && !n.lostFor(seat, n.cfg.LeasePeriod/2) {
			return false
		}
	}
	return true
}
