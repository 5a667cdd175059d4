package mvcc

import "cmp"

// Query answers a request that is ReadOnly; any other is ErrMalformed. An answer of more than
// maxBytes (keys, values and 128 per entry or lease) is ErrResultTooLarge.
func Query(r Reader, request Request, maxBytes int) Result {
	s := open(r, MaxQueryReadBytes, int64(maxBytes))
	s.refuse(cmp.Or(check(request), refuseIf(!ReadOnly(request), ErrMalformed)))
	return s.answer(request)
}

// ReadCounters returns the counters, or ErrUnreadable.
func ReadCounters(r Reader) (Counters, error) {
	s := open(r, unbounded, 0)
	return s.counters, s.err()
}

// ReadLease returns one lease, or ErrLeaseNotFound or ErrUnreadable.
func ReadLease(r Reader, id int64) (Lease, error) {
	s := open(r, unbounded, 0)
	l := s.needLease(id)
	return l, s.err()
}

// EachLease visits all leases until visit returns false, which must not use r. It may fail with ErrUnreadable.
func EachLease(r Reader, visit func(Lease) bool) error {
	s := open(r, unbounded, 0)
	s.eachLease(visit)
	return s.err()
}
