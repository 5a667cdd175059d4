package core

import (
	"bytes"
	"time"
)

// This file keeps the branches of the log apart. A branch is one sequence of chosen values, and
// messages for operators call it a "history".
//
// Normally there is only one. If a majority of the disks is rolled back to older copies, that
// majority can choose new values for instances that were already decided. A node that was not rolled
// back then holds a different branch under the same instance numbers. Catching up by instance
// number alone would apply one branch on top of the other, and undo acknowledged updates.
//
// Every message therefore carries the sender's Branch, and a node drops a message that conflicts
// with its own log before acting on any part of it. There are two kinds of evidence:
//
//   - The Lineage. A majority that restarts from older disks must elect a master, whose barrier has
//     a new random tag. The branches differ at that barrier, whatever their lengths, and even if
//     the logs have been collapsed since. This works until one side has chosen MaxLineage further
//     barriers.
//   - The checksum of the last chosen value. The node that is ahead compares it with its own value
//     for that instance, as in Raft's consistency check. This covers older conflicts, and machines
//     that were resumed with their memory and so needed no election. It works while the instance is
//     in the log, and it misses a conflict if both branches have the same value there. Batches and
//     freeze points differ between masters, but the entries of a membership change can be equal.
//
// The branch of a master that holds a majority's lease wins, whatever its length. A node that
// finds a conflict asks the peer whether it is such a master. Only then is the node superseded, and
// its host sets the files aside. A peer that is merely ahead has no conflict and is learned from.
// If no branch has a majority, all nodes keep their files and wait for an operator.
//
// Sometimes only one of two nodes has the evidence. Once it has reported the conflict, the other node
// drops its messages too. Until then, that node may follow the master of another branch.
//
// A rollback of all disks leaves no evidence and cannot be detected.

type (
	// Compare asks whether the recipient is a master that holds the lease. The sender has found a
	// conflict between their branches if Conflict is set, and has otherwise been notified of one.
	// ProcessID and SentAt identify the request. SentAt is a reading of the sender's clock.
	Compare struct {
		ProcessID uint64
		SentAt    Time
		Conflict  bool
	}
	// CompareReply is the response to a Compare, whose ProcessID and SentAt it echoes. Serving
	// reports that the sender holds the master lease, and has renewed it since the conflict began.
	// ConflictFrom is the first instance at which the sender found the branches to differ, or 0 if it
	// found no conflict.
	CompareReply struct {
		ProcessID    uint64
		SentAt       Time
		Serving      bool
		ConflictFrom Instance
	}
)

// Kind implements Message.
func (*Compare) Kind() MessageKind { return KindCompare }

// Kind implements Message.
func (*CompareReply) Kind() MessageKind { return KindCompareReply }

// RefusedConflict is the key in the result of Node.Refused that counts messages from nodes of this
// cluster whose branch conflicts with the local one.
const RefusedConflict = "conflicting history"

// Conflict describes the part of a node's log that the cluster has abandoned.
type Conflict struct {
	Master string // name of the master whose branch has won
	// From is the first instance that is known to differ, and Through is the last instance that the
	// node holds.
	From, Through Instance
}

// branch holds the evidence about this node's own branch, apart from the Lineage.
type branch struct {
	// sums is a ring with the checksums of the most recently chosen values, indexed by instance
	// modulo keptSums. It is nil until the first checksum is recorded.
	sums       []instanceSum
	superseded *Conflict
}

type instanceSum struct {
	instance Instance
	sum      uint32
}

// keptSums is the number of checksums that a node keeps in memory. The host reads older values from
// the log (see Feed.Previous).
const keptSums = 64

// peerConflict tracks a conflict between the branches of a peer and of this node.
type peerConflict struct {
	disk Incarnation // the peer's disk, or zero if there has been no conflict
	// since and lastAt are the times of the first and the latest sign of the conflict.
	since, lastAt Time
	askAt         Time // earliest time of the next Compare
	// servingUntil is the time until which the peer counts as a master with a majority's lease.
	servingUntil Time
	// refuted is a checksum from the peer that differs from the chosen value in this node's log.
	refuted instanceSum
	// known is set if this node has found chosen values to differ, or the peer has reported a conflict.
	// It is cleared by a CompareReply that shows no conflict.
	known bool
	// disputed is an uncommitted value of this node that contradicts the peer's chosen values. The peer
	// cannot see that conflict, so no response clears it.
	disputed instanceSum
}

