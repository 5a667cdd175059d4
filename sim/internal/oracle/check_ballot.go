package oracle

import "github.com/openvstorage/arakoon-go/core"

// vote counts that a seat holds (b, digest) durably at instance i, and returns all
// that do in that ballot. It is one half of check one-value-per-ballot: one value per ballot and
// instance.
func (g *Ghost) vote(seat core.Seat, i core.Instance, b core.Ballot, digest uint64) (seats core.SeatSet, found *Violation) {
	s := g.slot(i)
	var v *Vote
	for k := range s.Votes {
		if s.Votes[k].Ballot == b {
			v = &s.Votes[k]
		}
	}
	if v == nil {
		s.Votes = append(s.Votes, Vote{Ballot: b, Digest: digest})
		v = &s.Votes[len(s.Votes)-1]
	}
	if v.Digest != digest {
		found = Violated("one-value-per-ballot", "instance %d: ballot %v has value %x, and %x on n%d", i, b, v.Digest, digest, seat)
	}
	v.Seats = v.Seats.With(seat)
	return v.Seats, found
}

// Ballots is the other half of one-value-per-ballot: a ballot belongs to one process of one node. A
// node that used one again after a restart could propose something else in it. It is looked at
// on the wire, in what only a ballot's owner sends.
type Ballots struct {
	owner map[core.Ballot]ballotOwner // never ranged over
}

type ballotOwner struct {
	seat core.Seat
	life uint32
}

// NewBallots begins with a run.
func NewBallots() *Ballots { return &Ballots{owner: map[core.Ballot]ballotOwner{}} }

// Sent judges a message that leaves in a life of its sender.
func (b *Ballots) Sent(env *core.Envelope, life uint32) *Violation {
	ballot, owned := ownBallot(env.Msg)
	if !owned {
		return nil
	}
	now := ballotOwner{env.From, life}
	was, known := b.owner[ballot]
	if !known {
		b.owner[ballot] = now
		return nil
	}
	if was != now {
		return Violated("one-value-per-ballot", "n%d used ballot %v in its process number %d, and n%d had used it in its process number %d: a ballot belongs to one process", now.seat, ballot, now.life, was.seat, was.life)
	}
	return nil
}

// ownBallot returns the ballot of a message that only the ballot's owner sends.
func ownBallot(msg core.Message) (core.Ballot, bool) {
	switch m := msg.(type) {
	case *core.Prepare:
		return m.B, true
	case *core.Accept:
		return m.B, true
	case *core.Heartbeat:
		return m.B, true
	case *core.Release:
		return m.B, true
	default: // answers, and what is in no ballot
		return core.Ballot{}, false
	}
}
