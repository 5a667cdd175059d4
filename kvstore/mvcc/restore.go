package mvcc

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Part is one chunk of a saved key space that is being restored. The target must have no keys or
// leases. Entries keep their revisions and versions, but history is not restored. Between the first
// and the last part, all requests fail with ErrRestoring, so that clients never see a partially
// restored key space.
type Part struct {
	// ID identifies the restore, and Number is the zero-based index of this part. Applying a part
	// again has no effect. Part 0 must be empty, and discards any data left by an unfinished
	// restore.
	ID, Number int64
	// Revision is the minimum revision of the key space after the restore. Earlier revisions are
	// marked as compacted. Revision must be greater than any revision that clients of the saved key
	// space have seen. Otherwise their caches would remain stale and fencing tokens could decrease.
	Revision int64
	// Leases holds the leases to restore. Only ID, TTL and Owner are used, and the owners' shares
	// are not enforced. A lease must be in the same part as its keys or in an earlier part.
	Leases  []Lease
	Entries []Entry
	Last    bool
}

// DiscardRestore returns an encoded Part that deletes the data of an unfinished restore and makes the
// key space available again. It fails with ErrNotEmpty in a key space that is in use. id must differ
// from the ID of the unfinished restore.
func DiscardRestore(id int64) []byte { return EncodePart(Part{ID: id, Revision: 1, Last: true}) }

// MaxRestoredRevision is the highest allowed Part.Revision. It leaves ample headroom before
// revisions, versions and the serial numbers of leases overflow.
const MaxRestoredRevision = 1 << 62

// CheckPart validates an encoded Part without reading any state, so that an invalid part stays out
// of the log. The error wraps an Error.
//
// CheckPart is stricter than Restore, which must accept what release 0.1.0 has logged. It requires
// every version to be lower than the revision. A version then cannot overflow, because it grows by
// at most one in each revision.
func CheckPart(encoded []byte) error {
	p := decodePart(encoded)
	if !p.wellFormed() {
		return ErrMalformed
	}
	for _, l := range p.Leases {
		if refusal := checkRestoredLease(l); refusal != 0 {
			return fmt.Errorf("%w: lease %d has TTL %d, but the ID must not be 0 and the TTL must be at most %d", refusal, l.ID, l.TTL, int64(MaxTTL))
		}
		if strings.ContainsFunc(l.Owner, func(r rune) bool { return r < ' ' || r > '~' }) {
			return fmt.Errorf("%w: the owner %.40q of lease %d is not a valid user name", ErrMalformed, l.Owner, l.ID)
		}
	}
	for _, e := range p.Entries {
		if refusal := checkOperation(Put{Key: e.Key, Value: e.Value}, 0); refusal != 0 {
			return fmt.Errorf("%w: key %.40q", refusal, e.Key)
		}
		if !e.precedes(p.Revision) || e.Version >= p.Revision {
			return fmt.Errorf("%w: key %.40q has create revision %d, mod revision %d and version %d, but each must be from 1 to %d, and the revisions must be in this order",
				ErrMalformed, e.Key, e.CreateRevision, e.ModRevision, e.Version, p.Revision-1)
		}
	}
	return nil
}

func checkRestoredLease(l Lease) Error { return refuseIf(l.ID == 0 || l.TTL > MaxTTL, ErrMalformed) }

// precedes reports whether e can have been written before the given revision.
func (e Entry) precedes(revision int64) bool {
	return e.exists() && e.CreateRevision >= 1 && e.ModRevision >= e.CreateRevision && e.ModRevision < revision
}

// Restore applies an encoded Part. If it fails, nothing is written. Like Execute, it is
// deterministic.
func Restore(space Space, encoded []byte) Result {
	s := openForUpdate(space, 0)
	p := decodePart(encoded)
	s.refuse(refuseIf(!p.wellFormed(), ErrMalformed))
	// A node of release 0.1.0 cannot decode an owner, and refuses such a part.
	s.refuse(refuseIf(s.legacy && slices.ContainsFunc(p.Leases, func(l Lease) bool { return l.Owner != "" }), ErrOwnersUnsupported))
	id, next := s.lastRestore()
	repeated := p.ID == id && p.Number < next
	if !repeated {
		s.applyPart(p, p.ID == id && p.Number == next)
	}
	if s.outcome() == 0 && !repeated {
		s.commitPart(space, p)
	}
	return Result{Refusal: s.outcome(), Revision: s.counters.Revision}
}

