package mvcc

import (
	"bytes"
	"math"

	"github.com/tidwall/btree"
)

const unbounded = math.MaxInt64

// state is the key space as one request sees it. Its first refusal sticks, and ends all reading.
// Nothing is written to the map before the request is known to succeed.
type state struct {
	reader    Reader
	counters  Counters // as before the request, until it commits
	refusal   Error
	mayRead   int64 // bytes
	mayReturn int64 // bytes

	changes     []*change                  // in the order in which they were made
	changed     btree.Map[string, *change] // the same, by key
	changeBytes int64
	leases      btree.Map[int64, *Lease] // that the request has changed; nil: ended
	dropped     []run                    // by a compaction
}

// change is what a request does to one key. An Entry of Version 0 means that the key is absent.
type change struct{ old, new Entry }

func open(r Reader, mayRead, mayReturn int64) *state {
	s := &state{reader: r, mayRead: mayRead, mayReturn: mayReturn, counters: Counters{Revision: 1, oldest: 1, runFirst: 1}}
	if stored, found := s.get(countersKey); found {
		s.parseCounters(stored)
	}
	return s
}

func (s *state) parseCounters(stored []byte) {
	c := codec{data: stored, reading: true}
	c.counters(&s.counters)
	s.expect(c.done())
}

func (s *state) refuse(refusal Error) {
	if s.refusal == 0 {
		s.refusal = refusal
	}
}

// expect refuses unless the map is as this package leaves it.
func (s *state) expect(sound bool) { s.refuse(refuseIf(!sound, ErrUnreadable)) }

// outcome returns the refusal. A failed disk comes first, since it may have caused any other.
func (s *state) outcome() Error {
	if s.reader.Err() != nil {
		return ErrUnreadable
	}
	return s.refusal
}

func (s *state) err() error { return Result{Refusal: s.outcome()}.Err() }

// charge counts bytes that were read, and reports whether the request may go on.
func (s *state) charge(bytes int) bool {
	s.mayRead -= int64(bytes) + entryOverhead
	s.refuse(refuseIf(s.mayRead < 0, ErrTooMuchWork))
	return s.refusal == 0
}

// reserve counts bytes that will be returned, and reports whether the request may go on.
func (s *state) reserve(bytes int64) bool {
	s.mayReturn -= bytes
	s.refuse(refuseIf(s.mayReturn < 0, ErrResultTooLarge))
	return s.refusal == 0
}

func (s *state) get(key string) ([]byte, bool) {
	if s.refusal != 0 {
		return nil, false
	}
	value, found := s.reader.Get(key)
	return value, s.charge(len(key)+len(value)) && found
}

func (s *state) ascend(from, to string, visit func(key string, value []byte) bool) {
	if from < to && s.charge(len(from)) {
		s.reader.Ascend(from, to, func(key string, value []byte) bool {
			return s.charge(len(key)+len(value)) && visit(key, value)
		})
	}
}

// revision counts the request's own changes.
func (s *state) revision() int64 { return s.counters.Revision + int64(min(len(s.changes), 1)) }

// parse reads a stored version. Like all entries that a state gives, its value is valid until the next read.
func (s *state) parse(key string, stored []byte) Entry {
	e := Entry{Key: key}
	c := codec{data: stored, reading: true}
	c.version(&e)
	s.expect(c.done() && e.Version > 0)
	return e
}

// load returns the version of a key that lies at a place of the map.
func (s *state) load(key, place string) Entry {
	if stored, found := s.get(place); found {
		return s.parse(key, stored)
	}
	return Entry{Key: key}
}

func (e Entry) exists() bool { return e.Version > 0 }

func (e Entry) clone() Entry {
	e.Value = bytes.Clone(e.Value)
	return e
}

// scanStored visits the entries of a span as they were before the request.
func (s *state) scanStored(span Span, visit func(Entry) bool) {
	if span.End == "" {
		if e := s.load(span.Key, currentPrefix+span.Key); e.exists() {
			visit(e)
		}
		return
	}
	from, to := span.bounds(currentPrefix, verbatim)
	s.ascend(from, to, func(key string, stored []byte) bool { return visit(s.parse(key[len(currentPrefix):], stored)) })
}

// scan visits the entries of a span with the request's own changes.
func (s *state) scan(span Span, visit func(Entry) bool) {
	own := s.changesIn(span)
	going := true
	offer := func(e Entry) { going = going && (!e.exists() || visit(e)) }
	s.scanStored(span, func(stored Entry) bool {
		for ; len(own) > 0 && own[0].new.Key < stored.Key; own = own[1:] {
			offer(own[0].new)
		}
		if len(own) == 0 || own[0].new.Key != stored.Key {
			offer(stored)
		}
		return going
	})
	for _, c := range own {
		offer(c.new)
	}
}

func (s *state) changesIn(span Span) (own []*change) {
	s.changed.Ascend(span.Key, func(key string, c *change) bool {
		if !span.Covers(key) {
			return false
		}
		own = append(own, c)
		return s.charge(len(key))
	})
	return own
}

// count returns how many entries scan would visit.
func (s *state) count(span Span) (n int64) {
	if from, to := span.bounds(currentPrefix, verbatim); from < to && s.refusal == 0 {
		n = int64(s.reader.Count(from, to))
		s.charge(int(n) * countedKeyBytes)
	}
	for _, c := range s.changesIn(span) {
		n += c.addedKeys()
	}
	return n
}

func (c *change) addedKeys() int64 { return min(c.new.Version, 1) - min(c.old.Version, 1) }
