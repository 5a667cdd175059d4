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
	heardAt  Instant
	commit   Instance // of this node, then
	caughtUp bool     // it had applied what was chosen at the report before, but for a window
}

// admissions is a master's work on the membership, within its ballot.
type admissions struct {
	since    Instant // it has led, and so asked all voters for answers
	due      bool    // something may be ready for an entry
	freezeAt Instant // no further freeze point for an applicant before
	freezes  int     // proposed so far; each doubles the wait, for a large store takes long
	poll     poll
}

const maxFreezeBackoff = 5

// reports says whether this node has something to tell the master: that it lacks a vote, or
// that its address isn't the one in the log.
func (n *Node) reports() bool {
	if n.id.genesis == nil || n.cfg.speaks() < membersVersion {
		return false
	}
	address := n.cfg.Seats[n.cfg.Self].Address
	return n.id.member == 0 || n.forgotten() || n.mem.At != 0 && address != "" && address != n.voter(n.cfg.Self).Address
}

// tickReport reports to all that may be the master. The voters that this node knows may be
// long gone, so those of its file hear it too.
func (n *Node) tickReport() {
	if n.now >= n.reportWake() {
		n.report(n.sources() | n.cfg.voters())
	}
}

func (n *Node) reportWake() Instant {
	if !n.reports() {
		return Never
	}
	return n.mem.reportAt
}

func (n *Node) report(to SeatSet) {
	self := n.cfg.Seats[n.cfg.Self]
	m := &Report{Applied: n.lrn.applied, VoidID: n.acc.voidID, Damaged: n.acc.damage.any(),
		MayLead: !self.Witness && n.cfg.lets(n.cfg.Self), Address: self.Address, Marks: n.newestMarks()}
	for seat := range Seat(len(n.cfg.Seats)) {
		if to.Has(seat) && seat != n.cfg.Self {
			n.send(seat, m)
		}
	}
	n.mem.reportAt = n.now.Add(n.cfg.LeasePeriod / 5)
}

// onReport keeps an applicant's report, on every node: any may be the next master.
func (n *Node) onReport(env *Envelope, m *Report) {
	if env.Epoch < n.mem.Epoch {
		n.answerIdentity(env)
	}
	if n.fromVoter(env) && m.VoidID < n.voter(env.From).ID {
		if env.Epoch == n.mem.Epoch {
			n.onVoterReport(env.From, m)
		}
		return
	}
	a := &n.lrn.peers[env.From].applicant
	goal := n.lrn.commit
	if n.applies(env.From) {
		goal = a.commit
	}
	*a = applicant{Report: *m, disk: env.FromInc, heardAt: n.now, commit: n.lrn.commit,
		caughtUp: env.Epoch == n.mem.Epoch && m.Applied+n.alpha() >= goal}
	if n.pro.role == RoleMaster {
		n.pro.admit.due = true
		reply := n.envelope(env.From, &ReportReply{Commit: n.lrn.commit, Marks: n.agreedMarks()})
		reply.ToInc = env.FromInc
		n.eff.Send = append(n.eff.Send, reply)
	}
}

// onVoterReport notes a voter's address. It may have entered this epoch just now, and dropped
// what it was sent before: that is repeated at once.
func (n *Node) onVoterReport(from Seat, m *Report) {
	if n.pro.role == RoleMaster {
		n.pro.heirs[from].address = m.Address
	}
	switch {
	case n.pro.role == RoleCandidate && !n.els.yes.Has(from):
		n.els.retryAt = n.now
	case n.pro.role == RoleMaster && n.pro.heirs[from].granted == 0:
		n.lse.nextAt = n.now
	case !n.bye.ballot.IsZero() && n.bye.to == from:
		n.bye.at = n.now
	}
}

// onReportReply tells a node without a vote what heartbeats tell a follower.
func (n *Node) onReportReply(from Seat, m *ReportReply) {
	if n.votes() {
		return
	}
	n.lse.heard, n.lse.heardEnd = from, n.now.Add(n.cfg.LeasePeriod)
	idle := n.pro.role == RoleLearner && n.lrn.wanted <= n.lrn.commit+1 && !n.lrn.rebuilding
	if idle && m.Commit > max(n.lrn.commit, n.lrn.peers[from].commit) {
		n.fetchNow(from, m.Commit)
	}
	n.heardCommit(from, m.Commit)
	n.onAgreedMarks(m.Marks)
}

