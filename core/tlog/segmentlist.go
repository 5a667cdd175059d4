package tlog

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// segment holds the in-memory metadata of one segment file.
type segment struct {
	number        uint64
	salt          uint64
	batchesOffset int64 // offset of the first batch in the uncompressed file
	end           int64 // end offset of the batches, possibly including trailing zeros
	bytes         int64 // approximate size of the file on disk
	summary
	tlx bool // true if the file is compressed
	// margin is true if the batch that ends at end was written with a margin (see margin.go).
	margin bool
	// shrinksLittle is true if a sample has shown that compression saves little space.
	shrinksLittle bool
	// superseded is true if a snapshot has replaced the segment and it is awaiting removal.
	superseded bool
}

// newest returns the active segment, to which new batches are written.
func (l *Log) newest() *segment { return &l.segments[len(l.segments)-1] }

// addBatch records a durable batch in the segment list and the index. If the batch is the first in
// a new segment, that segment is added to the list.
func (l *Log) addBatch(p placement) {
	if l.newest().number != p.segment {
		assert(p.segment > l.newest().number, "segment numbers only grow")
		l.segments = append(l.segments, segment{number: p.segment, salt: p.salt, batchesOffset: l.w.batchesOffset})
	}
	s := l.newest()
	assert(p.off >= s.end, "a batch never overwrites a durable one")
	s.end = p.end
	s.margin = l.w.id.hasMargin(p.segment)
	s.summary = l.w.summary
	s.bytes = max(p.end, l.w.allocated)
	l.index.add(p)
}

// segmentIndex returns the position in l.segments of the segment with the given number, or -1 if
// there is none.
func (l *Log) segmentIndex(number uint64) int {
	return slices.IndexFunc(l.segments, func(s segment) bool { return s.number == number })
}

// isLive reports whether a segment is part of the log and is not being removed.
func (l *Log) isLive(number uint64) bool {
	k := l.segmentIndex(number)
	return k >= 0 && !l.segments[k].superseded && !l.removing(number)
}

// oldest returns the number of the oldest segment that has not been superseded by a snapshot.
func (l *Log) oldest() uint64 {
	for i := range l.segments {
		if !l.segments[i].superseded {
			return l.segments[i].number
		}
	}
	assertf("the log has no live segment")
	return 0
}

// raiseBase marks all entries below base as obsolete, so that reads no longer return them.
func (l *Log) raiseBase(base core.Instance) {
	if base <= l.base {
		return
	}
	l.base = base
	l.cache.dropBelow(base)
	l.updateRange()
}

// updateRange recomputes l.first and l.last after entries have been discarded.
func (l *Log) updateRange() {
	base := l.base
	l.first = l.index.firstFrom(base)
	for i := range l.queue.recs {
		if r := &l.queue.recs[i]; r.Kind == core.RecordAccepted && r.Instance >= base && (l.first == 0 || r.Instance < l.first) {
			l.first = r.Instance
		}
	}
	if l.last < base {
		l.last = 0
	}
}
