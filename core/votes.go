package core

import "slices"

// Which nodes vote. Nothing is decided by it: people want to know how many votes are left before
// the next node fails. A node hears it from refusals and answers; and a node without a vote
// says so to all others in turn, for a follower asks nobody.

// Vote says whether a node votes, or why it doesn't.
type Vote uint8

// What is known of a node's vote.
const (
	VoteUnheard   Vote = iota // it hasn't said
	VoteCounts                // it votes
	VoteNone                  // it has none to lose: a learner, no member, or the cluster isn't founded
	VoteNewDisk               // its disk isn't the one that was given the vote: wiped, or replaced
	VoteForgotten             // its disk is an older copy of itself, and has forgotten promises
	VoteDamaged               // its log is damaged; it votes again when it has learned what is gone
	VoteRetired               // its disk lost the vote to another, and gets it back by an order only
)

var voteWords = [...]string{"not heard of", "votes", "learner", "new disk", "older copy of its disk", "damaged log", "replaced disk"}

// String returns the vote as status shows it.
func (v Vote) String() string { return voteWords[v] }

// Lost reports whether there was a vote, and is none now.
func (v Vote) Lost() bool { return v >= VoteNewDisk }

// heardVote is what a peer last showed of its vote. News of a lost vote expires at until.
type heardVote struct {
	vote  Vote
	until Time
}

// Vote says whether this node votes.
func (n *Node) Vote() Vote {
	switch {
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

// Voters returns the seats of the voters; none until the cluster is founded.
func (n *Node) Voters() (seats []Seat) {
	for seat := range Seat(len(n.cfg.Seats)) {
		if n.identity.voters.Has(seat) {
			seats = append(seats, seat)
		}
	}
	return seats
}

// votes reports whether this node promises and accepts at all.
func (n *Node) votes() bool { return n.Vote() == VoteCounts }

// VoteOf says what this node knows of another one's vote.
func (n *Node) VoteOf(seat Seat) Vote {
	switch h := n.learner.peers[seat].vote; {
	case seat == n.cfg.Self:
		return n.Vote()
	case !n.identity.voters.Has(seat):
		return VoteNone
	case h.vote.Lost() && n.now >= h.until:
		return VoteUnheard
	default:
		return h.vote
	}
}

// votesLeft returns the voters that aren't known to have lost their vote.
func (n *Node) votesLeft() (left SeatSet) {
	for _, seat := range n.Voters() {
		if !n.VoteOf(seat).Lost() {
			left = left.With(seat)
		}
	}
	return left
}

// noteVote takes in what a message shows of its sender's vote.
func (n *Node) noteVote(env *Envelope) {
	if !n.knowsThisDisk(env) {
		return
	}
	if n.fromVoter(env) {
		n.learner.peers[env.From].voterHeardAt = n.now
		if env.Epoch != n.members.Epoch { // it may speak of another member id
			return
		}
	}
	vote := VoteUnheard
	v := n.voter(env.From)
	switch m := env.Msg.(type) {
	case *Nack:
		vote = m.Reason.vote()
	case *PreVoteGranted, *Promise, *Accepted, *HeartbeatReply, *Accept, *Heartbeat, *Prepare:
		vote = VoteCounts
	default: // learners say such things, too
	}
	if v != nil && v.Incarnation != env.FromInc {
		vote = VoteNewDisk
	}
	if vote != VoteUnheard {
		n.learner.peers[env.From].vote = heardVote{vote, n.now.Add(2 * n.cfg.LeasePeriod)}
	}
}

// vote is what a refusal tells of the vote of the refuser.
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

// tellVote says to a peer that this node has no vote, or has it again: a refusal of nothing.
func (n *Node) tellVote(to Seat) {
	if n.identity.member != 0 { // else its incarnation says it
		n.send(to, &Nack{Reason: max(RefusedPromised, n.refusal(n.nextBallot())), Promised: n.acceptor.promised, Commit: n.learner.commit})
	}
}
