package mvcc

import (
	"math"
	"slices"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/kvstore/internal/sorted"
)

const unbounded = math.MaxInt64

// maxVersion is the highest version of a key. Only a key in the old layout can be close to it.
const maxVersion = math.MaxInt64

// state is the view of the key space for a single request. It buffers the request's changes, so
// that nothing is written unless the request succeeds. The first error is sticky and stops all
// further reads.
type state struct {
	reader Reader
	heads  HeadReader // reader, or an adapter for it
	meter  Meter      // nil unless the request is a metered query
	owner  string     // owner of the lease that the request grants, or empty for none
	// estimating is true if large values count against the read budget without being loaded.
	estimating bool

	leaseSeed func() uint32 // see Executor.LeaseSeed
	fastHash  bool          // see Executor.FastHash
	// counters is the request's working copy of the counters. The revision is not incremented until
	// commit.
	counters     Counters
	refusal      Error
	readBudget   int64 // remaining bytes that the request may read
	resultBudget int64 // remaining bytes that the request may return

	changes        []*change                   // buffered changes in execution order
	spareChange    *change                     // unused memory for the next change, or nil
	changed        sorted.Map[string, *change] // nil until netChanges is called
	indexed        int                         // number of changes that changed includes
	deletes        bool                        // whether changes contains a deletion
	changeBytes    int64                       // size of the changed keys and their old and new values
	oldBytes       int64                       // part of changeBytes that the old values account for
	rewrittenBytes int                         // see maxRewrittenBytes
	leases         map[int64]*Lease            // modified leases, with nil for a deleted lease
	owned          map[string]int64            // modified numbers of leases, by owner
	dropped        []run                       // history segments to delete because of a compaction
	trimmed        *run                        // history segment whose old versions are to be deleted, or nil

	staleAttachments []string // map keys to delete from the index of keys by lease

	scratch    []byte // buffer for the record that is being written
	keyScratch []byte // buffer for its key
}

// buffer returns an empty buffer with at least the given capacity. It is valid until the next call.
func (s *state) buffer(capacity int) []byte {
	s.scratch = slices.Grow(s.scratch[:0], capacity)
	return s.scratch
}

// change records the old and new version of a modified key. An Entry with Version 0 means that the
// key does not exist.
type change struct {
	old version
	new Entry
	// rewrite is true if the value of old is loaded and written into the history. Otherwise the history
	// gets it from Space.Copy.
	rewrite bool
}

func open(r Reader, readBudget, resultBudget int64) *state {
	return new(state).open(r, readBudget, resultBudget)
}

// open initializes an unused state and returns it.
func (s *state) open(r Reader, readBudget, resultBudget int64) *state {
	s.reader = r
	s.readBudget = readBudget
	s.resultBudget = resultBudget
	s.counters = Counters{Revision: 1, oldest: 1, runFirst: 1}
	if heads, ok := r.(HeadReader); ok {
		s.heads = heads
	} else {
		s.heads = wholeRecords{r}
	}
	if stored, found := s.get(countersKey); found {
		s.parseCounters(stored)
	}
	return s
}

// openForUpdate is like open, for a request that may write to space.
func openForUpdate(space Space, resultBudget int64) *state {
	return new(state).openForUpdate(space, resultBudget)
}

