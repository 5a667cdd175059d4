package mvcc

import "cmp"

// Query executes a read-only request. It fails with ErrMalformed if the request is not read-only,
// and with ErrResultTooLarge if the result would exceed maxBytes. The size of a result is the total
// length of its keys and values, plus 128 bytes per entry or lease.
func Query(r Reader, request Request, maxBytes int) Result {
	return QueryMetered(r, request, maxBytes, nil)
}

// Meter observes the cost of a query while it runs. If a method returns false, the query stops and
// fails with ErrTooMuchWork.
type Meter interface {
	// Work records n units of work: the bytes that are read, plus a fixed amount for each entry that
	// is visited, counted or compared. It may block.
	Work(n int64) bool
	// Hold is called with the sizes of an entry before it is loaded into the result. A lease counts as
	// an entry whose key is its owner.
	Hold(keyBytes, valueBytes int) bool
	// Drop reverses Hold for an entry that a limit removes from the result.
	Drop(keyBytes, valueBytes int)
}

// QueryMetered is like Query, and reports its cost to meter.
func QueryMetered(r Reader, request Request, maxBytes int, meter Meter) Result {
	s := open(r, MaxQueryReadBytes, int64(maxBytes))
	s.meter = meter
	s.refuse(cmp.Or(check(request, MaxOperations), refuseIf(!ReadOnly(request), ErrMalformed)))
	return s.evaluate(request)
}

// ReadCounters returns the counters of the key space. It returns ErrUnreadable if they cannot be
// read.
func ReadCounters(r Reader) (Counters, error) {
	s := open(r, unbounded, 0)
	return s.counters, s.err()
}

// ReadLease returns the lease with the given ID. It returns ErrLeaseNotFound if the lease does not
// exist, and ErrUnreadable if the read fails.
func ReadLease(r Reader, id int64) (Lease, error) {
	s := open(r, unbounded, 0)
	l := s.needLease(id)
	return l, s.err()
}

// EachLease calls visit for each lease until visit returns false. The callback must not use r.
// EachLease returns ErrUnreadable if a read fails.
func EachLease(r Reader, visit func(Lease) bool) error {
	s := open(r, unbounded, 0)
	s.eachLease(visit)
	return s.err()
}
