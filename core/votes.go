package core

import "slices"

// This file tracks which voters are currently able to vote, so that operators can see how many more
// failures the cluster can tolerate. The information is used only for status reporting. A node
// infers it from the messages that it receives. Followers do not normally exchange messages, so a
// voter that cannot vote also notifies each of its peers in turn.

// Vote indicates whether a node is able to vote and, if it is not, the reason.
type Vote uint8

// The voting states of a node.
const (
	VoteUnknown Vote = iota // there is no recent information about the node
	VoteCounts              // the node is able to vote
	// VoteNone means that the node is not a voter, or that the cluster is not bootstrapped.
	VoteNone
	VoteNewDisk   // the voter's disk was wiped or replaced
	VoteForgotten // the voter's disk was rolled back and has lost promises
	VoteDamaged   // the voter's log is corrupt and has not been repaired yet
	// VoteRetired means that a replacement disk has taken over this disk's vote. Only an operator
	// can give the vote back.
	VoteRetired
	VoteObsolete // the node's cluster has been replaced by a recovered one
)

var voteNames = [...]string{"not heard of", "votes", "learner", "new disk", "older copy of its disk", "damaged log", "replaced disk", "fenced"}

// String returns the name of the voting state as shown in status output.
func (v Vote) String() string { return voteNames[v] }

// Lost reports whether v describes a voter that is currently unable to vote.
func (v Vote) Lost() bool { return v >= VoteNewDisk }

// peerVote is the last observed voting state of a peer. An observation that the peer cannot vote is
// valid only for a limited time.
type peerVote struct {
	vote  Vote
	until Time
}

// Vote returns this node's voting state.
func (n *Node) Vote() Vote {
	switch {
	case n.Obsolete():
		return VoteObsolete
	case n.identity.genesis == nil || !n.identity.voters.Has(n.cfg.Self):
		return VoteNone
	case n.identity.member == 0 && slices.Contains(n.members.Retired, n.cfg.Incarnation):
		return VoteRetired
	case n.identity.member == 0:
		return VoteNewDisk
	case n.forgotten():
		return VoteForgotten
	case n.acceptor.damage.any():
		return VoteDamaged
	default:
		return VoteCounts
	}
}

// Voters returns the peer table indexes of the current voters. It returns nil if this node has not
// joined a cluster.
func (n *Node) Voters() (seats []Seat) {
	for seat := range Seat(len(n.cfg.Seats)) {
		if n.identity.voters.Has(seat) {
			seats = append(seats, seat)
		}
	}
	return seats
}

// votes reports whether this node is currently able to make promises and accept values.
func (n *Node) votes() bool {
	vote := n.Vote()
	return vote == VoteCounts || vote == VoteDamaged && !n.acceptor.damage.silent()
}

// VoteOf returns the last known voting state of the given node.
func (n *Node) VoteOf(seat Seat) Vote {
	switch h := n.learner.peers[seat].vote; {
	case seat == n.cfg.Self:
		return n.Vote()
	case !n.identity.voters.Has(seat):
		return VoteNone
	case h.vote.Lost() && n.now >= h.until:
		return VoteUnknown
	default:
		return h.vote
	}
}

// votesLeft returns the current voters, excluding those that are known to be unable to vote.
func (n *Node) votesLeft() (left SeatSet) {
	for _, seat := range n.Voters() {
		if !n.VoteOf(seat).Lost() || seat == n.cfg.Self && n.votes() {
			left = left.With(seat)
		}
	}
	return left
}

// noteVote infers the sender's voting state from a message.
func (n *Node) noteVote(env *Envelope) {
	if !n.matchesClusterAndDisk(env) {
		return
	}
	if n.fromVoter(env) {
		n.learner.peers[env.From].voterSeenAt = n.now
		if env.Epoch != n.members.Epoch { // the sender may have another member ID under its own membership
			return
		}
	}
	vote := VoteUnknown
	v := n.voter(env.From)
	switch m := env.Msg.(type) {
	case *Nack:
		vote = m.Reason.vote()
	case *PreVoteGranted, *Promise, *Accepted, *HeartbeatReply, *Accept, *Heartbeat, *Prepare:
		vote = VoteCounts
	default: // other message kinds do not show whether the sender can vote
	}
	if v != nil && v.Incarnation != env.FromInc {
		vote = VoteNewDisk
	}
	if vote != VoteUnknown {
		n.learner.peers[env.From].vote = peerVote{vote, n.now.Add(2 * n.cfg.LeasePeriod)}
	}
}

// vote returns the voting state of a node that sent a Nack with reason r.
func (r Refusal) vote() Vote {
	switch r {
	case RefusedNotVoter:
		return VoteNewDisk
	case RefusedForgotten:
		return VoteForgotten
	case RefusedDamaged:
		return VoteDamaged
	default:
		return VoteCounts
	}
}

// sendVoteStatus notifies a peer that this node has lost or regained the ability to vote. The
// notification is a Nack with a zero ballot.
func (n *Node) sendVoteStatus(to Seat) {
	if n.identity.member != 0 { // a non-voter sends nothing, because peers recognize it by its disk ID
		n.send(to, &Nack{Reason: max(RefusedPromised, n.refusal(n.nextBallot())), Promised: n.acceptor.promised, Commit: n.learner.commit})
	}
}
