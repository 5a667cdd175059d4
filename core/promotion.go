package core

import (
	"cmp"
	"slices"
	"time"
)

// This file implements the promotion of voters (tla/TLogIdentity.tla). An applicant is either a
// learner that is to be promoted, or a voter whose disk is empty or was rolled back. It
// periodically reports its progress, and the master proposes the change of voters once the
// applicant has caught up and its digest matches. These preconditions protect availability and are
// not needed for safety.
//
// A promoted node always gets a new member ID. The promises made under its old ID may be lost, so
// voting under that ID could break them.

// applicant holds the most recent progress report from a node that is waiting to become a voter.
type applicant struct {
	Report
	disk   Incarnation // ID of the applicant's disk, or zero if it has not reported
	seenAt Time
	// checkedAt is the instance of the membership under which the report was admitted.
	checkedAt Instance
	// commit is the applicant's next target. It was the local commit index at time commitAt, when a
	// report arrived. A target that has been missed stays for a while. See targetLifetime.
	commit   Instance
	commitAt Time
	// caughtUp reports whether the applicant is keeping up with the log. It must know the current
	// set of voters, and its applied index must be at most alpha (the pipeline depth) behind its
	// target, which is the current commit index if there is no recent report.
	caughtUp bool
	// imported is the highest Envelope.Imported that a node with this name has reported, and importedAt is the time
	// of that report. Only the highest value is kept, so that a copy that fails and starts again does not count as
	// progress.
	imported   uint64
	importedAt Time
}

// promotions holds the master's state for membership changes. It is reset for every ballot.
type promotions struct {
	since Time // when this node became master and started sending heartbeats
	// due is set when the master should check whether a membership change needs to be proposed.
	due bool
	// freezeAt is the earliest time at which the master may propose another checkpoint in order to
	// compare an applicant's data with its own.
	freezeAt Time
	// freezes counts the checkpoints that the master has proposed in order to verify an applicant's
	// data. Each one doubles the wait before the next, up to a limit, because computing the digest
	// of a large store is slow.
	freezes int
	poll    poll
	// begun is the latest membership request that names its node, and whose first attempt has reached this
	// master.
	begun MemberRequest
}

// maxFreezeBackoff limits the wait between those checkpoints to 256 lease periods. Busy nodes miss
// a proposed checkpoint, so the wait must become long enough for a regular one to fall due.
const maxFreezeBackoff = 8

// reportsPerPeriod is the number of Reports that an applicant sends in one lease period.
const reportsPerPeriod = 5

// mustReport reports whether this node should send periodic Reports, either because it needs a new
// member ID in order to vote or because its address differs from the address in the membership. It
// returns false if the node has not joined a cluster or Config.CatchUpOnly is set.
func (n *Node) mustReport() bool {
	if n.identity.genesis == nil || n.cfg.CatchUpOnly {
		return false
	}
	return n.identity.member == 0 || n.forgotten() || n.addressChanged()
}

// addressChanged reports whether the configuration file gives this node, which must be a voter, an address
// other than the one that a membership entry has recorded.
func (n *Node) addressChanged() bool {
	self := n.voter(n.cfg.Self)
	return n.members.Instance != 0 && n.cfg.withAdvertised(*self, n.cfg.Seats[n.cfg.Self].Address) != *self
}

// withAdvertised returns m with the address that it advertises, if any. A member that still advertises its former
// address does not undo an operator's update, because operators usually change the member's flags later, or
// never.
func (c *Config) withAdvertised(m Member, address string) Member {
	if address != "" && !c.sameEndpoint(address, m.Former) {
		m.Address = address
		m.Former = ""
	}
	return m
}