// callJoining speaks to the node that is to get a vote, if that is silent. It may have missed that it was
// removed once, and ask only voters that are gone: so it hears of this epoch.
func (n *Node) callJoining() {
	if seat := n.SeatOf(n.mem.Joining); seat != NoSeat && !n.applies(seat) {
		n.send(seat, &Probe{Life: n.cfg.ProcessID}) // the answer names its disk, for the next time
		n.send(seat, &ReportReply{Commit: n.lrn.commit})
	}
}

// applies reports whether a node without a vote has reported from a seat within a lease period.
func (n *Node) applies(seat Seat) bool {
	a := &n.lrn.peers[seat].applicant
	return !a.disk.IsZero() && n.now <= a.heardAt.Add(n.cfg.LeasePeriod) && n.claims(seat, a)
}

// claims reports whether an applicant is another than the voter in its seat: the report may be
// older than the change that admitted it.
func (n *Node) claims(seat Seat, a *applicant) bool {
	v := n.voter(seat)
	return v == nil || v.Incarnation != a.disk || v.ID <= a.VoidID
}

// lostFor reports whether a seat has an applicant, and its voter has not answered this master
// for so long. A rolled-back disk goes on speaking, but grants nothing.
func (n *Node) lostFor(seat Seat, d time.Duration) bool {
	p := &n.lrn.peers[seat]
	last := max(n.pro.admit.since, n.pro.heirs[seat].granted)
	if p.applicant.disk != p.voter.Incarnation {
		last = max(last, p.voterHeardAt)
	}
	return n.applies(seat) && n.now >= last.Add(d)
}

// membersMayChange reports whether all nodes read entries of KindMembers.
func (n *Node) membersMayChange() bool {
	version, _ := n.Version()
	return version >= membersVersion
}

// mayProposeMembers reports whether a master may propose a membership now: one at a time.
func (n *Node) mayProposeMembers() bool {
	return n.admitsValues() && len(n.pro.props) < int(n.alpha()) && n.Fits(MaxSettingBytes) && !n.inFlight(KindMembers)
}

// tickAdmissions proposes what a master does about members by itself.
func (n *Node) tickAdmissions() {
	if !n.pro.admit.due || !n.membersMayChange() || !n.mayProposeMembers() {
		return
	}
	n.pro.admit.due = false
	if m, moved := n.withAddresses(); moved && m.encodedBytes() <= maxOrderedBytes {
		n.proposeMembers(m)
		return
	}
	for _, name := range n.candidates() {
		if n.awaits(name) == "" {
			n.proposeMembers(n.admitting(name))
			return
		}
		digests := n.lrn.peers[n.SeatOf(name)].applicant.Marks
		if n.notCaughtUp(name) == "" && !n.digestAgrees(digests) && n.freezeForDigest() {
			return
		}
	}
}

// proposeMembers proposes the next membership. If that has a change of voters, its boundary
// follows from the instance.
func (n *Node) proposeMembers(m Membership) {
	m.At = n.nextInstance()
	if m.Change != (Change{}) {
		m.Change.From = m.At + n.id.genesis.ChangeDelay()
	}
	n.proposeAlone(MembersValue(n.mem.At, m))
}

// freezeForDigest proposes a freeze point, unless the last one may still bring a digest.
func (n *Node) freezeForDigest() bool {
	a := &n.pro.admit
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
	m = n.mem.Membership
	for _, members := range []*[]Member{&m.Voters, &m.Learners} {
		for _, v := range *members {
			seat := n.SeatOf(v.Name)
			if address := cmp.Or(n.ownAddress(seat), v.Address, n.cfg.Seats[seat].Address); address != v.Address {
				v.Address = address
				*members, moved = withMember(*members, v), true
			}
		}
	}
	return m, moved
}

// ownAddress is the address that the member in a seat has lately given itself, "" if none.
func (n *Node) ownAddress(seat Seat) string {
	switch p := &n.lrn.peers[seat]; {
	case seat == n.cfg.Self:
		return n.cfg.Seats[seat].Address
	case p.voter == nil && n.applies(seat):
		return p.applicant.Address
	default:
		return n.pro.heirs[seat].address
	}
}

