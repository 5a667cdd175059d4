package mvcc

import "strings"

// LeaseWritten decodes a write to the underlying map, so that a Space implementation can track
// leases. The value is nil for a Delete. It reports whether the write modifies a lease, and if so
// returns the new state of the lease. For a deleted lease, only the ID is set. Leases are never
// modified by DeletePrefix.
func LeaseWritten(key string, value []byte) (l Lease, isLease bool) {
	if !strings.HasPrefix(key, leasePrefix) {
		return l, false
	}
	if value == nil {
		return Lease{ID: numberAt(key, 1)}, true
	}
	c := codec{data: value, reading: true}
	c.lease(&l)
	return l, true
}
