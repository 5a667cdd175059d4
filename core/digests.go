package core

import (
	"fmt"
	"slices"
)

// Nodes compare digests to detect a state machine that has diverged. Replicas that apply the same
// log must compute the same digests at the same instances. See "Digests and divergence detection"
// in DESIGN.md.
//
// A store that came from a snapshot is an unverified copy until a majority has confirmed its state, and
// does not count towards that majority. Otherwise a diverged node and the copy of its store would outvote
// the only correct node in a cluster of three, which would then replace its store with the diverged one.

// UnverifiedCopySince is the protocol version that introduced unverified copies.
const UnverifiedCopySince = 8

// Digest is a checksum of the state machine after it has applied the given instance.
type Digest struct {
	Instance Instance
	Kind     DigestKind
	Sum      [16]byte
}

// DigestKind identifies the data that a Digest covers.
type DigestKind uint8

// The kinds of digests.
const (
	DigestChain   DigestKind = 1 + iota // running hash of all applied values and their results
	DigestContent                       // hash of all keys and values at a checkpoint
)

const digestKinds = 2

// String returns the name of the digest kind.
func (k DigestKind) String() string {
	if k == DigestContent {
		return "content"
	}
	return "apply chain"
}

// DigestReport is one of the master's digests, together with the voters that are known to have the
// same digest.
type DigestReport struct {
	Digest
	// Agree is the set of voters that have the same digest and count towards its majority (see
	// Node.confirming). It omits the master if its store is an unverified copy. It is indexed by position
	// in the sorted list of voters.
	Agree SeatSet
}

// Verdict is the result of comparing this node's digests with those of its peers.
type Verdict uint8

// The possible verdicts. VerdictNone means that there is no unresolved mismatch.
const (
	VerdictNone Verdict = iota
	// VerdictDiverged means that a majority agrees on a different digest. The node must stop
	// serving and rebuild its state machine.
	VerdictDiverged
	// VerdictUnverified means that digests differ and none of them has a majority. The node does
	// not serve requests until a majority agrees.
	VerdictUnverified
)

// String returns the name of the verdict as shown in status output.
func (v Verdict) String() string {
	return [...]string{"none", "diverged", "unverified"}[v]
}

// keptDigests is the number of digests of each kind that a node retains. sentDigests is the usual
// number of recent digests of each kind in a message. The master also sends the newest older digest on
// which a peer disagrees.
const (
	keptDigests = 16
	sentDigests = 2
)

// digestTable holds this node's recent digests and the results of comparing them with its peers.
// The arrays are indexed by digest kind. A majority of the voters decides which digest is correct.
// This includes witnesses, which apply the same entries to their own copy of the state.
type digestTable struct {
	kept     [digestKinds][]keptDigest // recent local digests, sorted by instance
	compared [digestKinds]uint64       // number of peer digests compared so far
	verified [digestKinds]Instance     // newest instance at which a majority agrees with this node
	disputed [digestKinds]Instance     // newest instance with a mismatch and no majority, or 0
	verdict  Verdict                   // overall result of the comparisons
	reason   string                    // human-readable description of the last mismatch
	// dissenters holds the voters whose checksums have differed since this node became unverified. Its
	// initial value can come from an earlier process or from a peer (see dispute.go).
	dissenters SeatSet
	// adopted holds the dissenters that this node knows only from a peer's report. Once this node sees a
	// mismatch itself, it drops them. The reporting peer may not be the source of this node's copy, so those
	// voters may in fact agree with this node.
	adopted SeatSet
	// copiedAt is the instance at which the store was installed or opened as an unverified copy, or 0.
	copiedAt Instance
	// freezeAt is when a master next proposes a checkpoint, in order to obtain new digests for its
	// own dispute or for that of a follower.
	freezeAt Time
	freezes  int // number of checkpoints proposed to resolve the mismatch
}

func (t *digestTable) check() {
	disputed := t.disputed != [digestKinds]Instance{}
	assert(t.verdict == VerdictDiverged || disputed == (t.verdict == VerdictUnverified),
		"a node is unverified exactly while a digest is in dispute")
}

