package tlog

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// segment is what the owner of a log knows of one of its files.
type segment struct {
	number        uint64
	salt          uint64
	batchesOffset int64 // of the first batch, in the uncompressed file
	end           int64 // behind the last batch, maybe with zeros
	bytes         int64 // that the file takes on the disk, about
	summary
	tlx bool // compressed
	// superseded says that a snapshot replaced the segment, which only waits for its removal.
	superseded bool
}

// newest returns the segment that is being written.
func (l *Log) newest() *segment { return &l.segments[len(l.segments)-1] }

// addBatch enters a durable batch into the list of segments and the index. The batch may have
// begun a new segment.
func (l *Log) addBatch(p placement) {
	if l.newest().number != p.segment {
		l.segments = append(l.segments, segment{number: p.segment, salt: p.salt, batchesOffset: l.w.batchesOffset})
	}
	s := l.newest()
	s.end = p.end
	s.summary = l.w.summary
	s.bytes = max(p.end, l.w.allocated)
	l.index.add(p)
}

// segmentIndex returns the place in the list of a segment; -1 if it isn't there.
func (l *Log) segmentIndex(number uint64) int {
	return slices.IndexFunc(l.segments, func(s segment) bool { return s.number == number })
}

// oldest returns the number of the oldest segment that counts.
func (l *Log) oldest() uint64 {
	for i := range l.segments {
		if !l.segments[i].superseded {
			return l.segments[i].number
		}
	}
	assertf("a log without a segment")
	return 0
}

// raiseBase makes everything below base void: it is served no more.
func (l *Log) raiseBase(base core.Instance) {
	if base <= l.base {
		return
	}
	l.base = base
	l.cache.dropBelow(base)
	l.updateRange()
}

// updateRange recomputes first and last after entries have become void.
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
