package oracle

import (
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// At returns everything that was ever durable here at instance i.
func (l *Ledger) At(i core.Instance) []Held {
	if i >= core.Instance(len(l.Accepted)) {
		return nil
	}
	return l.Accepted[i]
}

// Clone returns a copy that what is written from now on doesn't change.
func (l *Ledger) Clone() *Ledger {
	c := *l
	c.Accepted = make([][]Held, len(l.Accepted))
	for i, list := range l.Accepted {
		c.Accepted[i] = slices.Clone(list)
	}
	c.Extents = maps.Clone(l.Extents)
	for number, s := range c.Extents { // copies: the order can't matter
		s := *s
		s.List = slices.Clone(s.List)
		c.Extents[number] = &s
	}
	return &c
}

// HasAt reports whether a segment holds an entry at instance i.
func (l *Ledger) HasAt(segment uint64, i core.Instance) bool {
	s := l.Extents[segment]
	return s != nil && slices.ContainsFunc(s.List, func(p Extent) bool { return slices.Contains(p.Entries, i) })
}

// HasAbove reports whether a later segment does.
func (l *Ledger) HasAbove(segment uint64, i core.Instance) bool {
	for other := range l.Extents { // any order: one is enough
		if other > segment && l.HasAt(other, i) {
			return true
		}
	}
	return false
}

// HeldChosen reports whether the log ever durably held what is chosen at i.
func (l *Ledger) HeldChosen(i core.Instance, g *Ghost) bool {
	digest, ok := g.Chosen(i)
	if !ok || i > l.Last {
		return false
	}
	for _, h := range l.Accepted[i] {
		if h.Digest == digest {
			return true
		}
	}
	return false
}

// Matches compares what a log gave back with what is durable.
func (l *Ledger) CheckRecovery(r *core.Restored, g *Ghost) *Violation {
	switch {
	case r.Promised != l.Hard.Promised:
		return Violated("exact-recovery", "n%d recovered the promise of ballot %v; durable on its disk is that of ballot %v", l.seat, r.Promised, l.Hard.Promised)
	case r.LongestLease != l.Hard.LongestLease:
		return Violated("exact-recovery", "n%d recovered %v as its longest lease; durable on its disk is %v", l.seat, r.LongestLease, l.Hard.LongestLease)
	case (r.Genesis == nil) != (l.Genesis == nil) || r.Adopted != l.adopted && !(l.Damaged && l.adopted.Covers(r.Adopted)): // nodes that adopted it are told again
		return Violated("exact-recovery", "n%d recovered that it adopted the cluster's genesis: %v; durable on its disk is %v", l.seat, r.Adopted, l.adopted)
	case r.Commit > g.Prefix:
		return Violated("commit-is-chosen", "n%d recovered commit index %d, and only instances through %d are chosen", l.seat, r.Commit, g.Prefix)
	case r.Commit < l.Hard.Commit && !l.Damaged: // damage under the checkpoint takes commit indexes with it
		return Violated("exact-recovery", "n%d recovered commit index %d; durable on its disk is %d", l.seat, r.Commit, l.Hard.Commit)
	case len(r.Unknown) > 0:
		return Violated("exact-recovery", "n%d recovered a log with damage, and its disk has none: %v", l.seat, r.Unknown)
	}
	k := 0
	for i := r.Commit + 1; i <= l.Last; i++ {
		want, ok := l.highest(i)
		if !ok {
			continue
		}
		if k >= len(r.Entries) || r.Entries[k].Instance != i || r.Entries[k].Ballot != want.Ballot ||
			DigestOf(r.Entries[k].Value) != want.Digest {
			return Violated("exact-recovery", "n%d did not recover the entry of instance %d in ballot %v, which is durable on its disk", l.seat, i, want.Ballot)
		}
		k++
	}
	if k < len(r.Entries) {
		return Violated("exact-recovery", "n%d recovered an entry of instance %d, and none is durable on its disk", l.seat, r.Entries[k].Instance)
	}
	return nil
}

// Within judges that a log gives back at least what is durable.
func (l *Ledger) CheckPowerLossRecovery(r *core.Restored) *Violation {
	if r.Promised.Less(l.Hard.Promised) || r.LongestLease < l.Hard.LongestLease || r.Commit < l.Hard.Commit {
		return Violated("exact-recovery", "after a power loss now n%d would recover the promise of ballot %v, longest lease %v and commit index %d; durable on its disk are ballot %v, %v and %d", l.seat,
			r.Promised, r.LongestLease, r.Commit, l.Hard.Promised, l.Hard.LongestLease, l.Hard.Commit)
	}
	if len(r.Unknown) > 0 {
		return Violated("exact-recovery", "after a power loss now n%d would recover a log with damage, and its disk has none: %v", l.seat, r.Unknown)
	}
	for i := r.Commit + 1; i <= l.Last; i++ {
		want, ok := l.highest(i)
		if k := int(i - r.Commit - 1); ok && (k >= len(r.Entries) || r.Entries[k].Ballot.Less(want.Ballot)) {
			return Violated("exact-recovery", "after a power loss now n%d would not recover the entry of instance %d in ballot %v, which is durable on its disk", l.seat, i, want.Ballot)
		}
	}
	return nil
}

// highest returns the entry of the highest ballot at i.
func (l *Ledger) highest(i core.Instance) (top Held, ok bool) {
	for _, h := range l.Accepted[i] {
		if !ok || top.Ballot.Less(h.Ballot) {
			top = h
			ok = true
		}
	}
	return top, ok
}

// Knows judges what a log gives back that says that something is gone: no more than is
// durable, and nothing that was replaced, unless it was told since that this is chosen.
func (l *Ledger) CheckDamagedRecovery(r *core.Restored, g *Ghost) *Violation {
	if r.Commit > g.Prefix {
		return Violated("commit-is-chosen", "n%d recovered commit index %d, and only instances through %d are chosen", l.seat, r.Commit, g.Prefix)
	}
	for _, e := range r.Entries {
		want, ok := l.highest(e.Instance)
		got := Held{Ballot: e.Ballot, Digest: DigestOf(e.Value)}
		if !ok || got != l.relearned[e.Instance] && (want.Ballot != got.Ballot || want.Digest != got.Digest) {
			return Violated("exact-recovery", "n%d recovered from a damaged log an entry of instance %d in ballot %v; durable there was one of ballot %v", l.seat,
				e.Instance, e.Ballot, want.Ballot)
		}
	}
	return nil
}
