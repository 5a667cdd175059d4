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
func (g *ChosenLog) Fork(ledgers []*Ledger, changed ChangeHook) *ChosenLog {
	o := *g.Override
	g.Override = nil
	f := g.restarted()
	f.elected = g.elected
	f.inherited = g.inherited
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
			to.Acknowledged = from.Acknowledged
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
		if v, quorum := g.countEntry(l, i, l.Accepted[i][len(l.Accepted[i])-1]); quorum && !g.Slots[i].Chosen {
			g.choose(i, v)
		}
	}
}

// CountVotes counts the entries of ballot b in a log of any branch as votes in g, from the given
// instance on. A node may vote for a master of g before it has committed any value of that master. Like
// [ChosenLog.Record], it may set g.Override.
func (g *ChosenLog) CountVotes(l *Ledger, b core.Ballot, from core.Instance) (found *Violation) {
	for i := from; i <= l.Last; i++ {
		for _, h := range slices.Backward(l.Accepted[i]) {
			if h.Ballot != b {
				continue
			}
			if v, quorum := g.countEntry(l, i, h); quorum {
				found = Earlier(found, g.choose(i, v))
			}
			break // any earlier entry is from a use of the ballot before a rollback
		}
	}
	return found
}

// countEntry counts one entry of a log from another branch. It returns all votes for that entry, and whether
// they are a majority.
func (g *ChosenLog) countEntry(l *Ledger, i core.Instance, h Held) (v Vote, quorum bool) {
	for _, c := range l.log.slot(i).Values {
		g.Note(i, c.Digest, c.Value)
	}
	if g.Configuration(i).Voter(l.seat).Incarnation != l.Incarnation {
		return Vote{}, false
	}
	v = g.vote(l.seat, i, h.Ballot, h.Digest)
	return v, g.Configuration(i).Majority(v.Seats)
}

// Join moves the log to branch g, which must contain every value that the log has committed.
func (l *Ledger) Join(g *ChosenLog) {
	if l.log != nil && l.log != g {
		g.countEntries(l)
		l.log = g
	}
}

// Fork returns the check for the branch g. It shares the record of the masters' requests with x, because
// a node may respond to a master of either branch.
func (x *DurableBeforeSend) Fork(g *ChosenLog) *DurableBeforeSend {
	return &DurableBeforeSend{ledgers: x.ledgers, log: g, asked: x.asked, First: x.First}
}

// KeepRequests makes x share the record of the lease requests with old, unless that is nil, and returns x. A node
// that was not rolled back may still send its response to such a request.
func (x *DurableBeforeSend) KeepRequests(old *DurableBeforeSend) *DurableBeforeSend {
	if old != nil {
		x.asked = old.asked
	}
	return x
}

// Fork returns a copy of the check for the branch g.
func (c *Commits) Fork(g *ChosenLog) *Commits { return &Commits{log: g, last: slices.Clone(c.last)} }

// Fork returns a copy of the check for the branch g, which shares the given number of instances
// with the branch of a.
func (a *Applies) Fork(g *ChosenLog, shared core.Instance) *Applies {
	return &Applies{log: g, Last: slices.Clone(a.Last), chains: slices.Clone(a.chains[:min(len(a.chains), int(shared)+1)])}
}

// Fork returns a copy of the check for another branch. A rejection may rest on entries that the
// other branch lacks, so it does not count there.
func (s *Submissions) Fork() Submissions {
	return Submissions{taken: maps.Clone(s.taken), refused: map[uint64]int{}}
}