// compareSeries describes the Compare messages that a peer has sent about one conflict.
type compareSeries struct {
	since Time // arrival of the first message
	until Time // time from which a message starts a new series
}

// Branch returns the summary of this node's chosen entries that it sends with every message.
func (n *Node) Branch() Branch {
	return Branch{Commit: n.learner.commit, Sum: n.sumAt(n.learner.commit), Lineage: n.locality.setting.Lineage}
}

// Superseded returns the conflict for which this node has left the cluster, or nil if there is none.
// A superseded node ignores all messages. The host must set its files aside and start it again empty.
func (n *Node) Superseded() *Conflict { return n.branch.superseded }

// ConflictingPeers returns the names of the peers whose branch has recently been found to conflict
// with this node's.
func (n *Node) ConflictingPeers() (names []string) {
	for seat := range Seat(len(n.learner.peers)) {
		if n.recentConflict(seat) {
			names = append(names, n.NameOf(seat))
		}
	}
	return names
}

// recentConflict reports whether the peer's latest message that could show a conflict did so.
func (n *Node) recentConflict(seat Seat) bool {
	c := &n.learner.peers[seat].conflict
	return !c.disk.IsZero() && n.now <= c.lastAt.Add(n.conflictMemory())
}

// conflictMemory returns the longest pause between two signs of one conflict. A node that gets no entries
// asks the voters in turn, and waits up to a disk timeout for each.
func (n *Node) conflictMemory() time.Duration {
	return time.Duration(len(n.members.Voters)+1) * n.cfg.diskTimeout()
}

// barrierTag returns the tag for this node's barriers. It differs between processes, so that a
// master whose disk was rolled back does not repeat a barrier even if it repeats a ballot.
func (n *Node) barrierTag() uint32 { return uint32(n.cfg.ProcessID>>32) ^ uint32(n.cfg.ProcessID) }

// keepSum records the checksum of the value chosen at instance i.
func (n *Node) keepSum(i Instance, v Value) {
	if len(n.branch.sums) == 0 {
		n.branch.sums = make([]instanceSum, keptSums)
	}
	n.branch.sums[i%keptSums] = instanceSum{i, v.Sum()}
}

// sumAt returns the checksum of the value chosen at instance i, or 0 if it is not in memory.
func (n *Node) sumAt(i Instance) uint32 {
	if len(n.branch.sums) == 0 || n.branch.sums[i%keptSums].instance != i {
		return 0
	}
	return n.branch.sums[i%keptSums].sum
}

// acceptsBranch compares the sender's branch with this node's, and reports whether the message
// should be processed further. It also handles Compare and CompareReply.
func (n *Node) acceptsBranch(env *Envelope) bool {
	if n.identity.genesis == nil || env.Cluster != n.identity.genesis.Cluster {
		return env.Msg.Kind() != KindCompare && env.Msg.Kind() != KindCompareReply
	}
	if c := &n.learner.peers[env.From].conflict; c.disk != env.FromInc {
		*c = peerConflict{} // the peer has a new disk
	}
	from := n.conflictWith(env)
	switch m := env.Msg.(type) {
	case *Compare:
		n.onCompare(env, m, from)
	case *CompareReply:
		n.onCompareReply(env, m, from)
	default:
		if from == 0 {
			return !n.refusesKnownConflict(env) && !n.contradictsLog(env)
		}
		n.countRefusal(RefusedConflict)
		n.onConflict(env.From, env.FromInc, from)
	}
	return false
}

// refusesKnownConflict reports whether a message that proves no conflict must be dropped because an
// earlier one did. This node would otherwise grant leases to the master of another branch, and could
// take entries or a snapshot from it. A Fetch is still served, because it is how the peer obtains proof.
//
// A conflict in an uncommitted entry counts as long as the node holds that value. Otherwise a majority
// with such entries could keep the peer's lease alive, yield to that lease, and so lose all of its votes.
func (n *Node) refusesKnownConflict(env *Envelope) bool {
	c := &n.learner.peers[env.From].conflict
	if !n.recentConflict(env.From) || env.Msg.Kind() == KindFetch {
		return false
	}
	own := n.acceptor.entry(c.disputed.instance)
	if !c.known && (own == nil || own.value.Sum() != c.disputed.sum) {
		return false
	}
	n.countRefusal(RefusedConflict)
	n.askForLease(env.From, false)
	return true
}

