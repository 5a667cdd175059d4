package core

import "slices"

// A dispute is a mismatch of digests that no majority has decided (see VerdictUnverified). It must continue even
// if the voters that disagree become unreachable. Otherwise a diverged node and a copy of its store would serve
// wrong data whenever the correct node is down. A node therefore resumes its dispute after a restart, and an
// unverified copy joins the dispute of a peer.

// DisputeSince is the protocol version from which a host stores the result of Node.Dissenters.
const DisputeSince = 9

// Dissenters returns the voters whose digests have differed from those of this node during the current dispute.
// The host must store their disks whenever the result changes (see Restored.Dissenters).
func (n *Node) Dissenters() (dissenters []Member) {
	if n.digests.dissenters == 0 {
		return nil // the host asks after every step
	}
	for _, v := range n.members.Voters {
		if n.digests.dissenters.Has(n.SeatOf(v.Name)) {
			dissenters = append(dissenters, v)
		}
	}
	return dissenters
}

// restoreDispute resumes the dispute with those of the given disks that still vote. A recovered cluster has
// none of them as a voter, so it starts without a dispute.
func (n *Node) restoreDispute(disks []Incarnation) {
	for _, v := range n.members.Voters {
		if slices.Contains(disks, v.Incarnation) {
			n.disputeAll(n.SeatOf(v.Name), n.learner.commit)
		}
	}
}

// disputeParties returns the value of Heartbeat.Dispute and HeartbeatReply.Dispute.
func (n *Node) disputeParties() SeatSet {
	if n.digests.verdict != VerdictUnverified {
		return 0
	}
	return n.ranks(n.digests.dissenters.With(n.cfg.Self))
}

// joinDispute lets an unverified copy adopt the dissenters of a peer, which may be the source of that copy.
// Followers compare digests only with the master, so the copy may never see the mismatch itself. It would
// then become master and serve the data that its source refuses to serve.
func (n *Node) joinDispute(from Seat, parties SeatSet) {
	if !n.trusted() || !n.UnverifiedCopy() {
		return
	}
	for rank, v := range n.members.Voters {
		if seat := n.SeatOf(v.Name); parties.Has(Seat(rank)) && seat != from && seat != n.cfg.Self {
			n.disputeAll(seat, n.digests.copiedAt)
		}
	}
	n.digests.adopted = n.digests.dissenters
}

// disputeAll records a mismatch whose details are unknown. Both kinds of digests must agree at instance i or later
// to resolve it.
func (n *Node) disputeAll(dissenter Seat, i Instance) {
	for k := range digestKinds {
		n.beginDispute(k, max(i, 1), dissenter)
	}
}

// beginDispute records that a voter disagrees on the digest kind with index k at instance i.
func (n *Node) beginDispute(k int, i Instance, dissenter Seat) {
	n.digests.dissenters = n.digests.dissenters.With(dissenter)
	n.digests.disputed[k] = max(n.digests.disputed[k], i)
	if n.digests.verdict == VerdictNone {
		n.digests.verdict = VerdictUnverified
		n.digests.freezeAt = n.now.Add(n.cfg.LeasePeriod / 5)
	}
}

// dissentersAgree reports whether every dissenter now has the local digest m, or has a replacement that agrees
// with this node. A replacement must count, because a master in a dispute promotes no node. A dissenter that
// has lost its disk would otherwise stop the cluster forever.
func (n *Node) dissentersAgree(m *keptDigest) bool {
	return !slices.ContainsFunc(n.Dissenters(), func(v Member) bool {
		seat := n.SeatOf(v.Name)
		replaced := n.hasApplicant(seat) && n.digestAgrees(n.learner.peers[seat].applicant.Digests)
		return !m.agree.Has(seat) && !replaced
	})
}

// freezeForFollower proposes a checkpoint for a follower that is in a dispute although the master is not. An idle
// cluster computes no digests, so a follower that was down when its dispute ended would never serve again.
func (n *Node) freezeForFollower() {
	if n.now >= n.digests.freezeAt && n.mayProposeMembers() {
		n.digests.freezeAt = n.now.Add(n.cfg.LeasePeriod)
		n.proposeFreeze()
	}
}
