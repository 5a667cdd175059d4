package core

import (
	"fmt"
	"slices"
)

// Nodes compare digests to find one whose state machine has diverged (DESIGN.md, Digests): the same
// history must give the same sums at the same instances.

// Digest is a checksum of the state machine after an instance.
type Digest struct {
	Instance Instance
	Kind     DigestKind
	Sum      [16]byte
}

// DigestKind says what a digest covers.
type DigestKind uint8

// The kinds of digests.
const (
	DigestChain   DigestKind = 1 + iota // the apply chain: values and results so far
	DigestContent                       // all entries, at a freeze point
)

const digestKinds = 2

// String returns the kind's name.
func (k DigestKind) String() string {
	if k == DigestContent {
		return "content"
	}
	return "apply chain"
}

// DigestReport is a digest of the master's and the data nodes known to have the same.
type DigestReport struct {
	Digest
	Agree SeatSet // by their places in the list of voters
}

// Verdict is what the comparison of digests says of this node.
type Verdict uint8

// The verdicts.
const (
	VerdictNone       Verdict = iota
	VerdictDiverged           // a majority agrees on something else: stop serving, rebuild
	VerdictUnverified         // digests differ, and none has a majority: no node serves
)

// String returns the verdict as status shows it.
func (v Verdict) String() string {
	return [...]string{"none", "diverged", "unverified"}[v]
}

// How many digests of each kind a node keeps, and puts into one message beside
// those that somebody differs on.
const (
	keptDigests = 16
	sentDigests = 2
)

// digestTable is what this node knows of the digests, by kind. Data nodes, whose
// majority decides, are the voters: a witness applies as well, in its head tree.
type digestTable struct {
	kept     [digestKinds][]keptDigest // ascending
	compared [digestKinds]uint64       // how many digests of other nodes were compared with this node's
	verified [digestKinds]Instance     // the newest instance at which a majority agrees with this node
	doubt    [digestKinds]Instance     // the newest at which a node differs and no majority agrees; 0: none
	verdict  Verdict                   // the conclusion from the fields above
	reason   string                    // of the last difference, for people
	freezeAt Time                      // when a master in doubt proposes the next freeze point
	freezes  int                       // how many it has proposed so far
}

// keptDigest is a digest of this node's and what others have at that instance.
type keptDigest struct {
	Digest
	agree  SeatSet // the nodes with the same sum, this one included
	differ []seatSum
}

type seatSum struct {
	seat Seat
	sum  [16]byte
}

func (k DigestKind) index() int { return int(k) - 1 }

// Verdict returns what the comparison of digests says of this node.
func (n *Node) Verdict() Verdict { return n.digests.verdict }

// Divergence tells people about the last difference of digests; "" if none was
// ever seen.
func (n *Node) Divergence() string { return n.digests.reason }

// Compared returns how many digests of other nodes were compared with this node's:
// of apply chains, and of contents.
func (n *Node) Compared() (chains, contents uint64) {
	return n.digests.compared[DigestChain.index()], n.digests.compared[DigestContent.index()]
}

// trusted says whether this node may serve as far as the digests go.
func (n *Node) trusted() bool { return n.digests.verdict == VerdictNone }

