package mvcc

// The version of a key at revision r is the first one that ended after r, or else the current
// one, provided that it had begun by r. Runs are in the order of the ends of their versions.

// entryAt returns the version of a key that a put made at a revision.
func (s *state) entryAt(key string, revision int64, runs []run) Entry {
	e := s.load(key, currentPrefix+key)
	if e.ModRevision == revision {
		return e
	}
	e = Entry{}
	for i := 0; i < len(runs) && !e.exists(); i++ {
		first := runs[i].first
		s.ascend(endedKey(first, key, revision+1), endedKey(first, key, unbounded), func(_ string, stored []byte) bool {
			e = s.parse(key, stored).clone()
			return false
		})
	}
	s.expect(e.ModRevision == revision)
	return e
}

// candidate is a version without its value, and where it lies.
type candidate struct {
	entry Entry
	place string
}

// source gives per key of a span the first version that ended after a revision in one run, or the current one.
type source struct {
	run          int64  // 0: the current versions
	lower, upper string // bounds in the map of what is still to read
	ready        []candidate
}

// sourceBatch is how many entries a source reads before it seeks. Seeking passes over the other
// versions of a key, however many there are.
const sourceBatch = 32

// peek returns the next candidate of a source, or nil.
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
	src.lower = src.upper
	s.ascend(from, src.upper, func(place string, stored []byte) bool {
		key := place[len(currentPrefix):]
		early := false
		if src.run != 0 {
			key, early = keyOfEnded(place), numberAt(place, 1) <= revision
		}
		if n := len(src.ready); !early && (n == 0 || src.ready[n-1].entry.Key != key) {
			e := s.parse(key, stored)
			e.Value = nil
			src.ready = append(src.ready, candidate{e, place})
		}
		seen++
		if seen < sourceBatch {
			return true
		}
		src.lower = max(src.resume(key, early, revision), place+"\x00")
		return false
	})
}

// resume returns where to go on after a version of a key; early: it had ended by the revision.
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

// scanPast visits the versions that a span had at a revision, in the order of their keys.
func (s *state) scanPast(span Span, revision int64, visit func(candidate)) {
	var sources []*source
	for _, r := range s.runsFrom(revision + 1) {
		from, to := span.bounds(endedPrefix(r.first), escape)
		sources = append(sources, &source{run: r.first, lower: from, upper: to})
	}
	from, to := span.bounds(currentPrefix, verbatim)
	sources = append(sources, &source{lower: from, upper: to})
	for c := s.takeLowest(sources, revision); c != nil && s.refusal == 0; c = s.takeLowest(sources, revision) {
		if c.entry.ModRevision <= revision {
			visit(*c)
		}
	}
}

// takeLowest removes the lowest key from all sources, and returns its candidate in the first that has it.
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
