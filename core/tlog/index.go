package tlog

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// extentBytes is about the most that one extent covers.
const extentBytes = 256 << 10

// index tells in which parts of which segments an instance may be. It is sparse: 10 million
// instances that were synced one by one (40 GB of log) cost 160,000 extents. An extent in the
// slice never changes, so jobs read a copy of the slice header.
type index struct {
	extents     []extent
	tail        extent // the newest, still growing; end 0: none
	extentBytes int64  // about how much one extent covers; 0: the constant extentBytes
}

// extent is an entry of the index. It covers the batches at the offsets off..end-1 of a segment,
// whose accepted entries are of the instances min..max.
type extent struct {
	segment  uint64
	salt     uint64
	off, end int64
	// Numbers of the batches from its first to its last: each was intact when it was
	// indexed, or is known to be damaged.
	first, last uint64
	min, max    core.Instance
	runningMax  core.Instance // highest max of this extent and all before it
	// successor is set if the extent is a whole segment that the start skipped: it is the header of
	// the next segment. The first read that needs the segment scans it.
	successor *segmentHeader
}

// add indexes a durable batch.
func (x *index) add(p placement) {
	if p.max == 0 {
		return
	}
	ext := &x.tail
	if p.segment < ext.segment || p.segment == ext.segment && p.off < ext.end {
		assertf("batch at %d of segment %d indexed behind %d of segment %d", p.off, p.segment, ext.end, ext.segment)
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

// closeTail ends the growing extent.
func (x *index) closeTail() {
	if x.tail.end != 0 {
		x.extents = append(x.extents, x.tail)
		x.tail = extent{runningMax: x.tail.runningMax}
	}
}

// addUnscanned indexes a segment that the start skipped.
func (x *index) addUnscanned(ext extent) {
	x.closeTail()
	ext.runningMax = max(x.tail.runningMax, ext.max)
	x.extents = append(x.extents, ext)
	x.tail = extent{runningMax: ext.runningMax}
}

// snapshot returns all extents; jobs may read them beside later adds.
func (x *index) snapshot() ([]extent, extent) {
	return x.extents[:len(x.extents):len(x.extents)], x.tail
}

// replace exchanges the extents of a segment other than the newest. It copies the slice, which
// jobs may be reading.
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

// withRunningMax recomputes runningMax of each extent.
func withRunningMax(extents []extent) []extent {
	reach := core.Instance(0)
	for i := range extents {
		reach = max(reach, extents[i].max)
		extents[i].runningMax = reach
	}
	return extents
}

// isUnscanned reports whether the start skipped a segment and no read has scanned it since.
func (x *index) isUnscanned(segment uint64) bool {
	return slices.ContainsFunc(x.extents, func(ext extent) bool { return ext.segment == segment && ext.successor != nil })
}

// firstFrom returns the lowest instance from base on that an extent covers; 0: none.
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