func (p Part) wellFormed() bool {
	empty := len(p.Leases)+len(p.Entries) == 0
	return p.Revision > 0 && p.Revision <= MaxRestoredRevision && (p.Number > 0 || p.Number == 0 && empty)
}

// lastRestore returns the ID of the most recent restore and the number of the part that it expects
// next.
func (s *state) lastRestore() (id, next int64) {
	if stored, found := s.get(restoreKey); found {
		c := codec{data: stored, reading: true}
		c.numbers(&id, &next)
		s.expect(c.done())
	}
	return id, next
}

func (s *state) applyPart(p Part, isNext bool) {
	if p.Number == 0 {
		s.beginRestore(p)
	} else {
		s.refuse(refuseIf(!isNext || !s.counters.Restoring, ErrPartOutOfOrder))
	}
	for _, l := range p.Leases {
		s.refuse(checkRestoredLease(l))
		s.grant(Grant{ID: l.ID, TTL: l.TTL}, l.Owner)
	}
	for _, e := range p.Entries {
		s.restoreEntry(e, p.Revision)
	}
}

// beginRestore handles the first part of a restore. It rejects a key space that is in use, because
// a restored key with an old revision could take a lock away from its current holder.
func (s *state) beginRestore(p Part) {
	n := &s.counters
	s.refuse(refuseIf(!n.Restoring && n.Keys+n.Leases > 0, ErrNotEmpty))
	s.eachLease(func(l Lease) bool {
		s.leases.Set(l.ID, nil)
		if l.Owner != "" {
			s.owned.Set(l.Owner, 0)
		}
		return true
	})
	n.Keys = 0
	n.Leases = 0
	// Skip the serial numbers that the saved key space may have used, so that a new lease cannot
	// get an ID that a client still holds.
	n.Grants = max(n.Grants, p.Revision)
}

func (s *state) restoreEntry(e Entry, revision int64) {
	s.refuse(checkOperation(Put{Key: e.Key, Value: e.Value}, 0))
	s.refuse(refuseIf(!e.precedes(revision), ErrMalformed))
	_, twice := s.netChanges().Get(e.Key)
	s.refuse(refuseIf(twice || s.load(e.Key, currentPrefix+e.Key).exists(), ErrDuplicateKey))
	if e.Lease != 0 {
		s.needLease(e.Lease)
	}
	s.record(versionOf(Entry{Key: e.Key}), e)
	s.moveBetweenLeases(&version{}, e)
}

// commitPart writes the contents of p without generating events. It skips at least one revision and
// compacts the key space, which cancels all existing watchers.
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
	n.forgetHistory()
	n.Restoring = !p.Last
	s.writeCounters(space)
	var c codec
	c.numbers(&p.ID, new(p.Number+1))
	space.Set(restoreKey, c.data)
}

// Saver receives the contents of a key space from Save.
type Saver interface {
	Revision(int64) error
	Lease(Lease) error
	Entry(Entry) error // the entry's value is valid only during the call
}

// Walk calls visit for each entry of a map in key order, until visit returns false. It may skip
// unreadable entries.
type Walk func(visit func(key string, value []byte) bool) error

// Save exports a key space by passing its revision, then all leases, and then all keys to a Saver.
// It returns the first error from walk or the Saver, ErrInconsistent if a record is malformed, or
// ErrRestoring if a restore is in progress. If walk skips a lease, Save omits the keys attached to
// it, because they would never expire.
func Save(walk Walk, to Saver) error {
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
	return s.saveUpTo(walk, leasePrefix, func(mapKey string, stored []byte) error {
		if key, isCurrent := strings.CutPrefix(mapKey, currentPrefix); isCurrent {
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