// onDigests takes in new digests of the own state machine.
func (n *Node) onDigests(digests []Digest) {
	for _, m := range digests {
		if m.Kind == 0 || m.Kind > digestKinds || m.Instance > n.learner.commit {
			assertf("mark of kind %d at %d, commit index %d", m.Kind, m.Instance, n.learner.commit)
		}
		kept := &n.digests.kept[m.Kind.index()]
		if k := len(*kept); k > 0 && m.Instance <= (*kept)[k-1].Instance {
			continue // a restarted state machine may repeat itself
		}
		*kept = append(*kept, keptDigest{Digest: m, agree: SeatSet(0).With(n.cfg.Self)})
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

// newestDigests are those that a follower sends to the master for comparison.
func (n *Node) newestDigests() []Digest {
	var out []Digest
	for _, kept := range n.digests.kept {
		for _, m := range kept[max(0, len(kept)-sentDigests):] {
			out = append(out, m.Digest)
		}
	}
	return out
}

// digestReports are what a master sends: its newest digests, and the newest of each kind on which a
// follower differs, so that the follower hears of it.
func (n *Node) digestReports() []DigestReport {
	var out []DigestReport
	for _, kept := range n.digests.kept {
		newest := max(0, len(kept)-sentDigests)
		for k := newest - 1; k >= 0; k-- {
			if len(kept[k].differ) > 0 {
				out = append(out, DigestReport{kept[k].Digest, n.ranks(kept[k].agree)})
				break
			}
		}
		for _, m := range kept[newest:] {
			out = append(out, DigestReport{m.Digest, n.ranks(m.agree)})
		}
	}
	return out
}

// onMasterDigests is a follower's side: it learns the master's digests, and which voters agree with
// them.
func (n *Node) onMasterDigests(from Seat, reports []DigestReport) {
	for _, r := range reports {
		own := n.compare(from, r.Digest)
		if own == nil {
			continue
		}
		for rank, v := range n.members.Voters {
			if r.Agree.Has(Seat(rank)) {
				own.record(n.SeatOf(v.Name), r.Sum, n.cfg.Self)
			}
		}
		n.updateVerdict(own)
	}
}

// onFollowerDigests is a master's side. A peer that differs is told at once.
func (n *Node) onFollowerDigests(from Seat, digests []Digest) {
	for _, m := range digests {
		own := n.compare(from, m)
		if own == nil {
			continue
		}
		n.updateVerdict(own)
		if n.proposer.role != RoleMaster {
			return
		}
	}
}

// compare records another node's digest beside this node's of the same instance, and returns the
// latter; nil if there is none any more, or not yet.
func (n *Node) compare(from Seat, m Digest) *keptDigest {
	own := n.keptDigest(m.Kind, m.Instance)
	if own == nil || !n.identity.voters.Has(from) {
		return nil
	}
	if own.record(from, m.Sum, n.cfg.Self) {
		n.digests.compared[m.Kind.index()]++
		if len(own.differ) > 0 && n.proposer.role == RoleMaster {
			n.lease.heartbeatAt = n.now // a peer that differs is told at once
		}
	}
	return own
}

// record writes down a seat's sum; true if that is news.
func (m *keptDigest) record(seat Seat, sum [16]byte, self Seat) bool {
	index := slices.IndexFunc(m.differ, func(d seatSum) bool { return d.seat == seat })
	switch {
	case seat == self, sum == m.Sum && m.agree.Has(seat), index >= 0 && m.differ[index].sum == sum:
		return false
	case index >= 0: // rebuilt meanwhile
		m.differ = slices.Delete(slices.Clone(m.differ), index, index+1)
	}
	if sum == m.Sum {
		m.agree = m.agree.With(seat)
		return true
	}
	m.agree &^= SeatSet(0).With(seat)
	m.differ = append(slices.Clone(m.differ), seatSum{seat, sum})
	return true
}

// majorityDiffers reports whether a majority agrees on one other sum.
func (m *keptDigest) majorityDiffers(data Quorum) bool {
	for _, d := range m.differ {
		var same SeatSet
		for _, e := range m.differ {
			if e.sum == d.sum {
				same = same.With(e.seat)
			}
		}
		if data.Met(same) {
			return true
		}
	}
	return false
}

// updateVerdict draws the conclusion from one digest. If a majority has this node's sum, the node is
// verified there. If a majority has another, it has diverged. If sums differ and none has a
// majority, it is in doubt. Digests below a verified one of their kind no longer count.
func (n *Node) updateVerdict(m *keptDigest) {
	k := m.Kind.index()
	data := Majority(n.identity.voters)
	switch {
	case data.Met(m.agree):
		n.verify(m)
	case m.Instance <= n.digests.verified[k] || len(m.differ) == 0:
	case m.majorityDiffers(data):
		n.digests.reason = fmt.Sprintf("%v at %d: this node has %x, a majority has %x", m.Kind, m.Instance, m.Sum[:4], m.differ[0].sum[:4])
		n.setDiverged()
	default:
		n.digests.reason = fmt.Sprintf("%v at %d: %v have %x, seat %d has %x: no majority", m.Kind, m.Instance,
			m.agree, m.Sum[:4], m.differ[0].seat, m.differ[0].sum[:4])
		n.digests.doubt[k] = max(n.digests.doubt[k], m.Instance)
		if n.digests.verdict == VerdictNone {
			n.digests.verdict = VerdictUnverified
			n.digests.freezeAt = n.now.Add(n.cfg.LeasePeriod / 5)
		}
	}
}

// verify notes that a majority has a digest of this node: doubts up to there are over.
func (n *Node) verify(m *keptDigest) {
	k := m.Kind.index()
	n.digests.verified[k] = max(n.digests.verified[k], m.Instance)
	if n.digests.doubt[k] <= n.digests.verified[k] {
		n.digests.doubt[k] = 0
	}
	if n.digests.verdict == VerdictUnverified && n.digests.doubt == [digestKinds]Instance{} {
		n.digests.verdict = VerdictNone
	}
}

// setDiverged notes that this node's state machine is wrong. The node steps down, and doesn't
// campaign until the host has rebuilt the state. Its log is right, so it still votes.
func (n *Node) setDiverged() {
	if n.digests.verdict == VerdictDiverged {
		return
	}
	n.digests.verdict = VerdictDiverged
	if n.proposer.role == RoleMaster { // a campaign has ended already, with the heartbeat that brought the digests
		n.stepDownAndBackOff()
	}
}

// forgetDigests drops the digests and the verdict when the state machine is replaced.
func (n *Node) forgetDigests() {
	n.digests = digestTable{compared: n.digests.compared, reason: n.digests.reason}
}

// forgetDigestsOf drops what the voter that had a seat said.
func (n *Node) forgetDigestsOf(seat Seat) {
	for _, kept := range n.digests.kept {
		for k := range kept {
			kept[k].agree &^= SeatSet(0).With(seat)
			kept[k].differ = slices.DeleteFunc(slices.Clone(kept[k].differ), func(d seatSum) bool { return d.seat == seat })
		}
	}
}

// endDoubtIfAlone ends a doubt that nobody is left to end: an only voter compares with nobody.
func (n *Node) endDoubtIfAlone() {
	if n.digests.verdict == VerdictUnverified && n.identity.voters == SeatSet(0).With(n.cfg.Self) {
		n.digests.verdict = VerdictNone
		n.digests.doubt = [digestKinds]Instance{}
	}
}

// agreedDigests are the newest digests of each kind on which a majority agrees with this node.
func (n *Node) agreedDigests() (out []Digest) {
	for _, kept := range n.digests.kept {
		for k, count := len(kept)-1, 0; k >= 0 && count < sentDigests; k-- {
			if n.electionQuorum().Met(kept[k].agree) {
				out = append(out, kept[k].Digest)
				count++
			}
		}
	}
	return out
}

// onAgreedDigests is how a node without a vote is judged: by digests that a majority has.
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

// digestAgrees reports whether another node's digests show the contents that a majority has, and
// none of them differs from this node's.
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

// maxDoubtFreezes is after how many freeze points a master that is still in doubt lets others lead.
const maxDoubtFreezes = 6

// tickDoubt lets a master that stays in doubt propose a freeze point now and then: without updates
// there would be no further digest to end the doubt. Followers compare only with the master, so in
// the end it steps down: another master may hear more of them.
func (n *Node) tickDoubt() {
	if n.digests.verdict != VerdictUnverified || n.now < n.digests.freezeAt || n.learner.commit < n.proposer.barrier || len(n.proposer.inFlight) > 0 || n.changingVoters() {
		return
	}
	n.digests.freezes++
	if n.digests.freezes > maxDoubtFreezes && !n.onlyElectable() {
		n.stepDownAndBackOff()
		return
	}
	n.digests.freezeAt = n.now.Add(n.cfg.LeasePeriod / 2)
	n.proposeFreeze()
}
