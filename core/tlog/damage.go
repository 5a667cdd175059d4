package tlog

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// damage tracks the entries that were written to the log but can no longer be read.
type damage struct {
	// unknown holds the unreadable entries whose instance and ballot are known. An instance is
	// removed from the map when a later intact entry has the same or a higher ballot.
	unknown map[core.Instance]unknownEntry
	// batchLost is true if a batch is unreadable and its records are unknown. The batch may have
	// replaced any entry above the instance lostAbove, so such an entry is trusted only if it was
	// written at or after the position trustedFrom.
	batchLost   bool
	lostAbove   core.Instance
	trustedFrom address
	// spans narrows the instances above lostAbove to those that each lost batch may have contained.
	spans []span
	// firstMissing is the lowest instance that a lost batch may have affected and that has not been
	// written again since. trusted is the set of higher instances that have been written again.
	firstMissing core.Instance
	trusted      map[core.Instance]bool
	// holes lists the lost batches that make reads fail but do not prevent the node from voting. A
	// batch is listed here if it was found to be lost only after Open, or if the node has restored
	// the entries that it needs to vote.
	holes []hole
	// forgotten records whether the node has lost promises, and forgottenAt is the position of the
	// newest record of that loss. The segment that contains this record must be kept until a
	// segment header stores a copy.
	forgotten   forgotten
	forgottenAt address
}

// hole describes a lost batch that affects a bounded range of instances. An entry in the range
// (lostAbove, through] is trusted only if it was written at or after the position trustedFrom.
type hole struct {
	lostAbove, through core.Instance
	trustedFrom        address
}

// span is the range (above, through] of instances that a run of lost batches may have contained.
// through is maxInstance if the range has no known end.
type span struct {
	above, through core.Instance
	batch          uint64 // number of the first lost batch, or 0 if a notice reports the loss
}

// notice returns the record that preserves the span in a new segment.
func (s span) notice() core.Record {
	r := core.Record{Kind: recordLostBatch, Instance: s.above}
	if s.through != maxInstance {
		r.Ballot.Round = uint64(s.through)
	}
	return r
}

// spanOfNotice is the inverse of span.notice.
func spanOfNotice(above core.Instance, b core.Ballot) span {
	return span{above: above, through: min(cmp.Or(core.Instance(b.Round), maxInstance), maxInstance)}
}

// unknownEntry describes an unreadable entry whose instance and ballot are known.
type unknownEntry struct {
	ballot core.Ballot
	commit core.Instance // commit index of the last intact batch before the entry
}

// address is a position in the log, given as a segment number and a byte offset. Addresses increase
// in the order of writing.
type address struct {
	segment uint64
	off     int64
}

func (p address) before(q address) bool {
	return p.segment < q.segment || p.segment == q.segment && p.off < q.off
}

func newDamage() *damage {
	return &damage{unknown: map[core.Instance]unknownEntry{}, trusted: map[core.Instance]bool{}}
}

func (d *damage) none() bool { return len(d.unknown) == 0 && !d.batchLost }

// addUnknown records that the entry for instance i in ballot b is unreadable. commit is the commit
// index of the last intact batch before the entry.
func (d *damage) addUnknown(i core.Instance, b core.Ballot, commit core.Instance) {
	if u, ok := d.unknown[i]; ok {
		commit = min(commit, u.commit)
		if b.Less(u.ballot) {
			b = u.ballot
		}
	}
	d.unknown[i] = unknownEntry{b, commit}
}

// addLostBatch records a batch with unknown contents, which may have replaced any entry in s that
// was written before trustedFrom.
func (d *damage) addLostBatch(s span, trustedFrom address) {
	d.spans = append(d.spans, s)
	commit := s.above
	if d.batchLost {
		commit = min(commit, d.lostAbove)
	}
	d.batchLost = true
	d.lostAbove = commit
	d.trustedFrom = trustedFrom
	d.firstMissing = commit + 1
	clear(d.trusted)
}

