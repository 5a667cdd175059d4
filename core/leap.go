package core

import "math"

// MaxLeap is by how many rounds a ballot may exceed the one that this node has promised.
// There is an end to ballots: one message in the last of them, if it were believed, would
// leave none in which anybody could ever be elected.
const MaxLeap = 1 << 32

// MaxPeriods is by how many times a master's lease period may exceed this node's own. What is
// granted can't be taken back, and a restarted node waits as long.
const MaxPeriods = 10

// halfOfRounds is the highest round that a leap can reach, however long a peer insists.
const halfOfRounds = 1 << 63

// leap is what this node makes of ballots beyond MaxLeap. The others may have got that far
// while it was away, and must not lose it for good. So as long as such ballots keep coming,
// it believes twice as much after each lease period.
type leap struct {
	doubled uint8  // how often MaxLeap has been doubled
	nextAt  Time   // the earliest time for the next doubling; 0: no such ballot was seen
	from    Seat   // the sender of the last ballot that was refused
	ballot  Ballot // that ballot; zero: none
}

// ballotPlausible reports whether the ballots in a peer's message are near enough to this node's
// promise. If not, the whole message is dropped: its other fields can't be trusted either.
func (n *Node) ballotPlausible(from Seat, msg Message) bool {
	b := highestBallot(msg)
	own := n.acceptor.promised.Round
	if b.Round <= own || b.Round-own <= MaxLeap {
		return true
	}
	l := &n.leap
	period := n.cfg.LeasePeriod
	switch {
	case l.nextAt == 0 || n.now >= l.nextAt.Add(2*period): // the first, or after a silence
		l.doubled, l.nextAt = 0, n.now.Add(period)
	case n.now >= l.nextAt:
		l.doubled, l.nextAt = min(l.doubled+1, 31), n.now.Add(period)
	}
	if b.Round-own <= MaxLeap<<l.doubled && b.Round <= halfOfRounds {
		return true
	}
	l.from = from
	l.ballot = b
	n.countRefusal("a ballot too far above this node's own")
	return false
}

// highestBallot is the highest ballot of others that a message would have this node take up.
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
		if mine { // an answer counts only in the ballot that this node made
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

// ballotAbove returns the lowest ballot of a member in a higher round; at the end of all rounds,
// the one in the last.
func ballotAbove(round uint64, m MemberID) Ballot {
	return Ballot{Round: min(round, math.MaxUint64-1) + 1, Member: m}
}

// Exhausted reports whether this node can't campaign any more, for there is no ballot above the
// one that it has promised.
func (n *Node) Exhausted() bool {
	return n.identity.member != 0 && !n.acceptor.promised.Less(ballotAbove(math.MaxUint64, n.identity.member))
}

// TooFar returns the last ballot that was refused for being too far above this node's own, and its
// sender; the zero ballot if there was none.
func (n *Node) TooFar() (Seat, Ballot) { return n.leap.from, n.leap.ballot }
