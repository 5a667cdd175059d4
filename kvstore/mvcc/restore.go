package mvcc

import (
	"cmp"
	"strings"
)

// Part is a piece of a saved key space on its way into one without keys and leases. Entries keep their
// revisions and versions; history is not restored. From the first part to the last all requests are
// refused with ErrRestoring, so nobody acts on half of the keys.
type Part struct {
	// ID is the same in all parts of a restore, and Number counts them from 0. A part that comes again
	// does nothing. The first one is empty, and discards what an unfinished restore has left.
	ID, Number int64
	// Revision is the least at which the key space goes on, compacted there. It must be above all that
	// clients of the saved one may have seen, or their caches would stay stale and tokens would fall.
	Revision int64
	Leases   []Lease // only ID and TTL count; each comes no later than its keys
	Entries  []Entry
	Last     bool
}

// maxRestoredRevision leaves room to count on.
const maxRestoredRevision = 1 << 62

// Restore applies an encoded Part, or refuses it and writes nothing. It is deterministic, as Execute is.
func Restore(space Space, encoded []byte) Result {
	s := open(space, MaxReadBytes, 0)
	p := decodePart(encoded)
	s.refuse(refuseIf(!p.wellFormed(), ErrMalformed))
	id, next := s.lastRestore()
	repeated := p.ID == id && p.Number < next
	if !repeated {
		s.takePart(p, p.ID == id && p.Number == next)
	}
	if s.outcome() == 0 && !repeated {
		s.commitPart(space, p)
	}
	return Result{Refusal: s.outcome(), Revision: s.counters.Revision}
}

func (p Part) wellFormed() bool {
	empty := len(p.Leases)+len(p.Entries) == 0
	return p.Revision > 0 && p.Revision <= maxRestoredRevision && (p.Number > 0 || p.Number == 0 && empty)
}

// lastRestore returns the ID of the newest restore, and the number of its next part.
func (s *state) lastRestore() (id, next int64) {
	if stored, found := s.get(restoreKey); found {
		c := codec{data: stored, reading: true}
		c.numbers(&id, &next)
		s.expect(c.done())
	}
	return id, next
}

func (s *state) takePart(p Part, isNext bool) {
	if p.Number == 0 {
		s.beginRestore(p)
	} else {
		s.refuse(refuseIf(!isNext || !s.counters.Restoring, ErrPartOutOfTurn))
	}
	for _, l := range p.Leases {
		s.refuse(refuseIf(l.ID == 0 || l.TTL > MaxTTL, ErrMalformed))
		s.grant(Grant{ID: l.ID, TTL: l.TTL})
	}
	for _, e := range p.Entries {
		s.restoreEntry(e, p.Revision)
	}
}

// beginRestore refuses a key space that is in use: an old key among newer ones could take a lock from its holder.
func (s *state) beginRestore(p Part) {
	n := &s.counters
	s.refuse(refuseIf(!n.Restoring && n.Keys+n.Leases > 0, ErrNotEmpty))
	s.eachLease(func(l Lease) bool {
		s.leases.Set(l.ID, nil)
		return true
	})
	n.Keys = 0
	n.Leases = 0
	n.Grants = max(n.Grants, p.Revision) // so no new lease gets an ID that a client of the saved key space still has
}

func (s *state) restoreEntry(e Entry, revision int64) {
	s.refuse(checkOperation(Put{Key: e.Key, Value: e.Value}, 0))
	s.refuse(refuseIf(!e.exists() || e.CreateRevision < 1 || e.ModRevision < e.CreateRevision || e.ModRevision >= revision, ErrMalformed))
	_, twice := s.changed.Get(e.Key)
	s.refuse(refuseIf(twice || s.load(e.Key, currentPrefix+e.Key).exists(), ErrDuplicateKey))
	if e.Lease != 0 {
		s.needLease(e.Lease)
	}
	s.record(Entry{Key: e.Key}, e)
	s.moveBetweenLeases(Entry{}, e)
}

// commitPart writes keys without events. So it leaves a revision out, which ends every watcher as compacted.
func (s *state) commitPart(space Space, p Part) {
	if p.Number == 0 {
		for _, prefix := range []string{currentPrefix, attachedPrefix, closedPrefix, runsPrefix} {
			space.DeletePrefix(prefix)
		}
	}
	for _, c := range s.changes {
		s.writeCurrent(space, c)
	}
	s.writeLeases(space)
	n := &s.counters
	revision := max(p.Revision, s.counters.Revision+2)
	n.Revision = revision
	n.Compacted = revision
	n.oldest = revision
	n.runFirst = revision
	n.HistoryBytes = 0
	n.runBytes = 0
	n.Restoring = !p.Last
	s.writeCounters(space)
	var c codec
	c.numbers(&p.ID, new(p.Number+1))
	space.Set(restoreKey, c.data)
}

// Saved is told what a restore needs of a key space.
type Saved interface {
	Revision(int64) error
	Lease(Lease) error
	Entry(Entry) error // its value is valid during the call
}

// Walk visits the entries of a map in order, until visit returns false. It may leave out those that it can't read.
type Walk func(visit func(key string, value []byte) bool) error

// Save tells of the revision, then of all leases, then of all keys. It fails with the first error of walk or to,
// with ErrUnreadable, or with ErrRestoring. A key whose lease the walk has left out is left out too: it would never end.
func Save(walk Walk, to Saved) error {
	s := &state{}
	leases := map[int64]bool{}
	err := s.saveUpTo(walk, attachedPrefix, func(key string, stored []byte) error {
		if l, isLease := LeaseWritten(key, stored); isLease {
			leases[l.ID] = true
			return to.Lease(l)
		} else if key != countersKey {
			return nil
		}
		s.parseCounters(stored)
		if s.counters.Restoring {
			return ErrRestoring
		}
		return to.Revision(s.counters.Revision)
	})
	if err != nil {
		return err
	}
	return s.saveUpTo(walk, leasePrefix, func(place string, stored []byte) error {
		if key, isCurrent := strings.CutPrefix(place, currentPrefix); isCurrent {
			if e := s.parse(key, stored); e.Lease == 0 || leases[e.Lease] {
				return to.Entry(e)
			}
		}
		return nil
	})
}

func (s *state) saveUpTo(walk Walk, end string, visit func(key string, stored []byte) error) (failed error) {
	err := walk(func(key string, stored []byte) bool {
		if key < end {
			failed = cmp.Or(visit(key, stored), Result{Refusal: s.refusal}.Err())
		}
		return key < end && failed == nil
	})
	return cmp.Or(failed, err)
}
