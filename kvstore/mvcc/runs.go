package mvcc

// run is a segment of history. It contains the events of the revisions [first, last] and the
// versions that those events superseded.
type run struct{ first, last, bytes int64 }

// openRun returns the history segment that receives new events. The segment is empty if it starts
// after the current revision.
func (n *Counters) openRun() run { return run{n.runFirst, n.Revision, n.runBytes} }

// eachClosedRun calls visit for each closed history segment whose last revision is in [from, to).
func (s *state) eachClosedRun(from, to int64, visit func(run)) {
	s.ascend(closedPrefix+number(from), closedPrefix+number(to), func(key string, stored []byte) bool {
		r := run{last: numberAt(key, 1)}
		c := codec{data: stored, reading: true}
		c.numbers(&r.first, &r.bytes)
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
	}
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
	if n.runBytes >= runBytes || n.Compacted != before.Compacted && n.Compacted >= n.runFirst {
		var c codec
		c.numbers(&n.runFirst, &n.runBytes)
		space.Set(closedPrefix+number(n.Revision), c.data)
		n.runFirst = n.Revision + 1
		n.runBytes = 0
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