// keptDigest is a local digest together with the checksums that peers have reported for the same
// instance.
type keptDigest struct {
	Digest
	agree  SeatSet // nodes with the same checksum, including this node
	differ []seatSum
	// originals holds the nodes that have reported a checksum from a store that is not an unverified copy,
	// whether or not the checksum matches. It always includes this node, whose own state is given by
	// Node.UnverifiedCopy.
	originals SeatSet
}

type seatSum struct {
	seat Seat
	sum  [16]byte
}

func (k DigestKind) index() int { return int(k) - 1 }

// Verdict returns the result of comparing this node's digests with those of its peers.
func (n *Node) Verdict() Verdict { return n.digests.verdict }

// Divergence returns a human-readable description of the most recent digest mismatch, or "" if
// there has been none.
func (n *Node) Divergence() string { return n.digests.reason }

// Compared returns how many digests from peers this node has compared with its own. chains counts
// digests of the applied entries, and contents counts digests of the stored data.
func (n *Node) Compared() (chains, contents uint64) {
	return n.digests.compared[DigestChain.index()], n.digests.compared[DigestContent.index()]
}

// Verified reports whether a majority has confirmed this node's state at instance i or later. It needs
// both kinds of digests, because an error can affect only the results or only the stored data.
func (n *Node) Verified(i Instance) bool { return slices.Min(n.digests.verified[:]) >= i }

// UnverifiedCopy reports whether the store came from a snapshot whose state no majority has confirmed.
func (n *Node) UnverifiedCopy() bool { return !n.Verified(n.digests.copiedAt) }

// noteCopy records whether the store, which was installed or opened at instance i, is an unverified copy.
func (n *Node) noteCopy(i Instance, unverified bool) {
	n.digests.copiedAt = 0
	if unverified {
		n.digests.copiedAt = i
	}
}

// confirming returns the nodes that count towards a majority for the local digest m. Unverified copies
// count only if all voters agree, because no voter is then left to outvote. Without that exception, a
// cluster of two could never verify a copy, nor could a cluster whose nodes have all copied one store.
func (n *Node) confirming(m *keptDigest) SeatSet {
	switch {
	case n.identity.voters&^m.agree == 0:
		return m.agree
	case n.UnverifiedCopy():
		return m.agree & m.originals &^ SeatSet(0).With(n.cfg.Self)
	default:
		return m.agree & m.originals
	}
}

// trusted reports whether this node is free of unresolved digest mismatches, which is a
// precondition for serving requests.
func (n *Node) trusted() bool { return n.digests.verdict == VerdictNone }

// onDigests records new digests from the local state machine.
func (n *Node) onDigests(digests []Digest) {
	for _, m := range digests {
		if m.Kind == 0 || m.Kind > digestKinds || m.Instance > n.learner.commit {
			assertf("invalid digest of kind %d at instance %d (commit index %d)", m.Kind, m.Instance, n.learner.commit)
		}
		kept := &n.digests.kept[m.Kind.index()]
		if k := len(*kept); k > 0 && m.Instance <= (*kept)[k-1].Instance {
			continue // a restarted state machine may report a digest again
		}
		self := SeatSet(0).With(n.cfg.Self)
		*kept = append(*kept, keptDigest{Digest: m, agree: self, originals: self})
		if len(*kept) > keptDigests {
			*kept = slices.Delete(*kept, 0, 1)
		}
	}
}

func (n *Node) keptDigest(kind DigestKind, i Instance) *keptDigest {
	if kind == 0 || kind > digestKinds {
		return nil
	}
	kept := n.digests.kept[kind.index()]
	for k := range kept {
		if kept[k].Instance == i {
			return &kept[k]
		}
	}
	return nil
}

// digestsToSend returns the number of recent digests of each kind in a message. An unverified node sends all
// of them. The older digests may show that the nodes in dispute still agreed after a third node had copied
// one of their stores. That copy then becomes verified, and can decide the dispute.
func (n *Node) digestsToSend() int {
	if version, _ := n.Version(); version >= UnverifiedCopySince && n.digests.verdict == VerdictUnverified {
		return keptDigests
	}
	return sentDigests
}

