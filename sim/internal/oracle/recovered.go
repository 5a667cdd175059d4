package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file computes the branch of a recovered cluster. Its values up to the recovery point are
// derived from the ledgers of the survivors, independently of package recovery. Only the identity
// of the new cluster is taken from the files that the recovery wrote.

// RecoveryPoint describes the start of a recovered cluster, which takes effect after the instance
// Genesis.Start.
type RecoveryPoint struct {
	Genesis  *core.Genesis
	Setting  core.Setting
	Revision int64         // revision at which the MVCC store continues, or starts once it is enabled
	Time     core.WallTime // time of the log, which a recovery lowers if it is in the future
}

// Salvage returns the values that a recovery from the given logs must keep, starting with that of
// instance 1. For each instance, this is the chosen value if a log has committed it, and otherwise
// the value that was accepted in the highest ballot.
func (g *ChosenLog) Salvage(ledgers []*Ledger) (values []core.Value) {
	var committed, last core.Instance
	for _, l := range ledgers {
		committed = max(committed, l.Hard.Commit, l.InStore)
		last = max(last, committed, l.Last)
	}
	for i := core.Instance(1); i <= last; i++ {
		best := Held{Digest: g.Slots[i].Digest}
		for _, l := range ledgers {
			if i <= committed || i > l.Last {
				continue
			}
			if h, ok := l.highest(i); ok && best.Ballot.Less(h.Ballot) {
				best = h
			}
		}
		values = append(values, g.Slots[i].value(best.Digest))
	}
	return values
}

// Recovered returns the branch of a cluster that was recovered from g with the given values.
func (g *ChosenLog) Recovered(values []core.Value, r RecoveryPoint) *ChosenLog {
	f := g.restarted()
	f.recoveries = append(f.recoveries, r)
	f.inherited = g.visibleBallot()
	for k, v := range values {
		i := core.Instance(k + 1)
		f.Note(i, DigestOf(v), v)
		f.Slots[i].Chosen = true
		f.Slots[i].Digest = DigestOf(v)
		f.Slots[i].Acknowledged = g.Slots[i].Acknowledged && g.Slots[i].Digest == DigestOf(v)
	}
	f.advance() // the undecided entries need not form a valid sequence of membership changes
	return f
}

// restarted returns a branch that has the same origins as g, but no values yet.
func (g *ChosenLog) restarted() *ChosenLog {
	f := NewChosenLog(0)
	f.Exceptions = g.Exceptions
	f.noteGenesis(0, g.first)
	f.recoveries = slices.Clone(g.recoveries)
	return f
}

// RecoveriesAt returns the recoveries whose recovery point is instance i, oldest first.
func (g *ChosenLog) RecoveriesAt(i core.Instance) (all []RecoveryPoint) {
	for _, r := range g.recoveries {
		if r.Genesis.Start == i {
			all = append(all, r)
		}
	}
	return all
}

// beginCluster replaces the membership with that of a recovered cluster.
func (g *ChosenLog) beginCluster(r RecoveryPoint) {
	g.setGenesis(r.Genesis)
	for k, survivor := range r.Setting.Members.Voters {
		g.Configurations[0].Voters[k].EtcdID = survivor.EtcdID // it keeps its listed ID from the old cluster
	}
	g.settings = append(g.settings, r.Setting)
	g.open = nil
	for seat, from := range g.removedFrom {
		g.removedFrom[seat] = min(from, r.Genesis.Start+1)
	}
	if len(r.Genesis.Ancestors) == 0 {
		clear(g.removedFrom[:]) // a clone takes its members from the configuration
	}
}

// SharedWith returns the last instance up to which g and other have chosen the same values.
func (g *ChosenLog) SharedWith(other *ChosenLog) (i core.Instance) {
	for i < min(g.Prefix, other.Prefix) && g.Slots[i+1].Digest == other.Slots[i+1].Digest {
		i++
	}
	return i
}

// StartAfter turns the initial state of the check into that of a recovered cluster, which starts
// with the given commit index.
func (s *Steps) StartAfter(commit core.Instance) { s.run.StartAfter(commit) }

// StartAfter exempts the instances through i, which a recovered cluster has inherited.
func (l *Locality) StartAfter(i core.Instance) { l.through = i }
