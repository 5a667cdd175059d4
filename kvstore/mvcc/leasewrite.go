package mvcc

import "strings"

// LeaseWritten lets a Space implementation track leases by inspecting its Set and Delete calls. It
// reports whether writing value under key modifies a lease, and if so returns the new state of the
// lease. For a Delete, value must be nil, and only the ID of the returned lease is set.
// DeletePrefix never modifies leases.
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