// newestDigests returns the most recent local digests of each kind, which a node sends to the
// master for comparison.
func (n *Node) newestDigests() []Digest {
	var out []Digest
	for _, kept := range n.digests.kept {
		for _, m := range kept[max(0, len(kept)-n.digestsToSend()):] {
			out = append(out, m.Digest)
		}
	}
	return out
}

// digestReports returns the digests that the master includes in a heartbeat. In addition to the
// most recent digests of each kind, it returns the newest older digest on which a follower
// disagrees, so that the follower can detect the mismatch.
func (n *Node) digestReports() []DigestReport {
	var out []DigestReport
	for _, kept := range n.digests.kept {
		newest := max(0, len(kept)-n.digestsToSend())
		for k := newest - 1; k >= 0; k-- {
			if len(kept[k].differ) > 0 {
				out = append(out, DigestReport{kept[k].Digest, n.ranks(n.confirming(&kept[k]))})
				break
			}
		}
		for _, m := range kept[newest:] {
			out = append(out, DigestReport{m.Digest, n.ranks(n.confirming(&m))})
		}
	}
	return out
}

// onMasterDigests compares the digests in a heartbeat with the local ones. Each digest is
// recorded for the master and for every voter that the master lists, but only the latter count towards a
// majority.
func (n *Node) onMasterDigests(from Seat, reports []DigestReport) {
	n.forgetDissent(^SeatSet(0).With(from))
	for _, r := range reports {
		own := n.compare(from, r.Digest)
		if own == nil {
			continue
		}
		for rank, v := range n.members.Voters {
			if r.Agree.Has(Seat(rank)) {
				own.record(n.SeatOf(v.Name), r.Sum, n.cfg.Self)
				own.originals = own.originals.With(n.SeatOf(v.Name))
			}
		}
		n.updateVerdict(own)
	}
}

// onFollowerDigests compares the digests in a heartbeat response with the master's own. It returns
// early if the master finds that it has diverged and steps down.
func (n *Node) onFollowerDigests(from Seat, digests []Digest, unverifiedCopy bool) {
	if len(digests) == 0 {
		n.forgetDissent(SeatSet(0).With(from)) // the follower has restarted or is replacing its state
	}
	for _, m := range digests {
		own := n.compare(from, m)
		if own == nil {
			continue
		}
		if !unverifiedCopy {
			own.originals = own.originals.With(from)
		}
		n.updateVerdict(own)
		if n.proposer.role != RoleMaster {
			return
		}
	}
}

// compare records a voter's digest against the local digest for the same instance, and returns the
// local digest. It returns nil if the peer is not a voter, or if the local digest has been
// discarded or not yet computed.
func (n *Node) compare(from Seat, m Digest) *keptDigest {
	own := n.keptDigest(m.Kind, m.Instance)
	if own == nil || !n.identity.voters.Has(from) {
		return nil
	}
	if own.record(from, m.Sum, n.cfg.Self) {
		n.digests.compared[m.Kind.index()]++
		if len(own.differ) > 0 && n.proposer.role == RoleMaster {
			n.lease.heartbeatAt = n.now // send a heartbeat now to notify the peer of the mismatch
		}
	}
	return own
}

// record stores the checksum that a peer has reported, and reports whether it is new information.
func (m *keptDigest) record(seat Seat, sum [16]byte, self Seat) bool {
	index := slices.IndexFunc(m.differ, func(d seatSum) bool { return d.seat == seat })
	switch {
	case seat == self, sum == m.Sum && m.agree.Has(seat), index >= 0 && m.differ[index].sum == sum:
		return false
	case index >= 0: // the checksum changed, so the peer has rebuilt its state
		m.differ = slices.Delete(slices.Clone(m.differ), index, index+1)
	}
	m.originals &^= SeatSet(0).With(seat)
	if sum == m.Sum {
		m.agree = m.agree.With(seat)
		return true
	}
	m.agree &^= SeatSet(0).With(seat)
	m.differ = append(slices.Clone(m.differ), seatSum{seat, sum})
	return true
}

