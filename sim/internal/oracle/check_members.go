package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file implements the one-configuration check. The majorities of two configurations can be
// disjoint. All nodes must therefore agree on which configuration decides each instance, and
// promises, votes and lease grants from one configuration must never count in another.

// applyMembership records the membership chosen at instance j and checks that it is consistent with
// the earlier memberships.
func (g *ChosenLog) applyMembership(j core.Instance, m *core.Membership) *Violation {
	now := g.Configuration(j)
	switch {
	case now != g.Newest():
		return Violated("one-configuration", "instance %d changes the membership, but the change at instance %d only takes effect at instance %d", j, g.Newest().At, g.Newest().From)
	case !slices.EqualFunc(m.Voters, now.Voters, sameVoter) || m.Epoch != now.From:
		return Violated("one-configuration", "the entry at instance %d lists voters %v since instance %d, but the earlier entries result in voters %v since instance %d", j, m.Voters, m.Epoch, now.Voters, now.From)
	case m.Change.Removed == "" && m.Change.Added.Name == "":
		return nil
	}
	next := now.After(m.Change)
	next.At = j
	next.From = j + g.Delta
	g.Configurations = append(g.Configurations, next)
	if g.Changed != nil {
		g.Changed(next, m)
	}
	return Earlier(g.checkNewID(j, m.Change.Added), checkBoundary(next, m.Change.From))
}

func sameVoter(a, b core.Member) bool {
	a.Address = b.Address
	a.Former = b.Former
	a.Joined = b.Joined
	a.Founder = b.Founder
	return a == b
}

func checkBoundary(c *Configuration, claimed core.Instance) *Violation {
	if claimed != c.From {
		return Violated("one-configuration", "the membership change at instance %d takes effect at instance %d, expected instance %d", c.At, claimed, c.From)
	}
	return nil
}

// checkNewID verifies that an added voter has a member ID that was never used before. Reusing an ID
// is unsafe, because the ballots and promises of its previous owner may have been lost.
func (g *ChosenLog) checkNewID(j core.Instance, in core.Member) *Violation {
	last := g.lastID
	g.lastID = max(last, in.ID)
	if in.Name != "" && in.ID <= last {
		return Violated("one-configuration", "instance %d assigns %s member ID %d, but IDs through %d have already been used", j, in.Name, in.ID, last)
	}
	return nil
}

// checkBallotEpoch checks a use of ballot b at instance i. The voters of that instance must already
// be determined, and the ballot must never be used with another configuration of voters.
func (g *ChosenLog) checkBallotEpoch(seat core.Seat, b core.Ballot, i core.Instance) *Violation {
	if i > g.Prefix+g.Delta {
		return Violated("one-configuration", "n%d used ballot %v at instance %d, whose voters are not yet determined because only instances through %d are chosen", seat, b, i, g.Prefix)
	}
	c := g.Configuration(i)
	first, known := g.ballots[b]
	if !known {
		g.ballots[b] = c.From
	} else if first != c.From {
		return Violated("one-configuration", "n%d used ballot %v at instance %d, which is in epoch %d, but the ballot belongs to epoch %d", seat, b, i, c.From, first)
	}
	return nil
}

// Members implements the part of the one-configuration check that covers messages and leases.
type Members struct {
	Log     *ChosenLog
	Ledgers []*Ledger
	began   [config.MaxNodes]core.Instance // first instance of each node's latest term as master
}

// Sent checks that an outgoing message is consistent with the configuration of its ballot.
func (x *Members) Sent(env *core.Envelope) *Violation {
	switch m := env.Msg.(type) {
	case *core.Prepare:
		return x.checkOwner(env, m.B, m.From, m.From)
	case *core.Accept:
		return x.checkOwner(env, m.B, m.First, max(m.First, m.From+core.Instance(len(m.Values))-1))
	case *core.Heartbeat:
		return x.checkOwner(env, m.B, m.First, m.First)
	case *core.Promise:
		return x.checkVoter(env, m.B)
	case *core.Accepted:
		return x.checkVoter(env, m.B)
	case *core.Confirmed:
		return x.checkVoter(env, m.B)
	case *core.Renewed:
		return x.checkVoter(env, m.B)
	case *core.HeartbeatReply:
		if m.Granted {
			return x.checkVoter(env, m.B)
		}
	case *core.Identity:
		return x.checkAckedBy(env, m)
	default: // does not count towards any quorum
	}
	return nil
}

