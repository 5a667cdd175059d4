package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file implements the only-quiet-yields check. If two branches meet and one of them has acknowledged no update since
// they parted, only the nodes of that one stop. They are said to yield.

// NoteAcknowledged records that a client was told of the success of an update at instance i.
func (g *ChosenLog) NoteAcknowledged(i core.Instance) { g.slot(i).Acknowledged = true }

// AcknowledgedIn reports whether an update was acknowledged at an instance in the range (after, through].
func (g *ChosenLog) AcknowledgedIn(after, through core.Instance) bool {
	for i := min(through, g.Prefix); i > after; i-- {
		if g.Slots[i].Acknowledged {
			return true
		}
	}
	return false
}

// HasOwnUpdates reports whether any disk has held a batch of updates that was proposed in the recovered cluster of g.
func (g *ChosenLog) HasOwnUpdates() bool {
	return slices.ContainsFunc(g.Slots[g.Genesis.Start+1:], func(s Slot) bool {
		return slices.ContainsFunc(s.Values, func(c candidate) bool { return c.Value.IsBatch() })
	})
}

// AcknowledgedOnlyHere returns the first instance after the given one at which the node holds an acknowledged update
// that the other branch lacks, or 0 if there is none. commit is the node's commit index.
func (l *Ledger) AcknowledgedOnlyHere(other *ChosenLog, after, commit core.Instance) core.Instance {
	for i := after + 1; i <= l.log.Prefix; i++ {
		slot := &l.log.Slots[i]
		held, holds := l.held(i, commit)
		theirs, decided := other.Chosen(i)
		if slot.Acknowledged && holds && held == slot.Digest && (!decided || theirs != held) {
			return i
		}
	}
	return 0
}

// CheckYield checks a node that has just yielded. update is the result of Ledger.AcknowledgedOnlyHere.
func CheckYield(seat core.Seat, update core.Instance) *Violation {
	if update != 0 {
		return Violated("only-quiet-yields", "n%d yielded to a history that lacks its acknowledged update of instance %d", seat, update)
	}
	return nil
}

// CheckServingStopped checks a serving master that a message has just stopped. harmless is true if the history of
// the sender certainly has no update of its own.
func CheckServingStopped(env *core.Envelope, harmless bool) *Violation {
	if harmless {
		return Violated("only-quiet-yields", "%s from n%d stopped the serving master n%d, although the history of n%d has no update of its own",
			Describe(env.Msg), env.From, env.To, env.From)
	}
	return nil
}

// CheckStopsOthers checks a node that has just stopped for a conflict, and so will stop every node that it reaches. quiet
// is true if the node can know that it has no update of its own.
func CheckStopsOthers(env *core.Envelope, quiet bool) *Violation {
	if quiet {
		return Violated("only-quiet-yields", "n%d has no update of its own, but did not yield to %s from n%d", env.To, Describe(env.Msg), env.From)
	}
	return nil
}

// CheckSentWhenStopped checks a message of a stopped node. The argument spreads is true if the message notifies a
// member of the sender's own cluster of a recovery. The argument harmless is true if no recovered cluster can have
// an update of its own.
func CheckSentWhenStopped(env *core.Envelope, yielded, spreads, harmless bool) *Violation {
	switch {
	case yielded:
		return Violated("only-quiet-yields", "n%d sent %s after it had yielded", env.From, Describe(env.Msg))
	case spreads && harmless:
		return Violated("only-quiet-yields", "n%d told n%d to stop for a recovered cluster that has no update of its own", env.From, env.To)
	default:
		return nil
	}
}