// majorityDiffers reports whether a majority of the voters agrees on a single checksum that differs
// from the local one. Unverified copies do not count.
func (m *keptDigest) majorityDiffers(data Quorum) bool {
	for _, d := range m.differ {
		assert(!m.agree.Has(d.seat), "no voter counts both for and against a digest")
		var same SeatSet
		for _, e := range m.differ {
			if e.sum == d.sum {
				same = same.With(e.seat)
			}
		}
		if data.Met(same & m.originals) {
			return true
		}
	}
	return false
}

// updateVerdict updates the verdict based on the digest m. If a majority has the same checksum as
// this node, the digest is verified. If a majority has a different checksum, this node has
// diverged. If the checksums differ and none has a majority, the node is unverified. Mismatches
// that precede a verified digest of the same kind are ignored.
//
// A majority that depends on unverified copies verifies nothing. It ends a dispute only if it includes every
// voter that has disagreed. Otherwise a diverged master would serve again whenever the copy of its store
// reported a new digest before the correct node did.
func (n *Node) updateVerdict(m *keptDigest) {
	assert((m.agree & m.originals).Has(n.cfg.Self), "a node always agrees with its own digest")
	k := m.Kind.index()
	data := Majority(n.identity.voters)
	switch {
	case data.Met(n.confirming(m)):
		n.verify(m)
	case data.Met(m.agree) && len(m.differ) == 0 && n.dissentersAgree(m):
		n.endDispute(k, m.Instance)
	case m.Instance <= n.digests.verified[k] || len(m.differ) == 0:
	case m.majorityDiffers(data):
		n.digests.reason = fmt.Sprintf("%v at %d: this node has %x, a majority has %x", m.Kind, m.Instance, m.Sum[:4], m.differ[0].sum[:4])
		n.setDiverged()
	default:
		n.digests.reason = fmt.Sprintf("%v at %d: %v have %x, seat %d has %x: no majority without unverified copies",
			m.Kind, m.Instance, m.agree, m.Sum[:4], m.differ[0].seat, m.differ[0].sum[:4])
		n.digests.dissenters &^= n.digests.adopted
		n.digests.adopted = 0
		for _, d := range m.differ {
			n.beginDispute(k, m.Instance, d.seat)
		}
	}
}

// verify records that a majority agrees with the local digest m. This resolves all mismatches of
// the same kind up to m's instance.
func (n *Node) verify(m *keptDigest) {
	k := m.Kind.index()
	n.digests.verified[k] = max(n.digests.verified[k], m.Instance)
	n.endDispute(k, n.digests.verified[k])
}

// endDispute resolves the mismatches of the digest kind with index k up to the given instance.
func (n *Node) endDispute(k int, through Instance) {
	if n.digests.disputed[k] <= through {
		n.digests.disputed[k] = 0
	}
	if n.digests.verdict == VerdictUnverified && n.digests.disputed == [digestKinds]Instance{} {
		n.digests.verdict = VerdictNone
		n.digests.dissenters = 0
	}
}

// setDiverged records that this node's state machine has diverged. The node steps down and does not
// campaign until the host has rebuilt the state, because it would otherwise serve incorrect data.
// It continues to vote, because its log is still correct.
func (n *Node) setDiverged() {
	if n.digests.verdict == VerdictDiverged {
		return
	}
	n.digests.verdict = VerdictDiverged
	// Only a master needs to step down here. Any campaign was already ended by the heartbeat that
	// carried the digests.
	if n.proposer.role == RoleMaster {
		n.stepDownAndBackOff()
	}
}

// forgetDigests discards the digests and the verdict when the state machine is replaced. It keeps copiedAt
// until the new store is installed, because a repair may build that store from the unverified copy.
func (n *Node) forgetDigests() {
	assert(n.proposer.role < RolePreCandidate, "a node withdraws before its state machine is replaced")
	n.digests = digestTable{compared: n.digests.compared, reason: n.digests.reason, copiedAt: n.digests.copiedAt}
}

// forgetDigestsOf discards the checksums reported by a voter that has been removed or replaced.
func (n *Node) forgetDigestsOf(seat Seat) {
	for _, kept := range n.digests.kept {
		for k := range kept {
			kept[k].agree &^= SeatSet(0).With(seat)
		}
	}
	n.forgetDissent(SeatSet(0).With(seat))
	n.digests.dissenters &^= SeatSet(0).With(seat)
}

