package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Check one-configuration. Majorities of two configurations need no node in common. So all must
// agree which one decides an instance, and nothing that one of them promised, voted or granted may
// count in the other.

// changes takes in the membership that is chosen at instance j, and judges it by those before it.
func (g *Ghost) applyMembership(j core.Instance, m *core.Membership) *Violation {
	now := g.Configuration(j)
	switch {
	case now != g.Newest():
		return Violated("one-configuration", "instance %d changes the members, and the change of instance %d is in force only from instance %d on", j, g.Newest().At, g.Newest().From)
	case !slices.EqualFunc(m.Voters, now.Voters, sameVoter) || m.Epoch != now.From:
		return Violated("one-configuration", "the entry at instance %d says that %v vote since instance %d; by the entries before it %v do, since instance %d", j, m.Voters, m.Epoch, now.Voters, now.From)
	case m.Change.Removed == "" && m.Change.Added.Name == "":
		return nil
	}
	next := now.After(m.Change)
	next.At = j
	next.From = j + g.Delta
	g.Configurations = append(g.Configurations, next)
	if g.Changed != nil {
		g.Changed(next)
	}
	return Earlier(g.checkNewID(j, m.Change.Added), checkBoundary(next, m.Change.From))
}

func sameVoter(a, b core.Member) bool {
	a.Address = b.Address
	return a == b
}

func checkBoundary(c *Configuration, claimed core.Instance) *Violation {
	if claimed != c.From {
		return Violated("one-configuration", "the change at instance %d says that it is in force from instance %d on, and must be from instance %d on", c.At, claimed, c.From)
	}
	return nil
}

// checkNewID wants a member id that nobody had: ballots and promises of the old one may be forgotten.
func (g *Ghost) checkNewID(j core.Instance, in core.Member) *Violation {
	last := g.lastID
	g.lastID = max(last, in.ID)
	if in.Name != "" && in.ID <= last {
		return Violated("one-configuration", "instance %d gives %s member id %d, and the ids through %d have been given before", j, in.Name, in.ID, last)
	}
	return nil
}

// within wants the voters of instance i to be known when ballot b is used there, and to be the only
// ones that b is ever used with.
func (g *Ghost) checkBallotEpoch(seat core.Seat, b core.Ballot, i core.Instance) *Violation {
	if i > g.Prefix+g.Delta {
		return Violated("one-configuration", "n%d used ballot %v at instance %d, whose voters nobody can know: only instances through %d are chosen", seat, b, i, g.Prefix)
	}
	c := g.Configuration(i)
	first, known := g.ballots[b]
	if !known {
		g.ballots[b] = c.From
	} else if first != c.From {
		return Violated("one-configuration", "n%d used ballot %v at instance %d, which the voters since instance %d decide; the ballot belongs to the voters since instance %d", seat, b, i, c.From, first)
	}
	return nil
}

// Members is the part of the check that looks at messages and leases.
type Members struct {
	Ghost   *Ghost
	Ledgers []*Ledger
	began   [config.MaxNodes]core.Instance // where the ballot began in which a seat led last
}

// Sent judges a message that leaves.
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
	case *core.HeartbeatReply:
		if m.Granted {
			return x.checkVoter(env, m.B)
		}
	case *core.Identity:
		return x.checkAckedBy(env, m)
	default: // is counted by nobody
	}
	return nil
}

// owns judges that a node uses a ballot as its own for some instances.
func (x *Members) checkOwner(env *core.Envelope, b core.Ballot, first, last core.Instance) *Violation {
	if id := x.Ledgers[env.From].MemberAt(first); id != b.Member {
		return Violated("one-configuration", "n%d sent %s; at instance %d its disk has member id %d (0: none)", env.From, Describe(env.Msg), first, id)
	}
	return FirstOf(x.Ghost.checkBallotEpoch(env.From, b, first), x.Ghost.checkBallotEpoch(env.From, b, last), x.checkVoter(env, b))
}

// votes judges that a node takes part in a ballot: as a voter of its configuration, which it has entered.
func (x *Members) checkVoter(env *core.Envelope, b core.Ballot) *Violation {
	from, known := x.Ghost.ballots[b]
	switch {
	case !known: // a scenario has made it up
		return nil
	case !x.Ledgers[env.From].VotesAt(from):
		return Violated("one-configuration", "n%d sent %s; that ballot belongs to the voters since instance %d, and its disk is not among them", env.From, Describe(env.Msg), from)
	case env.Epoch != from:
		return Violated("one-configuration", "n%d sent %s as one of the voters since instance %d; that ballot belongs to those since instance %d", env.From, Describe(env.Msg), env.Epoch, from)
	}
	return nil
}

// reminds wants a voter reminded only of what it acknowledged under its own member id: told of
// the one before it, it may take its disk for an older image, and lose its vote again.
func (x *Members) checkAckedBy(env *core.Envelope, m *core.Identity) *Violation {
	from, known := x.Ghost.ballots[m.Acked.B]
	if id := x.Ghost.Configuration(from).Voter(env.To).ID; known && m.AckedBy != 0 && m.AckedBy != id {
		return Violated("one-configuration", "n%d told n%d that it acknowledged ballot %v as member %d; among that ballot's voters it is member %d", env.From, env.To, m.Acked.B, m.AckedBy, id)
	}
	return nil
}

// Leads takes in that a node with this commit index has become master.
func (x *Members) BecameMaster(seat core.Seat, commit core.Instance) { x.began[seat] = commit + 1 }

// Electors returns the configuration in which a node became master last.
func (x *Members) Electors(seat core.Seat) *Configuration {
	return x.Ghost.Configuration(x.began[seat])
}

// Serves judges a node that would serve consistent reads: once it knows the last instance of its
// voters as chosen, others may know, and be elected without any node that granted its lease.
func (x *Members) CheckServing(seat core.Seat, commit core.Instance) *Violation {
	if c := x.Ghost.Configuration(commit + 1); c != x.Electors(seat) {
		return Violated("one-configuration", "n%d has commit index %d and would serve reads, under a lease of voters that decide nothing from instance %d on", seat, commit, c.From)
	}
	return nil
}

// Done judges that an operator hears that these seats have a vote now, and those none: the old
// machine is switched off at that word, so the voters that have chosen last must do without it.
func (g *Ghost) CheckChangeDone(seat core.Seat, in, out core.SeatSet) *Violation {
	if c := g.Configuration(g.Prefix); !c.Seats.Covers(in) || (c.Seats|g.Newest().Seats)&out != 0 {
		return Violated("one-configuration", "n%d said that a change is done (in: %s, out: %s), and the voters of instance %d, the last that is chosen, are %s", seat,
			config.SeatNames(in), config.SeatNames(out), g.Prefix, config.SeatNames(c.Seats))
	}
	return nil
}
