package core

import (
	"bytes"
	"slices"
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
//   - The checksums of the last chosen values (see Window). The node that is ahead compares them with its own
//     values for those instances, as in Raft's consistency check. This covers older conflicts, branches that
//     differ before their first barrier, and machines that were resumed with their memory and so needed no
//     election. It works while the instances are in the log.
//
// If a node has neither kind of evidence, no node is stopped. The node then installs a snapshot, but keeps its old
// store file (see CannotCompare).
//
// No node can know which branch is the right one. The longer branch may be the stale one, and so may the
// branch that has a master. A node with proof of a conflict therefore becomes obsolete, and so does every
// member that it reaches (see succession.go). All of them keep their files until an operator recovers the
// cluster from one branch. The exception is a branch without updates of its own, which stops alone (see yield.go).
// A peer that is merely ahead has no conflict and is learned from.
//
// A conflict cannot arise without a rollback (T_NoFalseConflict in TLogProof). A rollback of all disks leaves
// no evidence and cannot be detected. TLogHistories models the rules of this file.

// RefusedConflict is the key in the result of Node.Refused that counts messages from nodes of this
// cluster whose branch conflicts with the local one.
const RefusedConflict = "conflicting history"

// branch holds the evidence about this node's own branch, apart from the Lineage.
type branch struct {
	// sums is a ring with the checksums of the most recently chosen values, indexed by instance
	// modulo keptSums. It is nil until the first checksum is recorded.
	sums []instanceSum
	// conflicting is the set of peers whose branch this process has found to conflict with its own. It is
	// empty unless the node is obsolete.
	conflicting SeatSet
	// listedFrom is the highest instance at which any peer's Lineage begins, among the lineages that this
	// process has seen.
	listedFrom Instance
	// quietFrom is an instance from which the committed log contains no batch of updates. It is always
	// positive.
	quietFrom Instance
}

type instanceSum struct {
	instance Instance
	sum      uint32
	bytes    uint32 // size of the value
}

// keptSums is the number of checksums that a node keeps in memory. They cover the Window of a peer that
// trails slightly. The host reads older values from the log (see Feed.Previous).
const keptSums = MaxWindowLen + 2*DefaultAlpha

// Branch returns the summary of this node's chosen entries that it sends with every message.
func (n *Node) Branch() Branch {
	return Branch{Commit: n.learner.commit, Sum: n.sumAt(n.learner.commit), Lineage: n.locality.setting.Lineage}
}

// StoppedByConflict reports whether this node is obsolete because two branches exist, either within its cluster
// or in two clusters that were recovered from the same one. It need not have found the conflict itself.
func (n *Node) StoppedByConflict() bool { return n.acceptor.voidID == conflictID }

// ConflictingPeers returns the names of the peers whose branch this process has found to conflict with its
// own. It returns nil unless the node is obsolete.
func (n *Node) ConflictingPeers() (names []string) {
	for seat := range Seat(len(n.learner.peers)) {
		if n.branch.conflicting.Has(seat) {
			names = append(names, n.NameOf(seat))
		}
	}
	return names
}

// CannotCompare reports whether a peer has chosen so many barriers after this node's last chosen entry that the
// lineages prove nothing about that entry. The only safe way to catch up is then to fetch the following entries from
// a peer's log, because the peer compares checksums before it sends them. If the host installs a snapshot instead, it
// must keep the old state.
func (n *Node) CannotCompare() bool { return n.Branch().endsBefore(n.branch.listedFrom) }

// noteLineage records where the Lineage of a peer begins.
func (n *Node) noteLineage(env *Envelope) {
	if env.Cluster == n.Cluster() && !env.Msg.Kind().abridgesBranch() {
		n.branch.listedFrom = max(n.branch.listedFrom, env.Branch.Lineage.first())
	}
}

// barrierTag returns the tag for this node's barriers. It differs between processes, so that a
// master whose disk was rolled back does not repeat a barrier even if it repeats a ballot.
func (n *Node) barrierTag() uint32 { return uint32(n.cfg.ProcessID>>32) ^ uint32(n.cfg.ProcessID) }

// keepSum records the checksum of the value chosen at instance i.
func (n *Node) keepSum(i Instance, v Value) {
	if len(n.branch.sums) == 0 {
		n.branch.sums = make([]instanceSum, keptSums)
	}
	assert(n.branch.sums[i%keptSums].instance <= i, "a checksum never replaces that of a later instance")
	n.branch.sums[i%keptSums] = instanceSum{i, v.Sum(), uint32(len(v))}
}

// sumAt returns the checksum of the value chosen at instance i, or 0 if it is not in memory.
func (n *Node) sumAt(i Instance) uint32 {
	if len(n.branch.sums) == 0 || n.branch.sums[i%keptSums].instance != i {
		return 0
	}
	return n.branch.sums[i%keptSums].sum
}

// provesConflict reports whether the message shows that the chosen values of a node of this cluster differ
// from this node's log.
func (n *Node) provesConflict(env *Envelope) bool {
	if n.identity.genesis == nil || env.Cluster != n.identity.genesis.Cluster {
		return false
	}
	theirs := env.Branch
	if _, conflict := n.Branch().Conflict(theirs); conflict || sumsDiffer(theirs.Sum, n.sumAt(theirs.Commit)) {
		return true
	}
	if env.Window.Conflicts(n.windowLike(env)) {
		return true
	}
	switch m := env.Msg.(type) {
	case *Accept:
		return n.conflictInBallot(m.B, theirs)
	case *Heartbeat:
		return n.conflictInBallot(m.B, theirs)
	case *Entries:
		return n.conflictInEntries(m.Entries)
	default:
		return false
	}
}

// onConflict handles a message that proves a conflict. If the message cannot stop this node, the response
// contains this node's Branch, which can stop the sender.
//
// The message counts only if it is addressed to this disk, like a notice (see succession.go).
func (n *Node) onConflict(env *Envelope) {
	n.countRefusal(RefusedConflict)
	_, barriersDiffer := n.Branch().barrierConflict(env.Branch)
	// A transport begins a connection with a Probe that repeats the last envelope, which may have been abridged.
	abridged := env.Msg.Kind().abridgesBranch() || env.Version >= placesSince && env.QuietFrom == 0
	lacksClaim := barriersDiffer && abridged
	switch own, theirs := n.branchClaims(env); {
	case n.hasLeft(env.From, env.FromInc), n.fromRemovedDisk(env):
		n.sendRemoval(env, false)
	case env.ToInc != n.cfg.Incarnation, !n.Obsolete() && (lacksClaim || own.outranks(theirs)):
		n.replyWithIdentity(env)
	case own.yieldsTo(theirs):
		n.stopForConflict(yieldedID, SeatSet(0).With(env.From))
	default:
		n.stopForConflict(conflictID, SeatSet(0).With(env.From))
	}
}

// hasLeft reports whether the cluster has removed the given peer or has replaced that disk. Its evidence of a
// conflict does not count. It could otherwise stop the cluster at any time, by starting from an old image or by
// forging a message.
func (n *Node) hasLeft(peer Seat, disk Incarnation) bool {
	return n.Excludes(peer) || slices.Contains(n.members.Retired, disk)
}

// onMismatch handles the host's finding that a peer's last chosen values differ from the log.
func (n *Node) onMismatch(f Feed) {
	n.countRefusal(RefusedConflict)
	if peer := f.Envelope.To; !n.hasLeft(peer, f.Envelope.ToInc) {
		n.stopForConflict(conflictID, SeatSet(0).With(peer))
	}
}

// stopForConflict makes this node obsolete, because two branches exist. mark is conflictID or yieldedID, and peers
// holds the nodes that are known to have the other branch.
//
// A node without a vote keeps running while its log lacks membership changes, because the evidence may come
// from a node that those changes have removed. The removed node could otherwise stop every empty node that
// joins. If the conflict is real, this node stops once it has caught up. It never stops if all nodes that
// have the changes have already stopped.
func (n *Node) stopForConflict(mark MemberID, peers SeatSet) {
	lacksChanges := n.identity.genesis == nil || n.learner.commit == 0 || n.lacksEpochUnknownTo(peers)
	if n.identity.member == 0 && lacksChanges && !n.Obsolete() {
		return
	}
	n.becomeObsolete(mark)
	n.branch.conflicting |= peers
}

// lacksEpochUnknownTo reports whether this node lacks the newest epoch, and none of the given peers has reported
// that epoch. If a peer has reported that epoch and now conflicts, it was rolled back. This node must then stop
// without catching up, because it would wait forever for changes that no log holds.
func (n *Node) lacksEpochUnknownTo(peers SeatSet) bool {
	for seat, p := range n.learner.peers {
		if peers.Has(Seat(seat)) && p.epoch == n.members.newestEpoch {
			return false
		}
	}
	return n.members.Epoch < n.members.newestEpoch
}

// onConflictNotice handles a member's report that it has stopped because of a conflict.
//
// The report does not count if the sender has missed a removal, because its evidence may have come from the
// removed node. If the sender's own branch conflicts with this node's, provesConflict has already detected
// that.
func (n *Node) onConflictNotice(env *Envelope) {
	informed := env.Branch.Commit >= n.members.Instance || len(n.members.Retired) == 0
	if informed && !n.hasLeft(env.From, env.FromInc) {
		n.stopForConflict(conflictID, 0)
	}
}

// conflictInBallot checks the entries that this node would commit for the master of ballot b.
//
// A master that was rolled back can use a ballot for the second time. This node would then mistake
// the entries that it accepted in the abandoned branch for that master's proposals.
func (n *Node) conflictInBallot(b Ballot, masters Branch) bool {
	for i := n.learner.commit + 1; i <= min(masters.Commit, n.acceptor.last()); i++ {
		if e := n.acceptor.entry(i); e != nil && e.ballot == b && masters.excludes(i, e.value) {
			return true
		}
	}
	return false
}

// conflictInEntries compares chosen entries from a peer with the entries that this node holds. Within
// one branch, a value that is accepted in the same or a higher ballot equals the chosen value.
func (n *Node) conflictInEntries(entries []Entry) bool {
	for _, e := range entries {
		if sum := n.sumAt(e.Instance); sum != 0 && sum != e.Value.Sum() {
			return true
		}
		if own := n.acceptor.entry(e.Instance); own != nil && !own.ballot.Less(e.Ballot) && !bytes.Equal(own.value, e.Value) {
			return true
		}
	}
	return false
}

// contradictsLog reports whether the message proposes a value that no master of this node's branch
// can propose. Either this node has accepted a different value in the same ballot, or the ballot is
// current and a different value is already chosen. The node must not acknowledge that proposal, or
// it would accept the following entries on top of its own. The message is no proof of a conflict,
// because the proposed value need not be chosen.
func (n *Node) contradictsLog(env *Envelope) bool {
	m, ok := env.Msg.(*Accept)
	if !ok || env.Cluster != n.Cluster() {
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
