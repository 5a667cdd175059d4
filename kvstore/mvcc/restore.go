package mvcc

import (
	"cmp"
	"fmt"
	"strings"
)

// Part is one chunk of a saved key space that is being restored into a new store. Entries keep their
// revisions and versions, but history is not restored. Until the last part, all requests fail with
// ErrRestoring, so that a partially restored key space is never served.
type Part struct {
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

// MaxRestoredRevision is the highest allowed Part.Revision. It leaves ample headroom before
// revisions, versions and the serial numbers of leases overflow.
const MaxRestoredRevision = 1 << 62

// check validates p without reading any state. The error wraps an Error.
//
// Every version must be lower than the revision. A version then cannot overflow, because it grows by
// at most one in each revision.
func (p Part) check() error {
	if p.Revision <= 0 || p.Revision > MaxRestoredRevision {
		return ErrMalformed
	}
	for _, l := range p.Leases {
		if l.ID == 0 || l.TTL > MaxTTL {
			return fmt.Errorf("%w: lease %d has TTL %d, but the ID must not be 0 and the TTL must be at most %d",
				ErrMalformed, l.ID, l.TTL, int64(MaxTTL))
		}
		if len(l.Owner) > MaxOwnerBytes || strings.ContainsFunc(l.Owner, func(r rune) bool { return r < ' ' || r > '~' }) {
			return fmt.Errorf("%w: the owner %.40q of lease %d is not a valid user name", ErrMalformed, l.Owner, l.ID)
		}
	}
	for _, e := range p.Entries {
		if refusal := checkOperation(Put{Key: e.Key, Value: e.Value}, 0, 0); refusal != 0 {
			return fmt.Errorf("%w: key %.40q", refusal, e.Key)
		}
		if !e.precedes(p.Revision) || e.Version >= p.Revision {
			return fmt.Errorf("%w: key %.40q has create revision %d, mod revision %d and version %d, but each must be from 1 to %d, and the revisions must be in this order",
				ErrMalformed, e.Key, e.CreateRevision, e.ModRevision, e.Version, p.Revision-1)
		}
	}
	return nil
}

// precedes reports whether e can have been written before the given revision.
func (e Entry) precedes(revision int64) bool {
	return e.exists() && e.CreateRevision >= 1 && e.ModRevision >= e.CreateRevision && e.ModRevision < revision
}

// Restore adds a part to a key space that contains only earlier parts. It validates p, so p need not be
// trusted. The error wraps an Error. If Restore fails, nothing is written.
func Restore(space Space, p Part) error {
	if err := p.check(); err != nil {
		return err
	}
	s := openForUpdate(space, 0)
	s.fastHash = true // a restored cluster begins with the newest protocol version
	// Skip the serial numbers that the saved key space may have used, so that a new lease cannot
	// get an ID that a client still holds.
	s.counters.Grants = max(s.counters.Grants, p.Revision)
	for _, l := range p.Leases {
		s.grant(Grant{ID: l.ID, TTL: l.TTL}, l.Owner)
	}
	for _, e := range p.Entries {
		s.restoreEntry(e)
	}
	if refusal := s.outcome(); refusal != 0 {
		return refusal
	}
	s.commitPart(space, p)
	return nil
}

func (s *state) restoreEntry(e Entry) {
	_, twice := s.netChanges().Get(e.Key)
	s.refuse(refuseIf(twice || s.load(e.Key, currentPrefix+e.Key).exists(), ErrDuplicateKey))
	if e.Lease != 0 {
		s.needLease(e.Lease)
	}
	s.record(versionOf(Entry{Key: e.Key}), e)
	s.moveBetweenLeases(&version{}, e)
}

// commitPart writes the contents of p without generating events. It skips at least one revision and
// compacts the key space.
func (s *state) commitPart(space Space, p Part) {
	s.writeCurrent(space)
	s.writeLeases(space)
	n := &s.counters
	n.Revision = max(p.Revision, n.Revision+2)
	n.forgetHistory()
	n.Restoring = !p.Last
	s.writeCounters(space)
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
// ErrRestoring if the key space is incomplete. If walk skips a lease, Save omits the keys attached to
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
