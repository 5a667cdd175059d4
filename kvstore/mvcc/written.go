package mvcc

import "strings"

// LeaseWritten tells a Space that follows the leases what a Set or a Delete (value nil) does to them. Of a
// lease that ends only the ID is set. No other write changes a lease.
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