// candidates names the nodes that are to get a vote, those that have lost one first.
func (n *Node) candidates() (names []string) {
	for _, v := range n.mem.Voters {
		if n.applies(n.SeatOf(v.Name)) {
			names = append(names, v.Name)
		}
	}
	if n.mem.Joining != "" {
		names = append(names, n.mem.Joining)
	}
	return names
}

// Joining says, on a master, what each node that is to get a vote waits for, by name.
func (n *Node) Joining() map[string]string {
	if n.pro.role != RoleMaster {
		return nil
	}
	waits := map[string]string{}
	for _, name := range n.candidates() {
		waits[name] = cmp.Or(n.awaits(name), awaitsEntry)
	}
	return waits
}

const awaitsEntry = "its vote is being written to the log"

// notCaughtUp says why it is too early to compare a node's digest; "" if it isn't.
func (n *Node) notCaughtUp(name string) string {
	seat := n.SeatOf(name)
	a, voter := &n.lrn.peers[seat].applicant, n.voter(seat)
	switch {
	case !n.membersMayChange():
		return n.reasonOldVersion()
	case !n.applies(seat):
		return "it is not heard of: start it, or give up with arakoon member remove " + name
	case voter != nil && slices.Contains(n.mem.Retired, a.disk):
		return "its disk was replaced by another, and gets the vote back only by arakoon member promote " + name
	case a.VoidID > n.mem.LastID:
		return "its log is not of this cluster's history: start it with empty directories"
	case !a.caughtUp, voter == nil && a.Applied < n.mem.At: // a report from before the order may be of a disk that is gone
		return fmt.Sprintf("it catches up, and has applied instance %d of %d", a.Applied, n.lrn.commit)
	case a.Damaged:
		return "its log is damaged: if that stays so, start it with empty directories"
	default:
		return ""
	}
}

// awaits says why a node doesn't get its vote now; "" if it does.
func (n *Node) awaits(name string) string {
	seat := n.SeatOf(name)
	a, voter := &n.lrn.peers[seat].applicant, n.voter(seat)
	switch why := n.notCaughtUp(name); {
	case why != "":
		return why
	case !n.digestAgrees(a.Marks):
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
	return n.unviableNow(m.Change, n.answering(n.now.Add(-n.cfg.LeasePeriod), 0))
}

// admitting returns the membership with the change that gives an applicant its vote.
func (n *Node) admitting(name string) Membership {
	m, a := n.mem.Membership, &n.lrn.peers[n.SeatOf(name)].applicant
	m.LastID++
	in := *m.Find(name)
	in.ID, in.Incarnation, in.Address = m.LastID, a.disk, cmp.Or(a.Address, in.Address)
	m.Change = Change{Out: m.Replaces, In: in}
	if old := m.Voter(name); old != nil {
		m.Change.Out = name
		m = m.retiring(old.Incarnation, true)
	}
	return m.retiring(a.disk, false)
}

// waiveLostDisks waives a datacentre whose voters have all lost their disks: updates would wait for
// it, and behind them the change that gives it a voter again. If a disk comes back, it counts again.
func (n *Node) waiveLostDisks() {
	if n.id.genesis.Rule != RuleLocality || !n.membersMayChange() {
		return
	}
	for _, dc := range n.mem.Datacentres() {
		s, _ := n.newestSetting()
		switch zone := n.zone(dc); {
		case !n.roomForWaiver():
		case !s.Has(dc) && n.allLost(zone):
			n.proposeWaiver(Waiver{Datacentre: dc, Waived: true, Provisional: true})
		case slices.Contains(s.Provisional, dc) && n.admitsValues() && zone&n.answering(n.now.Add(-n.cfg.LeasePeriod/2), n.lrn.commit) != 0:
			n.proposeWaiver(Waiver{Datacentre: dc, Provisional: true})
		}
	}
}

// allLost gives the old disks half a lease period to answer: after a whole one a master that
// gets nothing chosen has given up.
func (n *Node) allLost(zone SeatSet) bool {
	for seat := range Seat(len(n.cfg.Seats)) {
		if zone.Has(seat) && !n.lostFor(seat, n.cfg.LeasePeriod/2) {
			return false
		}
	}
	return true
}
