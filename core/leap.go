package core

import "math"

// MaxLeap is the number of rounds by which a peer's ballot may normally exceed the ballot that this
// node has promised. Rounds are finite. Without this limit, a single corrupt or malicious message
// with the highest possible round would make all future elections impossible.
const MaxLeap = 1 << 32

// MaxPeriods limits the lease period that a master may request, as a multiple of this node's
// Config.DiskTimeout, which is at least its own lease period. The limit is needed because a grant
// cannot be withdrawn, not even by a restart.
const MaxPeriods = 10

// halfOfRounds is the absolute upper limit on the round of a ballot that is more than MaxLeap
// rounds ahead of this node's promise. A higher round is rejected no matter how often a peer
// repeats it.
const halfOfRounds = 1 << 63

// leap tracks ballots that exceed this node's promise by more than MaxLeap. The cluster may really
// have advanced that far while this node was offline, and the node must eventually be able to
// rejoin. The limit therefore doubles every lease period for as long as such ballots keep arriving.
type leap struct {
	doubled uint8  // number of times the limit on ballot jumps has been doubled
	nextAt  Time   // earliest time of the next doubling, or 0 if the limit was never exceeded
	from    Seat   // sender of the most recently rejected ballot
	ballot  Ballot // most recently rejected ballot, or zero if there is none
}

// ballotPlausible reports whether the ballots in a peer's message are close enough to this node's
// promise. If they are not, the caller discards the message, because its other fields cannot be
// trusted either.
func (n *Node) ballotPlausible(from Seat, msg Message) bool {
	b := highestBallot(msg)
	own := n.acceptor.promised.Round
	if b.Round <= own || b.Round-own <= MaxLeap {
		return true
	}
	l := &n.leap
	period := n.cfg.LeasePeriod
	switch {
	case l.nextAt == 0 || n.now >= l.nextAt.Add(2*period):
		// No ballot has exceeded the limit recently, so reset the limit to MaxLeap.
		l.doubled = 0
		l.nextAt = n.now.Add(period)
	case n.now >= l.nextAt:
		l.doubled = min(l.doubled+1, 31)
		l.nextAt = n.now.Add(period)
	}
	if b.Round-own <= MaxLeap<<l.doubled && b.Round <= halfOfRounds {
		return true
	}
	l.from = from
	l.ballot = b
	n.countRefusal("a ballot too far above this node's own")
	return false
}

// highestBallot returns the highest ballot in msg that this node might adopt or act on as a result
// of processing the message.
func highestBallot(msg Message) Ballot {
	switch m := msg.(type) {
	case *Nack:
		return m.Promised
	case *Identity:
		return m.Acked.B
	case *Entries:
		return highestOf(m.Entries)
	case *Promise:
		return highestOf(m.Entries)
	default:
		b, mine := ballotOf(msg)
		if mine { // a response is used only if it matches this node's own ballot
			return Ballot{}
		}
		return b
	}
}

func highestOf(entries []Entry) (highest Ballot) {
	for _, e := range entries {
		if highest.Less(e.Ballot) {
			highest = e.Ballot
		}
	}
	return highest
}

// ballotAbove returns member m's ballot in the round after the given one. The round saturates at
// the maximum value instead of overflowing.
func ballotAbove(round uint64, m MemberID) Ballot {
	return Ballot{Round: min(round, math.MaxUint64-1) + 1, Member: m}
}

// Exhausted reports whether this node can never campaign again, because it owns no ballot above the
// one that it has promised.
func (n *Node) Exhausted() bool {
	return n.identity.member != 0 && !n.acceptor.promised.Less(ballotAbove(math.MaxUint64, n.identity.member))
}

// RejectedBallot returns the sender and value of the last ballot that was rejected for being too
// far above this node's promise. The ballot is zero if none has been rejected.
func (n *Node) RejectedBallot() (Seat, Ballot) { return n.leap.from, n.leap.ballot }