// checkOwner verifies that the sender owns ballot b and may use it for the instances first through
// last.
func (x *Members) checkOwner(env *core.Envelope, b core.Ballot, first, last core.Instance) *Violation {
	if id := x.Ledgers[env.From].MemberAt(first); id != b.Member {
		return Violated("one-configuration", "n%d sent %s, but does not own that ballot: its member ID at instance %d is %d (0 for a non-voter)", env.From, Describe(env.Msg), first, id)
	}
	return FirstOf(x.Log.checkBallotEpoch(env.From, b, first), x.Log.checkBallotEpoch(env.From, b, last),
		x.checkVoter(env, b))
}

// checkVoter verifies that the sender is a voter in the configuration of ballot b and has switched
// to that configuration.
func (x *Members) checkVoter(env *core.Envelope, b core.Ballot) *Violation {
	from, known := x.Log.ballots[b]
	switch {
	case !known: // the ballot was fabricated by a scripted scenario
		return nil
	case !x.Ledgers[env.From].VotesAt(from):
		return Violated("one-configuration", "n%d sent %s, but is not a voter in epoch %d, to which that ballot belongs", env.From, Describe(env.Msg), from)
	case env.Epoch != from:
		return Violated("one-configuration", "n%d sent %s in epoch %d, but that ballot belongs to epoch %d", env.From, Describe(env.Msg), env.Epoch, from)
	}
	return nil
}

// checkAckedBy verifies the member ID in an Identity message that tells a peer what it has
// acknowledged. A voter must not be credited with an acknowledgement by the member that it
// replaced. It could otherwise conclude that its disk was rolled back, and stop voting.
func (x *Members) checkAckedBy(env *core.Envelope, m *core.Identity) *Violation {
	from, known := x.Log.ballots[m.Acked.B]
	if id := x.Log.Configuration(from).Voter(env.To).ID; known && m.AckedBy != 0 && m.AckedBy != id {
		return Violated("one-configuration", "n%d reported that n%d acknowledged ballot %v as member %d, but that node is member %d in the ballot's configuration", env.From, env.To, m.Acked.B, m.AckedBy, id)
	}
	return nil
}

// BecameMaster records that a node with the given commit index has become master.
func (x *Members) BecameMaster(seat core.Seat, commit core.Instance) { x.began[seat] = commit + 1 }

// Electors returns the configuration that most recently elected the node as master.
func (x *Members) Electors(seat core.Seat) *Configuration {
	return x.Log.Configuration(x.began[seat])
}

// CheckServing verifies that a master stops serving consistent reads when the configuration that
// elected it ends. Once the last instance of that configuration is committed, the next
// configuration can elect a master without involving any node that granted the lease.
func (x *Members) CheckServing(seat core.Seat, commit core.Instance) *Violation {
	if c := x.Log.Configuration(commit + 1); c != x.Electors(seat) {
		return Violated("one-configuration", "n%d has commit index %d and would serve reads under a lease from a configuration that was replaced at instance %d", seat, commit, c.From)
	}
	return nil
}

// CheckChangeDone is called when a node reports a completed membership change to an operator. in is
// the set of added voters, and out is the set of removed voters. The operator may switch off
// removed machines immediately, so the new configuration must already have chosen a value.
func (g *ChosenLog) CheckChangeDone(seat core.Seat, in, out core.SeatSet) *Violation {
	if c := g.Configuration(g.Prefix); !c.Seats.Covers(in) || (c.Seats|g.Newest().Seats)&out != 0 {
		return Violated("one-configuration", "n%d reported a membership change as complete (added: %s, removed: %s), but the voters of the last chosen instance %d are %s", seat,
			config.SeatNames(in), config.SeatNames(out), g.Prefix, config.SeatNames(c.Seats))
	}
	return nil
}
