package mvcc

import "github.com/openvstorage/arakoon-go/core/rare"

// run is a segment of history. It contains the events of the revisions [first, last] and the
// versions that those events superseded.
type run struct {
	first, last, bytes int64
	// versionBytes is the part of bytes that is not events. It omits the records in the old layout.
	versionBytes int64
}

// openRun returns the history segment that receives new events. The segment is empty if it starts
// after the current revision.
func (n *Counters) openRun() run { return run{n.runFirst, n.Revision, n.runBytes, n.runVersionBytes} }

// eachClosedRun calls visit for each closed history segment whose last revision is in [from, to).
func (s *state) eachClosedRun(from, to int64, visit func(run)) {
	s.ascend(closedPrefix+number(from), closedPrefix+number(to), func(key string, stored []byte) bool {
		r := run{last: numberAt(key, 1)}
		c := codec{data: stored, reading: true}
		c.run(&r)
		s.expect(c.done())
		visit(r)
		return true
	})
}

// runsFrom returns the history segment that contains revision, followed by all later segments.
func (s *state) runsFrom(revision int64) (runs []run) {
	if revision < s.counters.runFirst {
		s.eachClosedRun(revision, unbounded, func(r run) { runs = append(runs, r) })
	}
	return append(runs, s.counters.openRun())
}

// compact sets the compacted revision and marks the history segments that end before it for
// deletion. The events at the compacted revision itself are kept.
func (s *state) compact(revision int64) {
	switch n := &s.counters; {
	case revision == 0 && n.Compacted == 0:
	case revision <= n.Compacted:
		s.refuse(ErrCompacted)
	case revision > n.Revision:
		s.refuse(ErrFutureRevision)
	default:
		n.Compacted = revision
		s.eachClosedRun(0, revision, func(r run) { s.dropped = append(s.dropped, r) })
		n.ObsoleteBytes = s.runEndingAt(revision).versionBytes
	}
}

// runEndingAt returns the history segment whose last revision is the given one, or the zero run.
func (s *state) runEndingAt(revision int64) (found run) {
	if open := s.counters.openRun(); open.first <= revision && open.last == revision {
		return open
	}
	s.eachClosedRun(revision, revision+1, func(r run) { found = r })
	return found
}

func (s *state) trim(revision int64) {
	if n := &s.counters; revision == n.Compacted && n.ObsoleteBytes > 0 {
		s.trimmed = new(s.runEndingAt(revision))
		s.expect(s.trimmed.versionBytes == n.ObsoleteBytes)
	}
}

func writeClosedRun(space Space, r run) {
	var c codec
	c.run(&r)
	space.Set(closedPrefix+number(r.last), c.data)
}

func (s *state) writeTrimmed(space Space, r run) {
	for _, prefix := range []string{endedPrefix(r.first), createdPrefix(r.first), deletedPrefix(r.first)} {
		space.DeletePrefix(prefix)
	}
	writeClosedRun(space, run{first: r.first, last: r.last, bytes: r.bytes - r.versionBytes})
	n := &s.counters
	n.HistoryBytes -= r.versionBytes
	n.ObsoleteBytes = 0
	n.oldest = r.last
	n.trimmed = r.last
}

func (s *state) purge(revision int64) {
	if n := &s.counters; revision == n.Revision && revision == n.Compacted {
		n.Revision++
		s.compact(n.Revision)
	}
}

// writeRuns updates the stored history segments after a request. It deletes the segments that a
// compaction has dropped, and closes the current segment if it is full. It also closes the current
// segment if it contains the newly compacted revision, so that the next compaction can delete it
// even if little data is written.
func (s *state) writeRuns(space Space, before Counters) {
	n := &s.counters
	for _, r := range s.dropped {
		space.DeletePrefix(runPrefix(r.first))
		space.Delete(closedPrefix + number(r.last))
		n.oldest = r.last + 1
		n.HistoryBytes -= r.bytes
	}
	if n.runBytes >= int64(s.limit(rare.HistoryRun, runBytes)) || n.Compacted != before.Compacted && n.Compacted >= n.runFirst {
		writeClosedRun(space, n.openRun())
		n.runFirst = n.Revision + 1
		n.runBytes = 0
		n.runVersionBytes = 0
	}
	if s.trimmed != nil {
		s.writeTrimmed(space, *s.trimmed)
	}
}

// CompactionFor returns the lowest revision at which a compaction leaves at most keepBytes of
// history. If no revision achieves that, it returns the revision that leaves the least history. It
// returns 0 if compaction is unnecessary or would free nothing, and ErrUnreadable if a read fails.
func CompactionFor(r Reader, keepBytes int64) (revision int64, err error) {
	s := open(r, unbounded, 0)
	left := s.counters.HistoryBytes
	s.eachClosedRun(0, s.counters.Revision, func(r run) {
		if left > keepBytes {
			revision = r.last + 1
			left -= r.bytes
		}
	})
	return revision, s.err()
}

// CompactionWithin returns the revision at which to compact now in order to keep the history within
// about keepBytes, even if that is less than one history segment. It returns 0 if no compaction is
// needed or possible.
//
// A compaction closes the open segment, and only the next one can delete it. The segment is
// therefore closed when it reaches half of the limit, which keeps the newest history readable for
// watchers.
func (n *Counters) CompactionWithin(keepBytes int64) int64 {
	revision := min(max(n.runFirst, n.Compacted+1), n.Revision)
	if revision <= n.Compacted || n.HistoryBytes <= keepBytes && n.runBytes <= keepBytes/2 {
		return 0
	}
	return revision
}
