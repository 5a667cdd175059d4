package oracle

import (
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file splits the state of the checks when a rollback of a majority leads to a second branch.
//
// The rollback itself does not start a branch. The values that were chosen before stay chosen,
// because the rolled-back nodes may learn them again from a node that is ahead. The branch forks
// only when a majority of the disks accepts a different value for a chosen instance. That excuses a
// violation of agreement only if one of the two values was accepted before the rollback.

// RolledBack records that a majority of the disks was rolled back. Their owners may use the ballots
// of all earlier votes again, with different values.
func (g *ChosenLog) RolledBack() {
	for i := range g.Slots {
		for k := range g.Slots[i].Votes {
			g.Slots[i].Votes[k].Stale = true
		}
	}
	clear(g.ballots)
}

// HasStaleVotes reports whether a majority of the disks was rolled back after a vote was cast.
func (g *ChosenLog) HasStaleVotes() bool {
	return slices.ContainsFunc(g.Slots, func(s Slot) bool { return slices.ContainsFunc(s.Votes, func(v Vote) bool { return v.Stale }) })
}

// predatesRollback reports whether the value with the given digest had a vote before a majority of
// the disks was rolled back.
func (s *Slot) predatesRollback(digest uint64) bool {
	return slices.ContainsFunc(s.Votes, func(v Vote) bool { return v.Stale && v.Digest == digest })
}

// Override is the choice of a second value for an instance, after a rollback of a majority.
type Override struct {
	Instance core.Instance
	Vote     Vote
}

// Fork returns the branch in which g.Override is chosen, and clears that field. The result shares
// the earlier instances with g. For the later ones, it counts the entries in those of the given logs
// that have not committed the overridden value. It calls changed for each configuration that these
// votes choose.
func (g *ChosenLog) Fork(ledgers []*Ledger, changed func(*Configuration)) *ChosenLog {
	o := *g.Override
	g.Override = nil
	f := g.restarted()
	f.elected = g.elected
	f.ballots = maps.Clone(g.ballots)
	for i := core.Instance(1); i < core.Instance(len(g.Slots)); i++ {
		from := &g.Slots[i]
		for _, c := range from.Values {
			f.Note(i, c.Digest, c.Value)
		}
		to := f.slot(i)
		to.Votes = slices.Clone(from.Votes)
		if i < o.Instance {
			to.Chosen = from.Chosen
			to.Digest = from.Digest
			to.Ballot = from.Ballot
			continue
		}
		for k := range to.Votes {
			if v := &to.Votes[k]; i != o.Instance || v.Ballot != o.Vote.Ballot || v.Digest != o.Vote.Digest {
				v.Seats = 0
			}
		}
	}
	f.advance() // g has reported any violation in these instances
	f.Changed = changed
	f.choose(o.Instance, o.Vote)
	for _, l := range ledgers {
		if l.log == g && l.Hard.Commit < o.Instance {
			f.countEntries(l)
		}
	}
	return f
}

// countEntries counts the newest entries of a log from another branch as votes for the instances
// that g has not decided.
func (g *ChosenLog) countEntries(l *Ledger) {
	for i := g.Prefix + 1; i <= l.Last; i++ {
		if len(l.Accepted[i]) == 0 {
			continue
		}
		h := l.Accepted[i][len(l.Accepted[i])-1]
		other := l.log.slot(i)
		for _, c := range other.Values {
			g.Note(i, c.Digest, c.Value)
		}
		if g.Configuration(i).Voter(l.seat).Incarnation != l.Incarnation {
			continue
		}
		seats, _ := g.vote(l.seat, i, h.Ballot, h.Digest) // the other branch has checked this vote
		if g.Configuration(i).Majority(seats) && !g.Slots[i].Chosen {
			g.choose(i, Vote{Ballot: h.Ballot, Digest: h.Digest, Seats: seats})
		}
	}
}

// Join moves the log to branch g, which must contain every value that the log has committed.
func (l *Ledger) Join(g *ChosenLog) {
	if l.log != nil && l.log != g {
		g.countEntries(l)
		l.log = g
	}
}

// Fork returns a copy of the check for the branch g.
func (x *DurableBeforeSend) Fork(g *ChosenLog) *DurableBeforeSend {
	return &DurableBeforeSend{ledgers: x.ledgers, log: g, asked: maps.Clone(x.asked), First: maps.Clone(x.First)}
}

// Fork returns a copy of the check for the branch g.
func (p *Proposals) Fork(g *ChosenLog) *Proposals {
	return &Proposals{ledgers: slices.Clone(p.ledgers), log: g, seen: maps.Clone(p.seen), OnNew: p.OnNew}
}

// Fork returns a copy of the check for the branch g.
func (c *Commits) Fork(g *ChosenLog) *Commits { return &Commits{log: g, last: slices.Clone(c.last)} }

// Fork returns a copy of the check for the branch g, which shares the given number of instances
// with the branch of a.
func (a *Applies) Fork(g *ChosenLog, shared core.Instance) *Applies {
	return &Applies{log: g, Last: slices.Clone(a.Last), chains: slices.Clone(a.chains[:min(len(a.chains), int(shared)+1)])}
}

// Fork returns a copy of the check for a branch that shares the given number of instances with
// that of s.
func (s *Steps) Fork(shared core.Instance) *Steps {
	return &Steps{run: s.run.Fork(shared), Failed: s.Failed, drifting: s.drifting}
}

// RolledBack records that a majority of the disks was rolled back while no node was candidate or
// master.
func (s *Steps) RolledBack() { s.run.RolledBack() }

// Fork returns a copy of the check for another branch. A rejection may rest on entries that the
// other branch lacks, so it does not count there.
func (s *Submissions) Fork() Submissions {
	return Submissions{taken: maps.Clone(s.taken), refused: map[uint64]int{}}
}
