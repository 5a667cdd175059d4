package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file implements the removed-gets-nothing check.

// noteRemovals updates the instances at which nodes were removed. old and next are the memberships
// before and after the entry at instance j. A learner is removed by that entry, and a voter when the
// change of voters takes effect.
func (g *ChosenLog) noteRemovals(j core.Instance, old, next *core.Membership) {
	for seat := range core.Seat(config.MaxNodes) {
		switch name := config.NodeName(seat); {
		case next.Change.Removed == name && next.Change.Added.Name != name:
			g.removedFrom[seat] = j + g.Delta
		case next.Find(name) != nil:
			g.removedFrom[seat] = 0
		case old.Find(name) != nil:
			g.removedFrom[seat] = j + 1
		}
	}
}

// Removed reports whether the chosen entries have removed the node and have not added it again.
func (g *ChosenLog) Removed(seat core.Seat) bool {
	return g.removedFrom[seat] != 0 && g.removedFrom[seat] <= g.Prefix+1
}

// CheckRecipient verifies that a message does not give a removed node anything that was written
// after its removal.
func (g *ChosenLog) CheckRecipient(env *core.Envelope) *Violation {
	from := g.removedFrom[env.To]
	if last := LastDisclosed(env.Msg); from != 0 && last >= from {
		return Violated("removed-gets-nothing", "n%d sent %s to n%d, which has not been a member since instance %d", env.From, Describe(env.Msg), env.To, from)
	}
	return nil
}

// LastDisclosed returns the last instance about whose data msg contains information, or 0 if there
// is none.
func LastDisclosed(msg core.Message) (last core.Instance) {
	switch m := msg.(type) {
	case *core.Entries:
		for _, e := range m.Entries {
			last = max(last, e.Instance)
		}
	case *core.LogReadReply:
		return LastDisclosed(&core.Entries{Entries: m.Entries})
	case *core.Accept:
		if len(m.Values) > 0 {
			last = m.From + core.Instance(len(m.Values)) - 1
		}
	case *core.SnapshotChunk:
		if !m.Gone {
			last = m.Instance
		}
	case *core.ReportReply:
		for _, d := range m.Digests {
			last = max(last, d.Instance)
		}
	default: // carries no data
	}
	return last
}