// conflictWith returns the first instance at which the message proves that the sender's chosen
// values differ from this node's log, or 0 if it proves no conflict.
func (n *Node) conflictWith(env *Envelope) Instance {
	theirs := env.Branch
	if from, conflict := n.Branch().Conflict(theirs); conflict {
		return from
	}
	refuted := n.learner.peers[env.From].conflict.refuted
	if sumsDiffer(theirs.Sum, n.sumAt(theirs.Commit)) || theirs.Sum != 0 && refuted == (instanceSum{theirs.Commit, theirs.Sum}) {
		return theirs.Commit
	}
	switch m := env.Msg.(type) {
	case *Accept:
		return n.conflictInBallot(m.B, theirs)
	case *Heartbeat:
		return n.conflictInBallot(m.B, theirs)
	case *Entries:
		return n.conflictInEntries(m.Entries)
	default:
		return 0
	}
}

// conflictInBallot checks the entries that this node would commit for the master of ballot b.
//
// A master that was rolled back can use a ballot for the second time. This node would then mistake
// the entries that it accepted in the abandoned branch for that master's proposals.
func (n *Node) conflictInBallot(b Ballot, masters Branch) Instance {
	for i := n.learner.commit + 1; i <= min(masters.Commit, n.acceptor.last()); i++ {
		if e := n.acceptor.entry(i); e != nil && e.ballot == b && masters.excludes(i, e.value) {
			return i
		}
	}
	return 0
}

// conflictInEntries compares chosen entries from a peer with the entries that this node holds. Within
// one branch, a value that is accepted in the same or a higher ballot equals the chosen value.
func (n *Node) conflictInEntries(entries []Entry) Instance {
	for _, e := range entries {
		if sum := n.sumAt(e.Instance); sum != 0 && sum != e.Value.Sum() {
			return e.Instance
		}
		if own := n.acceptor.entry(e.Instance); own != nil && !own.ballot.Less(e.Ballot) && !bytes.Equal(own.value, e.Value) {
			return e.Instance
		}
	}
	return 0
}

// contradictsLog reports whether the message proposes a value that no master of this node's branch
// can propose. Either this node has accepted a different value in the same ballot, or the ballot is
// current and a different value is already chosen. The node must not acknowledge that proposal, or
// it would accept the following entries on top of its own. The message is no proof of a conflict,
// because the proposed value need not be chosen.
func (n *Node) contradictsLog(env *Envelope) bool {
	m, ok := env.Msg.(*Accept)
	if !ok {
		return false
	}
	for k, v := range m.Values {
		i := m.From + Instance(k)
		if own := n.acceptor.entry(i); own != nil && own.ballot == m.B && !bytes.Equal(own.value, v) {
			n.countRefusal("second value in one ballot")
			return true
		}
		if chosen := n.sumAt(i); chosen != 0 && !m.B.Less(n.acceptor.promised) && chosen != v.Sum() {
			n.countRefusal("second value for a chosen instance")
			return true
		}
	}
	return false
}

// onMismatch handles the host's finding that a peer's last chosen value differs from the log.
func (n *Node) onMismatch(f Feed) {
	peer := f.Envelope.To
	n.countRefusal(RefusedConflict)
	n.onConflict(peer, f.Envelope.ToInc, f.From-1)
	n.learner.peers[peer].conflict.refuted = instanceSum{f.From - 1, f.Previous}
}

// onConflict handles proof that a peer's branch differs from this node's at instance from. The node
// is superseded if the peer is known to hold the master lease, and otherwise asks whether it does.
//
// A node that holds or has granted a lease within its own branch does not yield. Both branches
// can have a majority if the voters have changed in one of them, and each could otherwise make the
// other set its files aside.
func (n *Node) onConflict(peer Seat, disk Incarnation, from Instance) {
	c := n.noteConflict(peer, disk)
	c.known = c.known || from <= n.Branch().through()
	if own := n.acceptor.entry(from); own != nil {
		c.disputed = instanceSum{from, own.value.Sum()}
	}
	if n.now >= c.servingUntil || n.followsMaster() && n.Master() != peer {
		n.askForLease(peer, true)
		return
	}
	n.stepDown()
	n.branch.superseded = &Conflict{Master: n.NameOf(peer), From: from, Through: n.acceptor.last()}
}

func (n *Node) noteConflict(peer Seat, disk Incarnation) *peerConflict {
	c := &n.learner.peers[peer].conflict
	if c.disk != disk || !n.recentConflict(peer) {
		*c = peerConflict{disk: disk, since: n.now}
	}
	c.lastAt = n.now
	return c
}

