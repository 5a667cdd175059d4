package oracle

import (
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// At returns all entries that have ever been durable in this log at instance i.
func (l *Ledger) At(i core.Instance) []Held {
	if i >= core.Instance(len(l.Accepted)) {
		return nil
	}
	return l.Accepted[i]
}

// Clone returns a snapshot of the ledger that later batches do not modify.
func (l *Ledger) Clone() *Ledger {
	c := *l
	c.Accepted = make([][]Held, len(l.Accepted))
	for i, list := range l.Accepted {
		c.Accepted[i] = slices.Clone(list)
	}
	c.Extents = maps.Clone(l.Extents)
	for number, s := range c.Extents { // iteration order does not affect the result
		s := *s
		s.List = slices.Clone(s.List)
		c.Extents[number] = &s
	}
	return &c
}

// HasAt reports whether the given segment contains an entry for instance i.
func (l *Ledger) HasAt(segment uint64, i core.Instance) bool {
	s := l.Extents[segment]
	return s != nil && slices.ContainsFunc(s.List, func(p Extent) bool { return slices.Contains(p.Entries, i) })
}

// HeldChosen reports whether the value chosen at instance i has ever been durable in this log.
func (l *Ledger) HeldChosen(i core.Instance, g *ChosenLog) bool {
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

// CheckRecovery verifies that the state recovered from the log equals the durable state in the
// ledger.
func (l *Ledger) CheckRecovery(r *core.Restored, g *ChosenLog) *Violation {
	switch {
	case r.Promised != l.Hard.Promised:
		return Violated("exact-recovery", "n%d recovered a promise for ballot %v, but its durable promise is for ballot %v", l.seat, r.Promised, l.Hard.Promised)
	case r.LongestLease != l.Hard.LongestLease:
		return Violated("exact-recovery", "n%d recovered a longest lease of %v, but the durable value is %v", l.seat, r.LongestLease, l.Hard.LongestLease)
	case (r.Genesis == nil) != (l.Genesis == nil),
		r.Adopted != l.adopted && !g.Exceptions.Waive(exception.LostRecords, l.Damaged && l.adopted.Covers(r.Adopted)):
		// The bootstrap record (genesis) and the set of nodes known to have adopted it must both be
		// recovered. A corrupt log may lose part of that set, because the peers announce their
		// adoption again.
		return Violated("exact-recovery", "n%d recovered a genesis or adoption set that differs from its disk: recovered adoptions %v, durable adoptions %v", l.seat, r.Adopted, l.adopted)
	case r.Commit > g.Prefix:
		return Violated("commit-is-chosen", "n%d recovered commit index %d, but only instances through %d are chosen", l.seat, r.Commit, g.Prefix)
	case r.Commit < l.Hard.Commit && !g.Exceptions.Waive(exception.LostRecords, l.Damaged):
		// The recovered commit index may only be too low if the disk is damaged. Corruption of
		// entries below the checkpoint can erase the commit indexes that were stored with them.
		return Violated("exact-recovery", "n%d recovered commit index %d, but its durable commit index is %d", l.seat, r.Commit, l.Hard.Commit)
	case len(r.Unknown) > 0:
		return Violated("exact-recovery", "n%d reported log corruption during recovery, but its disk is intact: %v", l.seat, r.Unknown)
	}
	k := 0
	for i := r.Commit + 1; i <= l.Last; i++ {
		want, ok := l.highest(i)
		if !ok {
			continue
		}
		if k >= len(r.Entries) || r.Entries[k].Instance != i || r.Entries[k].Ballot != want.Ballot ||
			DigestOf(r.Entries[k].Value) != want.Digest {
			return Violated("exact-recovery", "n%d did not recover its durable entry for instance %d in ballot %v\n%s",
				l.seat, i, want.Ballot, describeRestored(r))
		}
		k++
	}
	if k < len(r.Entries) {
		return Violated("exact-recovery", "n%d recovered an entry for instance %d that is not durable on its disk", l.seat, r.Entries[k].Instance)
	}
	return nil
}

// CheckPowerLossRecovery verifies that the state recovered from a simulated power loss includes at
// least the durable state in the ledger. The lease period may be shorter, because a batch that
// lowers it can survive before it is synced.
func (l *Ledger) CheckPowerLossRecovery(r *core.Restored) *Violation {
	if r.Promised.Less(l.Hard.Promised) || l.forgetsGrant(r.LongestLease) || r.Commit < l.Hard.Commit {
		return Violated("exact-recovery", "after a power loss now, n%d would recover promise %v, longest lease %v and commit index %d, but the durable values are %v, %v and %d", l.seat,
			r.Promised, r.LongestLease, r.Commit, l.Hard.Promised, l.Hard.LongestLease, l.Hard.Commit)
	}
	if len(r.Unknown) > 0 {
		return Violated("exact-recovery", "after a power loss now, n%d would report log corruption, but its disk is intact: %v", l.seat, r.Unknown)
	}
	for i := r.Commit + 1; i <= l.Last; i++ {
		want, ok := l.highest(i)
		if k := int(i - r.Commit - 1); ok && (k >= len(r.Entries) || r.Entries[k].Ballot.Less(want.Ballot)) {
			return Violated("exact-recovery", "after a power loss now, n%d would not recover its durable entry for instance %d in ballot %v\n%s",
				l.seat, i, want.Ballot, describeRestored(r))
		}
	}
	return nil
}

// highest returns the durable entry with the highest ballot at instance i.
func (l *Ledger) highest(i core.Instance) (top Held, ok bool) {
	for _, h := range l.At(i) {
		if !ok || top.Ballot.Less(h.Ballot) {
			top = h
			ok = true
		}
	}
	return top, ok
}

// CheckDamagedRecovery verifies the state recovered from a log that reports corruption. Entries may
// be missing. Each recovered entry must be either the latest durable entry of its instance, or a
// chosen entry that the node received after the corruption.
func (l *Ledger) CheckDamagedRecovery(r *core.Restored, g *ChosenLog) *Violation {
	if r.Commit > g.Prefix {
		return Violated("commit-is-chosen", "n%d recovered commit index %d, but only instances through %d are chosen", l.seat, r.Commit, g.Prefix)
	}
	if r.Chosen > g.Prefix {
		return Violated("commit-is-chosen", "n%d concluded from its corrupt log that instance %d is chosen, but only instances through %d are", l.seat, r.Chosen, g.Prefix)
	}
	for i := max(r.Reach, r.Commit) + 1; i <= l.Last; i++ {
		reported := slices.ContainsFunc(r.Unknown, func(u core.Unknown) bool { return u.Ballot == core.MaxBallot })
		if len(l.Accepted[i]) > 0 && (!reported || r.LostThrough != 0 && r.LostThrough < i) {
			return Violated("exact-recovery", "n%d's corrupt log does not report that its entry for instance %d may be lost\n%s",
				l.seat, i, describeRestored(r))
		}
	}
	for _, e := range slices.Concat(r.Entries, r.Tail) {
		want, ok := l.highest(e.Instance)
		got := Held{Ballot: e.Ballot, Digest: DigestOf(e.Value)}
		if !ok || got != l.relearned[e.Instance] && (want.Ballot != got.Ballot || want.Digest != got.Digest) {
			return Violated("exact-recovery", "n%d recovered an entry for instance %d in ballot %v from a corrupt log, which differs from the durable entry in ballot %v", l.seat,
				e.Instance, e.Ballot, want.Ballot)
		}
	}
	return nil
}
