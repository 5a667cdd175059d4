package mvcc

// run is a stretch of history: the events of its revisions, and the versions that these ended.
type run struct{ first, last, bytes int64 }

// openRun is the run that is written to. It is empty if it begins after the newest revision.
func (n *Counters) openRun() run { return run{n.runFirst, n.Revision, n.runBytes} }

// eachClosedRun visits the closed runs whose last revision is in [from, to).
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

// runsFrom returns the run of a revision and all later ones.
func (s *state) runsFrom(revision int64) (runs []run) {
	if revision < s.counters.runFirst {
		s.eachClosedRun(revision, unbounded, func(r run) { runs = append(runs, r) })
	}
	return append(runs, s.counters.openRun())
}

// compact drops the runs that end below the revision, whose own events must stay.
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

// writeRuns removes the dropped runs. It closes the open one when that is full, and when a
// compaction has reached into it: the next one can then drop it, however little is written.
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

// CompactionFor returns the lowest revision whose Compact leaves at most keepBytes of history, or
// that leaves the least; 0 if no Compact would help. It may fail with ErrUnreadable.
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
