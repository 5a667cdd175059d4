package tlog

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// Stats describes the state of a log for status pages and metrics.
type Stats struct {
	Segments   int   // number of segment files, including those awaiting removal
	Compressed int   // number of compressed segment files
	Bytes      int64 // total size of the segment files on disk
	// First is the lowest accepted instance in the log, or 0 if it is empty.
	// Base is the lowest instance that the log may contain.
	First, Base    core.Instance
	DurableBatches uint64 // number of batches synced since Open
	Queued         int    // number of records appended but not yet durable
	Reserve        bool   // whether the reserve file exists
	// Damage describes the lost entries that the node must learn again before it can vote, and any
	// damage that reads have found since Open.
	Damage []string
}

// Stats returns the current statistics of the log.
func (l *Log) Stats() Stats {
	s := Stats{Segments: len(l.segments), First: l.first, Base: l.base, DurableBatches: l.batches,
		Queued: len(l.queue.recs), Reserve: l.space.hasReserve, Damage: slices.Concat(l.startDamage, l.readDamage)}
	for i := range l.segments {
		k := &l.segments[i]
		s.Bytes += k.bytes
		if k.tlx {
			s.Compressed++
		}
	}
	return s
}

// BytesOf returns the total uncompressed size of the segments that may contain entries in the range
// [first, last].
func (l *Log) BytesOf(first, last core.Instance) (bytes int64) {
	for i := range l.segments {
		if s := &l.segments[i]; !s.superseded && s.max >= first && s.min <= last {
			bytes += s.end
		}
	}
	return bytes
}