// suspects reports whether a lost batch may have contained an entry for instance i.
func (d *damage) suspects(i core.Instance) bool {
	return slices.ContainsFunc(d.spans, func(s span) bool { return s.above < i && i <= s.through })
}

// lostThrough returns the highest instance that a lost batch may have contained, or 0 if no batch is
// lost.
func (d *damage) lostThrough() (through core.Instance) {
	for _, s := range d.spans {
		through = max(through, s.through)
	}
	return through
}

// addForgotten handles a log record at addr which states that this disk was restored from an older
// copy. The node may have lost promises and entries after instance above, and must not vote again
// under a member ID up to id.
func (d *damage) addForgotten(above core.Instance, id core.MemberID, addr address) {
	d.forgotten.merge(forgotten{true, id, above})
	d.forgottenAt = addr
}

// addDamage adds a batch to sum, an order-independent hash of the batches that are damaged or that
// record damage. unreadable is the number of its records that cannot be read, or wholeBatch.
//
// The hash detects damage that occurs after a repair. Each repair record (RecordHealed) stores the
// hash from the time it was written. If recovery computes a different hash on reaching that record,
// it ignores the record, and the node learns all the entries again.
//
// A repair leaves the intact records of a damaged batch in place, so their later loss must change the
// hash too. The node would otherwise deny its votes for them, or find a gap in its log. A batch with at
// most one unreadable record has the same hash as in release 0.4.0, which counted none.
func addDamage(sum, batch uint64, unreadable int) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(endian.AppendUint64(nil, batch))
	return sum + h.Sum64()*uint64(max(unreadable, 1))
}

// wholeBatch is the extent of the damage to a batch whose records are unknown.
const wholeBatch = maxRecords + 1

// heal clears the damage above the given instance after the node has stored the chosen values
// again. Damage at or below that instance remains, so reads still fail there, but the state machine
// has already applied those entries.
func (d *damage) heal(above core.Instance) {
	maps.DeleteFunc(d.unknown, func(i core.Instance, _ unknownEntry) bool { return i > above })
	if !d.batchLost {
		return
	}
	if d.lostAbove < above {
		d.holes = append(slices.Clip(d.holes), hole{d.lostAbove, min(above, d.lostThrough()), d.trustedFrom})
	}
	d.batchLost = false
	d.spans = nil
	clear(d.trusted)
}

// relocateHoles updates the recorded positions of lost batches while the segment from is being
// copied. Their positions are changed to the given address in the new segment.
func (d *damage) relocateHoles(from uint64, to address) {
	for k := range d.holes {
		if s := d.holes[k].trustedFrom.segment; s == from || s == to.segment {
			d.holes[k].trustedFrom = to
		}
	}
}

// pins reports whether a segment must be kept because it or a later segment records a lost batch or
// lost promises. repeated indicates that the newest segment header also records the lost promises,
// in which case they do not pin any segment.
func (d *damage) pins(segment uint64, repeated bool) bool {
	return d.batchLost && segment <= d.trustedFrom.segment || d.forgotten.present && !repeated && segment <= d.forgottenAt.segment
}

// maxTrusted limits the number of instances that are individually tracked as rewritten after a lost
// batch. Reaching the limit is safe, because untracked instances are treated as still missing.
const maxTrusted = 1 << 16

// addIntact records an intact entry, which may supersede an unreadable entry for the same instance.
func (d *damage) addIntact(i core.Instance, b core.Ballot) {
	if u, ok := d.unknown[i]; ok && !b.Less(u.ballot) {
		delete(d.unknown, i)
	}
	if !d.batchLost || i < d.firstMissing {
		return
	}
	if len(d.trusted) < maxTrusted {
		d.trusted[i] = true
	}
	for d.trusted[d.firstMissing] {
		delete(d.trusted, d.firstMissing)
		d.firstMissing++
	}
}

