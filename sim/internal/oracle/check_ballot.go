package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// vote records a node's durable vote in ballot b of instance i, and returns all nodes that have
// voted in that ballot. It reports a violation of one-value-per-ballot if the ballot already has a
// different value for the instance, unless that value predates a rollback of a majority.
func (g *ChosenLog) vote(seat core.Seat, i core.Instance, b core.Ballot, digest uint64) (seats core.SeatSet,
	found *Violation) {
	s := g.slot(i)
	var v *Vote
	for k := range s.Votes {
		if other := &s.Votes[k]; other.Ballot == b && (other.Digest == digest || v == nil && !other.Stale) {
			v = other
		}
	}
	if v == nil {
		g.Exceptions.Waive(exception.ReusedBallot, slices.ContainsFunc(s.Votes, func(v Vote) bool { return v.Ballot == b }))
		s.Votes = append(s.Votes, Vote{Ballot: b, Digest: digest})
		v = &s.Votes[len(s.Votes)-1]
	}
	if v.Digest != digest {
		found = Violated("one-value-per-ballot", "instance %d: ballot %v already has %s, but %s was accepted by n%d",
			i, b, g.nameDigest(i, v.Digest), g.nameDigest(i, digest), seat)
	}
	v.Seats = v.Seats.With(seat)
	return v.Seats, found
}

// Ballots implements the part of the one-value-per-ballot check that requires each ballot to be
// used by a single process. A node that reused a ballot after a restart could propose a different
// value in it. The check observes the messages that only the owner of a ballot sends.
type Ballots struct {
	owner map[core.Ballot]ballotOwner // only used for lookups
}

type ballotOwner struct {
	seat core.Seat
	life uint32
}

// NewBallots returns a Ballots with no recorded owners.
func NewBallots() *Ballots { return &Ballots{owner: map[core.Ballot]ballotOwner{}} }

// Sent checks an outgoing message. life distinguishes the sender's current process from its earlier
// ones.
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
		return Violated("one-value-per-ballot", "n%d reused ballot %v in its process %d after n%d used it in its process %d", now.seat, ballot, now.life, was.seat, was.life)
	}
	return nil
}

// ownBallot returns the ballot of msg and true if msg is of a type that only the ballot's owner
// sends.
func ownBallot(msg core.Message) (core.Ballot, bool) {
	switch m := msg.(type) {
	case *core.Prepare:
		return m.B, true
	case *core.Accept:
		return m.B, true
	case *core.Heartbeat:
		return m.B, true
	case *core.Renew:
		return m.B, true
	case *core.Release:
		return m.B, true
	default: // a response, or a message without a ballot
		return core.Ballot{}, false
	}
}
