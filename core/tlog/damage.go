package tlog

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// damage records which entries the log once held and can no longer read.
type damage struct {
	// unknown holds the unreadable entries whose instance and ballot are known. A later intact entry
	// of the same or a higher ballot removes its instance from the map.
	unknown map[core.Instance]unknownEntry
	// batchLost says that a batch is unreadable and its records are unknown. It may have replaced
	// any entry above the instance lostAbove, so such an entry counts only if it was written at
	// trustedFrom or later.
	batchLost   bool
	lostAbove   core.Instance
	trustedFrom address
	// firstMissing is the lowest instance above lostAbove without a trusted entry. trusted holds the
	// higher instances that have one.
	firstMissing core.Instance
	trusted      map[core.Instance]bool
	// holes are lost batches that restrict reads but not the node's vote: a read found them after
	// the start, or the node has healed above them.
	holes []hole
	// forgotten says whether promises were lost. The segment with the newest such notice, at
	// forgottenAt, must stay until a segment header repeats the notice.
	forgotten   forgotten
	forgottenAt address
}

// hole is a lost batch whose range is bounded: an entry of the instances lostAbove+1 to through
// counts only if it was written at trustedFrom or later.
type hole struct {
	lostAbove, through core.Instance
	trustedFrom        address
}

// unknownEntry is an entry that can't be read any more.
type unknownEntry struct {
	ballot core.Ballot
	commit core.Instance // commit index of the last intact batch before
}

// address is a byte offset in a segment. Addresses are ordered as the log was written.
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

// addUnknown records that an entry is unreadable; commit is the commit index before it.
func (d *damage) addUnknown(i core.Instance, b core.Ballot, commit core.Instance) {
	if u, ok := d.unknown[i]; ok {
		commit = min(commit, u.commit)
		if b.Less(u.ballot) {
			b = u.ballot
		}
	}
	d.unknown[i] = unknownEntry{b, commit}
}

// addLostBatch records that any entry above commit that was written before trustedFrom may have
// been replaced.
func (d *damage) addLostBatch(commit core.Instance, trustedFrom address) {
	if d.batchLost {
		commit = min(commit, d.lostAbove)
	}
	d.batchLost = true
	d.lostAbove = commit
	d.trustedFrom = trustedFrom
	d.firstMissing = commit + 1
	clear(d.trusted)
}

// addForgotten records a notice of forgotten promises, and its address.
func (d *damage) addForgotten(above core.Instance, id core.MemberID, addr address) {
	d.forgotten.merge(forgotten{true, id, above})
	d.forgottenAt = addr
}

// addDamage adds a batch that is damaged, or has a notice of damage, to a damage sum. A
// RecordHealed carries the sum that was known when it was written. If a later start computes
// another sum at that record, an earlier batch has been damaged since. The start then ignores
// the record, and the node learns all entries again.
func addDamage(sum, batch uint64) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(endian.AppendUint64(nil, batch))
	return sum + h.Sum64()
}

// heal records that the log again holds everything above an instance, as chosen. Damage at or
// below that instance remains: the state machine has those entries, and reads don't serve them.
func (d *damage) heal(above core.Instance) {
	maps.DeleteFunc(d.unknown, func(i core.Instance, _ unknownEntry) bool { return i > above })
	if !d.batchLost {
		return
	}
	if d.lostAbove < above {
		d.holes = append(slices.Clip(d.holes), hole{d.lostAbove, above, d.trustedFrom})
	}
	d.batchLost = false
	clear(d.trusted)
}

// relocateHoles updates the holes of a segment that is being carried: entries are now trusted
// from an address in the new segment.
func (d *damage) relocateHoles(from uint64, to address) {
	for k := range d.holes {
		if s := d.holes[k].trustedFrom.segment; s == from || s == to.segment {
			d.holes[k].trustedFrom = to
		}
	}
}

