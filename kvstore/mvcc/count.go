package mvcc

import "math"

// The number of keys in a span at a past revision is the present number, minus the keys that were
// created since, plus those that were deleted since. Each history segment indexes its creations and
// deletions by key. A whole segment therefore costs two range counts, and updates of existing keys cost
// nothing. Only the segment that contains the revision has to be scanned.

// countRecords returns the number of map keys in [from, to).
func (s *state) countRecords(from, to string) int64 {
	if from >= to || s.refusal != 0 {
		return 0
	}
	n := s.reader.Count(from, to)
	s.charge(min(n, maxChargedKeys) * countedKeyBytes)
	return int64(n)
}

func (s *state) countStored(span Span) int64 {
	return s.countRecords(span.bounds(currentPrefix, verbatim))
}

// count returns the number of keys in span, including the request's uncommitted changes.
func (s *state) count(span Span) int64 {
	n := s.countStored(span)
	for _, c := range s.changesIn(span) {
		n += c.addedKeys()
	}
	return n
}

// indexed reports whether the creations and deletions of a revision, and of all later ones, are
// indexed.
func (n *Counters) indexed(revision int64) bool {
	return n.indexedFrom != 0 && revision >= n.indexedFrom
}

// eventsPerWalkedKey is the number of events that can be scanned for the cost of visiting one key at
// a past revision.
const eventsPerWalkedKey = 8

// countsFromHistory reports whether to use countPast instead of visiting every key of the span.
func (s *state) countsFromHistory(span Span, revision int64) bool {
	if span.End == "" {
		return false
	}
	if s.counters.indexed(revision + 1) {
		return true
	}
	var events int64
	for _, r := range s.runsFrom(revision + 1) {
		if !s.counters.indexed(r.first) {
			events += s.countEvents(r, revision)
		}
	}
	return events <= eventsPerWalkedKey*s.countStored(span)
}

// countEvents returns the number of events in r with a revision greater than after.
func (s *state) countEvents(r run, after int64) int64 {
	return s.countRecords(eventKey(r.first, after+1, 0), prefixEnd(eventsPrefix(r.first)))
}

// countPast returns the number of keys in span at a past revision.
func (s *state) countPast(span Span, revision int64) int64 {
	n := s.countStored(span)
	for _, r := range s.runsFrom(revision + 1) {
		n -= s.addedInRun(span, r, revision)
	}
	return n
}

// addedInRun returns the number of creations minus the number of deletions in span, for the revisions
// of r that are greater than after.
func (s *state) addedInRun(span Span, r run, after int64) int64 {
	if !s.counters.indexed(max(r.first, after+1)) {
		return s.addedByEvents(span, r, after)
	}
	created := s.countRecords(span.bounds(createdPrefix(r.first), escape))
	deleted := s.countRecords(span.bounds(deletedPrefix(r.first), escape))
	switch {
	case r.first > after || created+deleted == 0:
		return created - deleted
	case s.countEvents(r, after) < created+deleted:
		return s.addedByEvents(span, r, after)
	default:
		return s.countIndexed(span, createdPrefix(r.first), after) - s.countIndexed(span, deletedPrefix(r.first), after)
	}
}

// countIndexed scans one index of a history segment, and counts the records in span with a revision
// greater than after.
func (s *state) countIndexed(span Span, prefix string, after int64) (n int64) {
	from, to := span.bounds(prefix, escape)
	s.ascend(from, to, func(mapKey string, _ []byte) bool {
		if numberAt(mapKey, 1) > after {
			n++
		}
		return true
	})
	return n
}

// addedByEvents is like addedInRun, but scans the events instead of the indexes.
func (s *state) addedByEvents(span Span, r run, after int64) (added int64) {
	s.eachEvent(r, after, math.MaxInt, func(e storedEvent) bool {
		switch {
		case !span.Covers(e.key):
		case e.deleted:
			added--
		case e.created:
			added++
		case !s.counters.indexed(e.revision):
			// In the old layout, a creation is a put that has superseded no version.
			ended := endedKey(r.first, e.key, e.revision)
			added += 1 - s.countRecords(ended, ended+"\x00")
		}
		return true
	})
	return added
}