// tickReport sends a periodic Report to every node that might be the master. This includes the
// voters in the configuration file and the members that have called, because the membership known to
// this node may be long out of date.
func (n *Node) tickReport() {
	if n.now >= n.reportWake() {
		n.sendReport(n.sources() | n.cfg.voters() | n.callers())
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
	n.members.reportAt = n.now.Add(n.cfg.LeasePeriod / reportsPerPeriod)
}

// onReport handles a peer's progress report. Every node records the reports of peers that are
// waiting for a vote, because any node may become the next master. Only the master responds with a
// ReportReply.
func (n *Node) onReport(env *Envelope, m *Report) {
	if env.Epoch < n.members.Epoch {
		n.replyWithIdentity(env)
	}
	if n.fromVoter(env) && m.VoidID < n.voter(env.From).ID {
		if env.Epoch == n.members.Epoch {
			n.onVoterReport(env.From, m)
		}
		return
	}
	a := &n.learner.peers[env.From].applicant
	if !n.hasApplicant(env.From) {
		a.commit = n.learner.commit
		a.commitAt = n.now
	}
	a.Report = *m
	a.disk = env.FromInc
	a.seenAt = n.now
	a.checkedAt = n.members.Instance
	if env.Imported > a.imported {
		a.imported = env.Imported
		a.importedAt = n.now
	}
	a.caughtUp = env.Epoch == n.members.Epoch && m.Applied+n.alpha() >= a.commit
	if a.caughtUp || n.now >= a.commitAt.Add(n.targetLifetime(a, env.Branch.Commit)) {
		a.commit = n.learner.commit
		a.commitAt = n.now
	}
	if n.proposer.role == RoleMaster {
		n.proposer.promotions.due = true
		reply := n.envelope(env.From, &ReportReply{Commit: n.learner.commit, Digests: n.agreedDigests(), Period: n.cfg.LeasePeriod})
		reply.ToInc = env.FromInc
		n.effects.Send = append(n.effects.Send, reply)
	}
}

// maxApplyLag is the number of lease periods by which an applicant's state machine may trail the log.
const maxApplyLag = 8

// targetLifetime returns the time that an applicant has to reach its target. logged is the
// applicant's commit index.
//
// While updates continue, an applicant never reaches the current commit index. Its log is several
// round trips behind, and must reach the target within half a lease period, because a quorum may
// have to wait for it after the promotion. Its state machine has longer. Votes do not wait for the
// state machine, and nothing slows the clients down for an applicant that is busy with a checkpoint.
func (n *Node) targetLifetime(a *applicant, logged Instance) time.Duration {
	if logged+n.alpha() >= a.commit {
		return maxApplyLag * n.cfg.LeasePeriod
	}
	return n.cfg.LeasePeriod / 2
}

// onVoterReport handles a Report from a current voter. A master records the voter's address. Any
// outstanding Prepare, Heartbeat or TimeoutNow is retransmitted immediately, because the voter may
// have dropped it before learning of the latest change of voters.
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

// onReportReply updates a non-voting node with the master's identity, commit index and digests.
// Followers receive the same information in heartbeats.
func (n *Node) onReportReply(from Seat, m *ReportReply) {
	if n.votes() {
		return
	}
	n.noteMember(m.Commit)
	n.lease.seenMaster = from
	n.lease.seenMasterUntil = n.now.Add(n.cfg.LeasePeriod)
	// The master forgets an applicant after its own lease period. If that is much shorter than this node's,
	// every Report would get a new target, and this node would never count as caught up.
	if m.Period >= MinLease {
		n.members.reportAt = min(n.members.reportAt, n.now.Add(m.Period/reportsPerPeriod))
	}
	n.fetchAnnounced(from, m.Commit)
	n.onAgreedDigests(m.Digests)
}

// contactJoining contacts the learner that is waiting for promotion if it has not reported
// recently. The learner may have missed earlier membership changes and be reporting only to former
// voters. The master's message shows it that the voters have changed.
func (n *Node) contactJoining() {
	if seat := n.SeatOf(n.members.Joining); seat != NoSeat && !n.hasApplicant(seat) {
		// The response to the Probe contains the ID of the peer's disk (its incarnation), which is
		// needed to address later messages to it.
		n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		n.send(seat, &ReportReply{Commit: n.learner.commit})
	}
}

// hasApplicant reports whether the given peer has reported within the last lease period that it has
// no vote.
func (n *Node) hasApplicant(seat Seat) bool {
	a := &n.learner.peers[seat].applicant
	return !a.disk.IsZero() && n.now <= a.seenAt.Add(n.cfg.LeasePeriod) && n.differsFromVoter(seat, a)
}

// differsFromVoter reports whether the node that sent the report a still needs to be promoted to
// voter. It does if no voter has its name, if the voter with its name has a different disk, or if
// it has lost the promises made under that voter's member ID. The result is false for a stale
// report that was sent before the node was promoted.
func (n *Node) differsFromVoter(seat Seat, a *applicant) bool {
	v := n.voter(seat)
	return v == nil || v.Incarnation != a.disk || v.ID <= a.VoidID
}

// lostFor reports whether the given voter has been unresponsive for at least d while a node with
// the same name is waiting to replace it. The replacement may be the voter's own disk, restored
// from an older copy. Such a node still sends messages, so only lease grants count as responses in
// that case.
func (n *Node) lostFor(seat Seat, d time.Duration) bool {
	p := &n.learner.peers[seat]
	last := max(n.proposer.promotions.since, n.proposer.progress[seat].grantedAt)
	if p.applicant.disk != p.voter.Incarnation {
		last = max(last, p.voterSeenAt)
	}
	return n.hasApplicant(seat) && n.now >= last.Add(d)
}

// mayProposeMembers reports whether the master may propose a new membership now. Only one
// membership entry may be in flight at a time.
func (n *Node) mayProposeMembers() bool {
	return n.acceptsValues() && len(n.proposer.inFlight) < int(n.alpha()) && n.Fits(MaxSettingBytes) && !n.kindInFlight(KindMembers)
}

// tickPromotions proposes the membership changes that the master makes automatically. It updates
// addresses and disks, and gives a vote to waiting nodes that are ready. If necessary, it first proposes a
// checkpoint, so that the digest of a waiting node's data can be verified. It also ends the wait of a forming cluster.
func (n *Node) tickPromotions() {
	if !n.proposer.promotions.due || !n.mayProposeMembers() {
		return
	}
	n.proposer.promotions.due = false
	if m, moved := n.withAddresses(); moved && m.encodedBytes() <= MaxRequestedBytes {
		n.proposeMembers(m)
		return
	}
	for _, name := range n.awaitingVote() {
		if n.proposeForVote(name) {
			return
		}
	}
	n.endForming()
}

// proposeForVote proposes the promotion of the named applicant, or else the checkpoint that is needed to verify its
// data. It reports whether it has proposed either.
func (n *Node) proposeForVote(name string) bool {
	if n.whyNoVoteYet(name) == nil {
		n.proposer.promotions.freezes = 0
		n.proposeMembers(n.withPromoted(name))
		return true
	}
	digests := n.learner.peers[n.SeatOf(name)].applicant.Digests
	return n.whyNotCaughtUp(name) == nil && !n.digestAgrees(digests) && n.freezeForDigest()
}

// proposeMembers proposes m as the next membership. If m contains a change of voters, the change is
// scheduled to take effect Genesis.ChangeDelay instances after the entry.
func (n *Node) proposeMembers(m Membership) {
	assert(!n.changingMembers(), "the membership changes one step at a time")
	assert(m.Instance == n.members.Instance, "a new membership is derived from the current one")
	assert(n.guardsPlaces() || !m.needsPlaces(), "a membership enters the log only after every node can read it")
	m.Instance = n.nextInstance()
	if m.Change != (Change{}) {
		m.Change.From = m.Instance + n.identity.genesis.ChangeDelay()
	}
	n.proposeControl(MembersValue(n.members.Instance, m))
}

// freezeForDigest proposes a checkpoint so that all nodes compute a digest of their data, and
// reports whether it did. Repeated calls back off, because the digest of the previous checkpoint
// may still be in progress.
func (n *Node) freezeForDigest() bool {
	a := &n.proposer.promotions
	if n.now < a.freezeAt {
		return false
	}
	a.freezeAt = n.now.Add(n.cfg.LeasePeriod << min(a.freezes, maxFreezeBackoff))
	a.freezes++
	n.proposeFreeze()
	return true
}

// withAddresses returns the membership updated with the address and the disk that each member has
// reported, and reports whether any of them changed. A member with no reported or recorded address
// gets the address from the local configuration file.
//
// A relocated master keeps none of the recorded addresses, even for a member that is down or is
// missing from its file. Otherwise a copy of a cluster would dial that member of the original
// cluster as soon as this entry had ended the relocation.
func (n *Node) withAddresses() (m Membership, moved bool) {
	m = n.members.Membership
	relocated := n.Relocated()
	for _, recorded := range slices.Concat(m.Voters, m.Learners) {
		seat := n.SeatOf(recorded.Name)
		v := n.withReportedDisk(recorded)
		if relocated {
			v.Address = ""
			v.Former = ""
		}
		v = n.cfg.withAdvertised(v, n.ownAddress(seat))
		v.Address = cmp.Or(v.Address, n.cfg.Seats[seat].Address)
		if v != recorded {
			m = m.withUpdated(v)
			moved = true
		}
	}
	return m, moved
}

// ownAddress returns the address that the given member has reported for itself, or "" if there is
// no current report. For this node, it returns the address in the configuration file.
func (n *Node) ownAddress(seat Seat) string {
	switch p := &n.learner.peers[seat]; {
	case seat == n.cfg.Self:
		return n.cfg.Seats[seat].Address
	case p.voter == nil && n.freshApplicant(seat) != nil:
		return p.applicant.Address
	default:
		return n.proposer.progress[seat].address
	}
}

// awaitingVote returns the names of the nodes that are waiting to be promoted to voters. Voters
// that have lost their disk or their promises come before the learners that are being promoted.
func (n *Node) awaitingVote() (names []string) {
	for _, v := range n.members.Voters {
		if n.hasApplicant(n.SeatOf(v.Name)) {
			names = append(names, v.Name)
		}
	}
	if n.members.Joining != "" {
		names = append(names, n.members.Joining)
	}
	return slices.Concat(names, n.returningVoters(), n.arrivedVoters())
}

// Joining returns a map from the name of each node that is waiting to become a voter to a
// description of its progress. It returns nil if this node is not the master.
func (n *Node) Joining() map[string]Obstacle {
	if n.proposer.role != RoleMaster {
		return nil
	}
	waits := map[string]Obstacle{}
	for _, name := range n.awaitingVote() {
		waits[name] = n.obstacleToVote(name)
	}
	return waits
}

// obstacleToVote returns the reason why the named applicant is not a voter yet.
func (n *Node) obstacleToVote(name string) Obstacle {
	return *cmp.Or(n.whyNoVoteYet(name), &Obstacle{Kind: ObstacleCommitting})
}

// whyNotCaughtUp returns the reason why the named node, which is waiting for a vote, is not yet
// ready to have its data verified. It returns nil if the node is ready.
func (n *Node) whyNotCaughtUp(name string) *Obstacle {
	seat := n.SeatOf(name)
	a := &n.learner.peers[seat].applicant
	voter := n.voter(seat)
	switch {
	case !n.hasApplicant(seat):
		return &Obstacle{Kind: ObstacleNotResponding, Node: name}
	case voter != nil && slices.Contains(n.members.Retired, a.disk):
		return &Obstacle{Kind: ObstacleRetiredDisk, Node: name}
	case a.VoidID > n.members.LastID:
		return &Obstacle{Kind: ObstacleForeignLog}
	case !a.caughtUp, voter == nil && a.Applied < n.members.Instance:
		// A learner must have applied the current membership entry, because an older report may
		// come from a disk that has since been replaced.
		return &Obstacle{Kind: ObstacleCatchingUp, Have: uint64(a.Applied), Total: uint64(n.learner.commit)}
	case a.Damaged:
		return &Obstacle{Kind: ObstacleDamagedLog}
	default:
		return nil
	}
}

// whyNoVoteYet returns the reason why the named applicant cannot be promoted to voter yet, or nil
// if it can.
func (n *Node) whyNoVoteYet(name string) *Obstacle {
	seat := n.SeatOf(name)
	a := &n.learner.peers[seat].applicant
	voter := n.voter(seat)
	switch why := n.whyNotCaughtUp(name); {
	case why != nil:
		return why
	case !n.digestAgrees(a.Digests):
		return &Obstacle{Kind: ObstacleComparingDigest}
	case voter != nil && !n.lostFor(seat, 2*n.cfg.LeasePeriod):
		return &Obstacle{Kind: ObstacleOldDiskAlive}
	}
	m := n.withPromoted(name)
	if m.encodedBytes() > MaxMembershipBytes {
		return &Obstacle{Kind: ObstacleTooLarge}
	}
	if voter != nil { // restoring a lost vote cannot reduce availability
		return nil
	}
	return n.whyUnviableNow(m.Change, n.responsiveVoters(n.now.Add(-n.cfg.LeasePeriod), 0))
}

// withPromoted returns the current membership with a pending change that makes the named applicant
// a voter under a new member ID.
func (n *Node) withPromoted(name string) Membership {
	m := n.members.Membership
	a := &n.learner.peers[n.SeatOf(name)].applicant
	assert(!a.disk.IsZero(), "only a disk that has reported gets a vote")
	m.LastID++
	in := n.cfg.withAdvertised(*m.Find(name), a.Address)
	in.ID = m.LastID
	in.Incarnation = a.disk
	in.Joined = Incarnation{}
	in.WantsVote = false
	m.Change = Change{Removed: m.Replaces, Added: in}
	if m.Replaces != "" && name == m.Joining {
		m = n.withRemoval(m, m.Replaces)
	}
	if old := m.Voter(name); old != nil {
		m.Change.Removed = name
		m = m.withRetired(old.Incarnation, true)
	}
	return m.withRetired(a.disk, false)
}

// waiveLostDisks temporarily exempts a datacentre from the quorum if all of its voters have lost
// their disks. Otherwise every update would wait for that datacentre, including the membership
// change that gives it a voter again. The exemption is revoked if one of the original disks
// returns.
func (n *Node) waiveLostDisks() {
	if n.identity.genesis.Rule != RuleLocality {
		return
	}
	for _, dc := range n.members.Datacentres() {
		s, _ := n.newestSetting()
		switch zone := n.zone(dc); {
		case !n.hasSlotForWaiver():
		case !s.Has(dc) && n.allLost(zone):
			n.proposeWaiver(Waiver{Datacentre: dc, Waived: true, Provisional: true})
		case slices.Contains(s.Provisional, dc) && n.acceptsValues() && zone&n.responsiveVoters(n.now.Add(-n.cfg.LeasePeriod/2), n.learner.commit) != 0:
			n.proposeWaiver(Waiver{Datacentre: dc, Provisional: true})
		}
	}
}

// allLost reports whether all voters in zone have lost their disks. It waits only half a lease
// period for the original disks to respond, because a master that cannot commit steps down after a
// full period.
func (n *Node) allLost(zone SeatSet) bool {
	for seat := range Seat(len(n.cfg.Seats)) {
		if zone.Has(seat) && !n.lostFor(seat, n.cfg.LeasePeriod/2) {
			return false
		}
	}
	return true
}
