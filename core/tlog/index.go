package tlog

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// extentBytes is the approximate maximum number of log bytes that one index entry covers.
const extentBytes = 256 << 10

// index maps instances to the byte ranges (extents) of the segments that may contain them. The
// index is sparse. For example, 10 million individually synced instances (40 GB of log) need
// 160,000 extents. Elements of the extents slice are immutable, so jobs can safely read a copy of
// the slice header.
type index struct {
	extents     []extent
	tail        extent // the newest extent, which is still growing (unused if its end is 0)
	extentBytes int64  // approximate extent size, or 0 for the default
}

// extent is an index entry. It covers the batches at offsets [off, end) of a segment, whose
// accepted entries have instances in the range [min, max].
type extent struct {
	segment  uint64
	salt     uint64
	off, end int64
	// first and last are the numbers of the extent's first and last batch. Every batch in this
	// range was either intact when it was indexed or is known to be damaged.
	first, last uint64
	min, max    core.Instance
	runningMax  core.Instance // highest instance in this and all earlier extents
	// successor is the header of the next segment if this extent covers a whole segment that Open
	// skipped, and nil otherwise. A skipped segment is scanned by the first read that needs it.
	successor *segmentHeader
}

// add indexes a durable batch.
func (x *index) add(p placement) {
	if p.max == 0 {
		return
	}
	ext := &x.tail
	if p.segment < ext.segment || p.segment == ext.segment && p.off < ext.end {
		assertf("batch at offset %d of segment %d is indexed out of order, after offset %d of segment %d", p.off, p.segment, ext.end, ext.segment)
	}
	if ext.end != 0 && (ext.segment != p.segment || p.end-ext.off > cmp.Or(x.extentBytes, extentBytes)) {
		x.closeTail()
	}
	if ext.end == 0 {
		*ext = extent{segment: p.segment, salt: p.salt, off: p.off, first: p.number, min: p.min, runningMax: ext.runningMax}
	}
	ext.end = p.end
	ext.last = p.number
	ext.min = min(ext.min, p.min)
	ext.max = max(ext.max, p.max)
	ext.runningMax = max(ext.runningMax, ext.max)
}

// closeTail moves the extent that is still being extended, if any, to the list of immutable
// extents.
func (x *index) closeTail() {
	if x.tail.end != 0 {
		x.extents = append(x.extents, x.tail)
		x.tail = extent{runningMax: x.tail.runningMax}
	}
}

// addUnscanned adds an extent for a whole segment that Open skipped.
func (x *index) addUnscanned(ext extent) {
	x.closeTail()
	ext.runningMax = max(x.tail.runningMax, ext.max)
	x.extents = append(x.extents, ext)
	x.tail = extent{runningMax: ext.runningMax}
}

// snapshot returns the immutable extents and a copy of the tail extent. Jobs may read the result
// concurrently with later changes to the index.
func (x *index) snapshot() ([]extent, extent) {
	return x.extents[:len(x.extents):len(x.extents)], x.tail
}

// replace replaces the extents of a segment, which must not be the active one. It allocates a new
// slice because jobs may be reading the old one.
func (x *index) replace(segment uint64, extents []extent) {
	if x.tail.segment == segment {
		x.closeTail()
	}
	start := slices.IndexFunc(x.extents, func(ext extent) bool { return ext.segment == segment })
	if start < 0 {
		return
	}
	end := start
	for end < len(x.extents) && x.extents[end].segment == segment {
		end++
	}
	all := slices.Concat(x.extents[:start], extents, x.extents[end:])
	x.extents = withRunningMax(all)
}

// withRunningMax recomputes the runningMax field of each extent in place and returns extents.
func withRunningMax(extents []extent) []extent {
	reach := core.Instance(0)
	for i := range extents {
		reach = max(reach, extents[i].max)
		extents[i].runningMax = reach
	}
	return extents
}

// isUnscanned reports whether Open skipped the segment and no read has scanned it since.
func (x *index) isUnscanned(segment uint64) bool {
	return slices.ContainsFunc(x.extents, func(ext extent) bool { return ext.segment == segment && ext.successor != nil })
}

// firstFrom returns the lowest indexed instance that is at least base, or 0 if there is none.
func (x *index) firstFrom(base core.Instance) (first core.Instance) {
	consider := func(ext extent) {
		if ext.end != 0 && ext.max >= base && (first == 0 || max(ext.min, base) < first) {
			first = max(ext.min, base)
		}
	}
	for _, ext := range x.extents {
		consider(ext)
	}
	consider(x.tail)
	return first
}