// safeCommit returns the commit index to use after a restart, given the last one found in the log.
// The result is below every unreadable entry, and no higher than the commit index of the last
// intact batch before any damage.
func (d *damage) safeCommit(last core.Instance) core.Instance {
	for i, u := range d.unknown { // map order does not affect the minimum
		last = min(last, u.commit, i-1)
	}
	if d.batchLost {
		last = min(last, d.lostAbove)
	}
	return last
}

// unknownAbove returns the unreadable entries above floor in ascending order, for use in
// core.Restored. A lost batch is reported as the lowest missing instance above floor, with
// core.MaxBallot.
func (d *damage) unknownAbove(floor core.Instance) []core.Unknown {
	list := slices.DeleteFunc(d.sortedUnknown(), func(u core.Unknown) bool { return u.Instance <= floor })
	if !d.batchLost {
		return list
	}
	missing := d.firstMissing
	if missing <= floor {
		for missing = floor + 1; d.trusted[missing]; missing++ {
		}
	}
	list = append(list, core.Unknown{Instance: missing, Ballot: core.MaxBallot})
	slices.SortStableFunc(list, func(a, b core.Unknown) int { return cmp.Compare(a.Instance, b.Instance) })
	return list
}

// sortedUnknown returns the unreadable entries in ascending order of instance.
func (d *damage) sortedUnknown() (list []core.Unknown) {
	for _, i := range slices.Sorted(maps.Keys(d.unknown)) {
		list = append(list, core.Unknown{Instance: i, Ballot: d.unknown[i].ballot})
	}
	return list
}

// describe returns human-readable descriptions of any lost batch and of the unreadable entries
// above floor. The result is empty if no damage prevents the node from voting.
func (d *damage) describe(floor core.Instance) (what []string) {
	all := slices.DeleteFunc(d.sortedUnknown(), func(u core.Unknown) bool { return u.Instance <= floor })
	if k := len(all); k == 1 {
		what = append(what, fmt.Sprintf("the entry for instance %d is lost", all[0].Instance))
	} else if k > 1 {
		what = append(what, fmt.Sprintf("%d entries between instances %d and %d are lost", k, all[0].Instance, all[k-1].Instance))
	}
	if d.batchLost {
		what = append(what, fmt.Sprintf("a lost batch may have contained any entry above instance %d", d.lostAbove))
	}
	return what
}

// clone returns a deep copy that may be modified while jobs read the original.
func (d *damage) clone() *damage {
	c := *d
	c.unknown = maps.Clone(d.unknown)
	c.trusted = maps.Clone(d.trusted)
	c.spans = slices.Clone(d.spans)
	c.holes = slices.Clone(d.holes)
	return &c
}

// checkServable returns nil if a read may return the entry at loc for instance i. It returns
// ErrDamaged if the entry is unreadable or may have been replaced by a lost entry, and ErrNotHeld
// if there is no entry.
func (d *damage) checkServable(i core.Instance, loc location) error {
	u, unknown := d.unknown[i]
	held := loc.entry.kind != 0
	switch {
	case loc.unreadable:
		return fmt.Errorf("%w: instance %d in ballot %v is in an unreadable batch of %s", ErrDamaged, i, loc.entry.ballot, segmentName(loc.segment))
	case unknown && (!held || loc.entry.ballot.Less(u.ballot)):
		return fmt.Errorf("%w: instance %d in ballot %v is lost", ErrDamaged, i, u.ballot)
	case d.suspects(i) && (!held || address{loc.segment, loc.off}.before(d.trustedFrom)):
		return fmt.Errorf("%w: instance %d may have been in a lost batch", ErrDamaged, i)
	}
	for _, h := range d.holes {
		if i > h.lostAbove && i <= h.through && (!held || address{loc.segment, loc.off}.before(h.trustedFrom)) {
			return fmt.Errorf("%w: instance %d may have been in a lost batch", ErrDamaged, i)
		}
	}
	if !held {
		return fmt.Errorf("%w: %d", ErrNotHeld, i)
	}
	return nil
}