func (s *state) openForUpdate(space Space, resultBudget int64) *state {
	s.open(space, MaxReadBytes, resultBudget)
	s.counters.Keys &= math.MaxInt64 // in the old layout, an overflowed version has flipped the sign bit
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

// expect fails the request with ErrInconsistent if a consistency check on the stored data did not
// pass.
func (s *state) expect(sound bool) { s.refuse(refuseIf(!sound, ErrInconsistent)) }

// outcome returns the error of the request, or 0 on success. A read error takes precedence, because
// it may have caused any other error.
func (s *state) outcome() Error {
	if s.reader.Err() != nil {
		return ErrUnreadable
	}
	return s.refusal
}

func (s *state) err() error { return Result{Refusal: s.outcome()}.Err() }

// charge deducts bytes, plus a fixed overhead, from the read budget and reports whether the request
// may continue.
func (s *state) charge(bytes int) bool {
	if s.spend(int64(bytes)+entryOverhead) && s.meter != nil && !s.meter.Work(int64(bytes)+entryOverhead) {
		s.refuse(ErrTooMuchWork)
	}
	return s.refusal == 0
}

// spend is like charge, but adds no overhead and does not inform the meter.
func (s *state) spend(work int64) bool {
	s.readBudget -= work
	s.refuse(refuseIf(s.readBudget < 0, ErrTooMuchWork))
	return s.refusal == 0
}

// hold accounts for an entry that is about to be added to the result of a query, and reports whether
// the request may continue.
func (s *state) hold(v *version) bool {
	if s.reserve(v.size()) && s.meter != nil && !s.meter.Hold(len(v.Key), v.valueLen) {
		s.refuse(ErrTooMuchWork)
	}
	return s.refusal == 0
}

// drop reverses hold.
func (s *state) drop(v *version) {
	s.reserve(-v.size())
	if s.meter != nil {
		s.meter.Drop(len(v.Key), v.valueLen)
	}
}

// reserve deducts bytes from the result size budget and reports whether the request may continue.
func (s *state) reserve(bytes int64) bool {
	s.resultBudget -= bytes
	s.refuse(refuseIf(s.resultBudget < 0, ErrResultTooLarge))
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

// revision returns the current revision, plus one if the request has modified any keys.
func (s *state) revision() int64 { return s.counters.Revision + int64(min(len(s.changes), 1)) }

func (e Entry) exists() bool { return e.Version > 0 }

// scanStored calls visit for each entry in span, ignoring the request's uncommitted changes.
func (s *state) scanStored(span Span, visit func(version) bool) {
	if span.End == "" {
		if e := s.load(span.Key, currentPrefix+span.Key); e.exists() {
			visit(e)
		}
		return
	}
	from, to := span.bounds(currentPrefix, verbatim)
	s.ascendHeads(from, to, func(key string, r Record) bool { return visit(s.parseRecord(key[len(currentPrefix):], r)) })
}

// scan calls visit for each entry in span, including the request's uncommitted changes.
func (s *state) scan(span Span, visit func(version) bool) {
	own := s.changesIn(span)
	going := true
	offer := func(v version) { going = going && (!v.exists() || visit(v)) }
	s.scanStored(span, func(stored version) bool {
		for ; len(own) > 0 && own[0].new.Key < stored.Key; own = own[1:] {
			offer(versionOf(own[0].new))
		}
		if len(own) == 0 || own[0].new.Key != stored.Key {
			offer(stored)
		}
		return going
	})
	for _, c := range own {
		offer(versionOf(c.new))
	}
}

// setIn sets a key in a map that may still be nil. Most requests change no lease, and need no map.
func setIn[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// netChanges returns the net change of each modified key. The map is built on demand, because most
// requests never read their own changes.
func (s *state) netChanges() sorted.Map[string, *change] {
	if s.changed == nil {
		s.changed = new(btree.Map[string, *change])
	}
	for _, c := range s.changes[s.indexed:] {
		if deletion, again := s.changed.Set(c.new.Key, c); again {
			s.changed.Set(c.new.Key, &change{old: deletion.old, new: c.new})
		}
	}
	s.indexed = len(s.changes)
	return s.changed
}

func (s *state) changesIn(span Span) (own []*change) {
	s.netChanges().Ascend(span.Key, func(key string, c *change) bool {
		if !span.Covers(key) {
			return false
		}
		own = append(own, c)
		return s.charge(len(key))
	})
	return own
}

func (c *change) addedKeys() int64 { return min(c.new.Version, 1) - min(c.old.Version, 1) }