// askForLease sends a Compare to a peer with a conflicting branch, at most five times per lease
// period.
func (n *Node) askForLease(peer Seat, proven bool) {
	c := &n.learner.peers[peer].conflict
	if n.now < c.askAt {
		return
	}
	c.askAt = n.now.Add(n.cfg.LeasePeriod / 5)
	n.sendToDisk(peer, c.disk, &Compare{ProcessID: n.cfg.ProcessID, SentAt: n.now, Conflict: proven})
	n.probeNonVoters(peer)
}

// probeNonVoters looks for the master of another branch among the nodes that do not vote in this
// one, unless this branch has a master. If the voters have changed in either branch, that master
// and this node may have no other reason to contact each other.
func (n *Node) probeNonVoters(except Seat) {
	for seat := range Seat(len(n.cfg.Seats)) {
		if seat != n.cfg.Self && seat != except && n.voter(seat) == nil && !n.followsMaster() {
			n.send(seat, &Probe{ProcessID: n.cfg.ProcessID})
		}
	}
}

func (n *Node) sendToDisk(peer Seat, disk Incarnation, msg Message) {
	env := n.envelope(peer, msg)
	env.ToInc = disk
	n.effects.Send = append(n.effects.Send, env)
}

// onCompare responds to a Compare. from is the instance at which this node sees a conflict with the
// sender, or 0. The node asks in return even if only the sender has the evidence, because it may be
// the side that has to yield.
func (n *Node) onCompare(env *Envelope, m *Compare, from Instance) {
	n.replyToCompare(env, m, from)
	switch {
	case from != 0:
		n.onConflict(env.From, env.FromInc, from)
	case m.Conflict && n.addressedToThisDisk(env):
		n.noteConflict(env.From, env.FromInc).known = true
		n.askForLease(env.From, false)
	}
}

// replyToCompare claims the lease only if a quorum has renewed it since the peer began to ask. A master whose
// clock stood still during the rollback would otherwise make the surviving branch set its files aside.
func (n *Node) replyToCompare(env *Envelope, m *Compare, from Instance) {
	asked := &n.learner.peers[env.From].compares
	if n.now >= asked.until {
		asked.since = n.now
	}
	asked.until = n.now.Add(n.conflictMemory())
	serving := n.now < n.LeaseEnd() && asked.since < n.ConfirmedAt()
	reply := &CompareReply{ProcessID: m.ProcessID, SentAt: m.SentAt, Serving: serving, ConflictFrom: from}
	n.sendToDisk(env.From, env.FromInc, reply)
}

// onCompareReply records that the sender holds the master lease, and acts on any proof of a conflict.
//
// The response counts only if the request was sent a full lease period after the conflict was first
// seen. The master of the abandoned branch keeps its last lease for that long after the rollback,
// and it could otherwise make the nodes of the surviving branch set their files aside.
func (n *Node) onCompareReply(env *Envelope, m *CompareReply, from Instance) {
	c := &n.learner.peers[env.From].conflict
	if m.ProcessID != n.cfg.ProcessID || m.SentAt > n.now || !n.recentConflict(env.From) || !n.addressedToThisDisk(env) {
		return
	}
	if m.Serving && m.SentAt >= c.since.Add(max(n.cfg.LeasePeriod, n.lease.masterPeriod)) {
		c.servingUntil = max(c.servingUntil, m.SentAt.Add(n.cfg.diskTimeout()))
	}
	if from == 0 && m.ConflictFrom <= n.Branch().through() {
		from = m.ConflictFrom
	}
	c.known = from != 0
	switch {
	case from != 0:
		n.onConflict(env.From, env.FromInc, from)
	case n.now < c.servingUntil:
		// The conflict was in entries that this node has not committed. Fetch them again, because
		// they may have been replaced since.
		n.fetchNow(env.From, env.Branch.Commit)
	}
}

func appendComparison(dst []byte, msg Message) []byte {
	if m, ok := msg.(*Compare); ok {
		return appendBool(appendUint64(appendUint64(dst, m.ProcessID), uint64(m.SentAt)), m.Conflict)
	}
	m := msg.(*CompareReply)
	dst = appendUint64(appendUint64(dst, m.ProcessID), uint64(m.SentAt))
	return appendUint64(appendBool(dst, m.Serving), uint64(m.ConflictFrom))
}