// forgetDissent discards the differing checksums of voters that may have replaced their state since they
// reported them. A diverged node can give a snapshot to a peer and then repair itself. Its old checksum and
// that of the copy would otherwise form a majority, and this node would discard a correct state.
func (n *Node) forgetDissent(seats SeatSet) {
	for _, kept := range n.digests.kept {
		for k := range kept {
			kept[k].differ = slices.DeleteFunc(slices.Clone(kept[k].differ), func(d seatSum) bool { return seats.Has(d.seat) })
		}
	}
}

// clearUnverifiedIfAlone clears VerdictUnverified if this node has become the only voter. With no
// peers left to compare against, the mismatch could never be resolved.
func (n *Node) clearUnverifiedIfAlone() {
	if n.digests.verdict == VerdictUnverified && n.identity.voters == SeatSet(0).With(n.cfg.Self) {
		n.digests.verdict = VerdictNone
		n.digests.disputed = [digestKinds]Instance{}
	}
}

// agreedDigests returns the newest local digests of each kind that a majority has confirmed.
func (n *Node) agreedDigests() (out []Digest) {
	for _, kept := range n.digests.kept {
		for k, count := len(kept)-1, 0; k >= 0 && count < sentDigests; k-- {
			if n.electionQuorum().Met(n.confirming(&kept[k])) {
				out = append(out, kept[k].Digest)
				count++
			}
		}
	}
	return out
}

// onAgreedDigests checks a non-voting node's digests against digests that a majority has confirmed.
// A mismatch means that this node has diverged, unless a digest of the same kind has already been
// verified at that instance or a later one.
func (n *Node) onAgreedDigests(digests []Digest) {
	for _, m := range digests {
		switch own := n.keptDigest(m.Kind, m.Instance); {
		case own == nil || m.Instance <= n.digests.verified[m.Kind.index()]:
		case own.Sum == m.Sum:
			n.digests.compared[m.Kind.index()]++
			n.verify(own)
		default:
			n.digests.reason = fmt.Sprintf("%v at %d: this node has %x, a majority has %x", m.Kind, m.Instance, own.Sum[:4], m.Sum[:4])
			n.setDiverged()
		}
	}
}

// digestAgrees reports whether a peer's digests show that its data is correct. They must include a
// digest of the stored data that a majority shares, and none of them may conflict with a local digest.
//
// Unverified copies count here. Otherwise a lost voter could never be replaced if one of the other two
// had installed a snapshot since the loss. The promotion does not verify the peer's own copy.
func (n *Node) digestAgrees(digests []Digest) (agrees bool) {
	for _, m := range digests {
		if own := n.keptDigest(m.Kind, m.Instance); own != nil {
			if own.Sum != m.Sum {
				return false
			}
			agrees = agrees || m.Kind == DigestContent && n.electionQuorum().Met(own.agree)
		}
	}
	return agrees
}

// maxUnverifiedFreezes is the number of checkpoints that a master proposes to resolve a digest
// mismatch before it steps down in favour of another eligible node.
const maxUnverifiedFreezes = 6

// tickUnverified periodically proposes a checkpoint while the master has an unresolved digest
// mismatch. Updates are blocked in that state, so no new digest would be computed otherwise.
//
// If the mismatch persists, the master steps down, unless no other node is allowed to become
// master. Followers compare digests only with the master, and another master may be able to reach
// more of them.
func (n *Node) tickUnverified() {
	if n.now < n.unverifiedWake() {
		return
	}
	n.digests.freezes++
	if n.digests.freezes > maxUnverifiedFreezes && !n.onlyElectable() {
		n.stepDownAndBackOff()
		return
	}
	n.digests.freezeAt = n.now.Add(n.cfg.LeasePeriod / 2)
	n.proposeFreeze()
}

// unverifiedWake returns the time at which tickUnverified has work to do, or Never.
func (n *Node) unverifiedWake() Time {
	allChosen := n.learner.commit >= n.proposer.barrier && len(n.proposer.inFlight) == 0
	if n.digests.verdict != VerdictUnverified || !allChosen || n.changingVoters() {
		return Never
	}
	return n.digests.freezeAt
}
