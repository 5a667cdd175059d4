package mvcc

import (
	"maps"
	"slices"
)

// ownedBy returns the number of leases that a user owns, taking the request's uncommitted changes
// into account.
func (s *state) ownedBy(owner string) int64 {
	if n, changed := s.owned[owner]; changed {
		return n
	}
	if stored, found := s.get(ownerPrefix + owner); found {
		return s.parseOwned(stored)
	}
	return 0
}

func (s *state) parseOwned(stored []byte) (n int64) {
	c := codec{data: stored, reading: true}
	c.numbers(&n)
	s.expect(c.done())
	return n
}

func (s *state) addToOwner(owner string, leases int64) {
	if owner != "" {
		setIn(&s.owned, owner, s.ownedBy(owner)+leases)
	}
}

// hasShareLeft reports whether a user may be granted another lease. See GuaranteedLeases.
func (s *state) hasShareLeft(owner string) bool {
	if owner == "" {
		return true
	}
	free := MaxLeases - ReservedLeases - s.counters.Leases
	return s.ownedBy(owner) < max(GuaranteedLeases, free)
}

func (s *state) writeOwners(space Space) {
	for _, owner := range slices.Sorted(maps.Keys(s.owned)) {
		n := s.owned[owner]
		if n == 0 {
			space.Delete(ownerPrefix + owner)
			continue
		}
		var c codec
		c.numbers(&n)
		space.Set(ownerPrefix+owner, c.data)
	}
}

// EachOwner calls visit for each user that owns leases, in the order of their names, until visit
// returns false. The callback must not use r. EachOwner returns ErrUnreadable if a read fails.
func EachOwner(r Reader, visit func(owner string, leases int64) bool) error {
	s := open(r, unbounded, 0)
	s.ascend(ownerPrefix, prefixEnd(ownerPrefix), func(key string, stored []byte) bool {
		return visit(key[len(ownerPrefix):], s.parseOwned(stored))
	})
	return s.err()
}