// pins reports whether a segment must stay, because it or a later one has a notice that must not
// be lost. repeated says that the newest header repeats the forgotten promises.
func (d *damage) pins(segment uint64, repeated bool) bool {
	return d.batchLost && segment <= d.trustedFrom.segment || d.forgotten.present && !repeated && segment <= d.forgottenAt.segment
}

// maxTrusted bounds the size of damage.trusted. Beyond it firstMissing stays lower than it could
// be.
const maxTrusted = 1 << 16

// addIntact records an intact entry, which may make up for an unreadable one.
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

// safeCommit returns the commit index to restart with: that of the last intact batch
// before the first damage, and nothing that damage may have taken.
func (d *damage) safeCommit(last core.Instance) core.Instance {
	for i, u := range d.unknown { // a minimum: the order can't matter
		last = min(last, u.commit, i-1)
	}
	if d.batchLost {
		last = min(last, d.lostAbove)
	}
	return last
}

// maxBallot stands for "any ballot".
var maxBallot = core.Ballot{Round: 1<<64 - 1, Member: 1<<32 - 1}

// unknownAbove returns the damage above floor as core wants it, ascending. A lost batch appears
// as the lowest missing instance above floor, with maxBallot.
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
	list = append(list, core.Unknown{Instance: missing, Ballot: maxBallot})
	slices.SortStableFunc(list, func(a, b core.Unknown) int { return cmp.Compare(a.Instance, b.Instance) })
	return list
}

// sortedUnknown returns the unreadable entries, ascending.
func (d *damage) sortedUnknown() (list []core.Unknown) {
	for _, i := range slices.Sorted(maps.Keys(d.unknown)) {
		list = append(list, core.Unknown{Instance: i, Ballot: d.unknown[i].ballot})
	}
	return list
}

// describe says for people what is gone above floor; nothing if the node can vote.
func (d *damage) describe(floor core.Instance) (what []string) {
	all := slices.DeleteFunc(d.sortedUnknown(), func(u core.Unknown) bool { return u.Instance <= floor })
	if k := len(all); k == 1 {
		what = append(what, fmt.Sprintf("the entry of instance %d is gone", all[0].Instance))
	} else if k > 1 {
		what = append(what, fmt.Sprintf("%d entries of the instances %d to %d are gone", k, all[0].Instance, all[k-1].Instance))
	}
	if d.batchLost {
		what = append(what, fmt.Sprintf("a batch is gone that may have held anything above instance %d", d.lostAbove))
	}
	return what
}

// clone returns a copy that may be changed while jobs read the original.
func (d *damage) clone() *damage {
	c := *d
	c.unknown, c.trusted, c.holes = maps.Clone(d.unknown), maps.Clone(d.trusted), slices.Clone(d.holes)
	return &c
}

// checkServable returns an error unless the entry found for instance i may be served: it exists,
// and no unreadable entry may have replaced it.
func (d *damage) checkServable(i core.Instance, loc location) error {
	u, unknown := d.unknown[i]
	held := loc.entry.kind != 0
	switch {
	case loc.unreadable:
		return fmt.Errorf("%w: instance %d in ballot %v was in a batch of %s that can't be read", ErrDamaged, i, loc.entry.ballot, segmentName(loc.segment))
	case unknown && (!held || loc.entry.ballot.Less(u.ballot)):
		return fmt.Errorf("%w: instance %d in ballot %v is gone", ErrDamaged, i, u.ballot)
	case d.batchLost && i > d.lostAbove && (!held || address{loc.segment, loc.off}.before(d.trustedFrom)):
		return fmt.Errorf("%w: instance %d may have been in a batch that is gone", ErrDamaged, i)
	}
	for _, h := range d.holes {
		if i > h.lostAbove && i <= h.through && (!held || address{loc.segment, loc.off}.before(h.trustedFrom)) {
			return fmt.Errorf("%w: instance %d may have been in a batch that is gone", ErrDamaged, i)
		}
	}
	if !held {
		return fmt.Errorf("%w: %d", ErrNotHeld, i)
	}
	return nil
}
