package mvcc

import "github.com/openvstorage/arakoon-go/core/rare"

// To read a key at revision r, find the first version that was superseded after r, or the current
// version if there is none. That version is the result if it was written at or before r. Otherwise
// the key did not exist at r. A version is stored in the history segment (run) of the revision that
// superseded it, so the segments are searched from oldest to newest.

// entryAt returns the version of key that was written at exactly the given revision.
func (s *state) entryAt(key string, revision int64, runs []run) version {
	e := s.load(key, currentPrefix+key)
	if e.ModRevision == revision {
		return e
	}
	e = version{}
	for i := 0; i < len(runs) && !e.exists(); i++ {
		first := runs[i].first
		s.ascendHeads(endedKey(first, key, revision+1), endedKey(first, key, unbounded), func(_ string, r Record) bool {
			e = s.parseRecord(key, r)
			return false
		})
	}
	s.expect(e.ModRevision == revision)
	return e
}

// candidate is a version of a key that may have been current at the requested revision.
type candidate struct {
	entry  version
	mapKey string
}

// source is one input of the merging scan that reads a past revision. It reads either the current
// versions or one history segment. For each key in a segment, it yields the first version that was
// superseded after the requested revision.
type source struct {
	run          int64  // first revision of the history segment, or 0 for the current versions
	lower, upper string // range of map keys that remains to be read
	ready        []candidate
}

// sourceBatch is the number of records that a scan of a past revision reads from one input before
// it seeks again. The seek skips the remaining versions of the current key, so keys with many
// versions do not slow the scan.
const sourceBatch = 32

// peek returns the next candidate of src without consuming it, or nil if src is exhausted.
func (s *state) peek(src *source, revision int64) *candidate {
	for len(src.ready) == 0 && src.lower < src.upper {
		s.refill(src, revision)
	}
	if len(src.ready) == 0 {
		return nil
	}
	return &src.ready[0]
}

func (s *state) refill(src *source, revision int64) {
	from := src.lower
	seen := 0
	batch := s.limit(rare.PastRecords, sourceBatch)
	src.lower = src.upper
	s.ascendHeads(from, src.upper, func(mapKey string, r Record) bool {
		key := mapKey[len(currentPrefix):]
		early := false
		if src.run != 0 {
			key = keyOfEnded(mapKey)
			early = numberAt(mapKey, 1) <= revision
		}
		if n := len(src.ready); !early && (n == 0 || src.ready[n-1].entry.Key != key) {
			src.ready = append(src.ready, candidate{s.parseRecord(key, r), mapKey})
		}
		seen++
		if seen < batch {
			return true
		}
		src.lower = max(src.resume(key, early, revision), mapKey+"\x00")
		return false
	})
}

// resume returns the storage key at which the scan continues after reading a version of key. The
// early argument is true if that version was already superseded at the given revision. The scan
// then continues with a later version of the same key.
func (src *source) resume(key string, early bool, revision int64) string {
	switch {
	case src.run == 0:
		return currentPrefix + key + "\x00"
	case early:
		return endedKey(src.run, key, revision+1)
	default:
		return endedKey(src.run, key, unbounded)
	}
}

// scanPast calls visit, in key order, for each version in span that was current at the given
// revision, until visit returns false.
func (s *state) scanPast(span Span, revision int64, visit func(candidate) bool) {
	var sources []*source
	for _, r := range s.runsFrom(revision + 1) {
		from, to := span.bounds(endedPrefix(r.first), escape)
		sources = append(sources, &source{run: r.first, lower: from, upper: to})
	}
	from, to := span.bounds(currentPrefix, verbatim)
	sources = append(sources, &source{lower: from, upper: to})
	for c := s.takeLowest(sources, revision); c != nil && s.refusal == 0; c = s.takeLowest(sources, revision) {
		if c.entry.ModRevision <= revision && !visit(*c) {
			return
		}
	}
}

// takeLowest removes the smallest key from all sources, and returns the candidate from the first
// source that contains it.
func (s *state) takeLowest(sources []*source, revision int64) (lowest *candidate) {
	s.charge(len(sources))
	for _, src := range sources {
		if c := s.peek(src, revision); c != nil && (lowest == nil || c.entry.Key < lowest.entry.Key) {
			lowest = c
		}
	}
	for _, src := range sources {
		if len(src.ready) > 0 && src.ready[0].entry.Key == lowest.entry.Key {
			src.ready = src.ready[1:]
		}
	}
	return lowest
}
