package mvcc

import "slices"

// ReadOnly reports whether request is a query. A transaction is a query only if none of its
// branches can write.
func ReadOnly(request Request) bool {
	only := true
	walk(request, func(r Request) {
		switch r.(type) {
		case Range, Txn, GetLease, ListLeases:
		default:
			only = false
		}
	})
	return only
}

// Grows reports whether request may add a key, a value or a lease. All other requests must be
// accepted even if the disk is full. Note that a deletion frees no space until its revision is
// compacted.
func Grows(request Request) (grows bool) {
	walk(request, func(r Request) {
		switch r.(type) {
		case Put, Grant:
			grows = true
		default:
		}
	})
	return grows
}

// Footprint lists the permissions that a request requires, across all branches of a transaction.
type Footprint struct {
	Reads, Writes []Span
	Admin         bool // true if the request requires the admin role on all keys (Compact)
	Master        bool // true if only the master may send the request (Renewed, Expire and Tick)
}

// FootprintOf returns the permissions that request requires when it is executed against r. It reads
// r only for Revoke and GetLease, to list the keys attached to the lease. The caller must check
// r.Err afterwards.
func FootprintOf(r Reader, request Request) (f Footprint) {
	walk(request, func(request Request) {
		switch q := request.(type) {
		case Put:
			f.Writes = append(f.Writes, Span{Key: q.Key})
			if q.Previous {
				f.Reads = append(f.Reads, Span{Key: q.Key})
			}
		case DeleteRange:
			f.Writes = append(f.Writes, q.Span)
			if q.Previous {
				f.Reads = append(f.Reads, q.Span)
			}
		case Range:
			f.Reads = append(f.Reads, q.Span)
		case Txn:
			for _, c := range q.If {
				f.Reads = append(f.Reads, c.Span)
			}
		case Revoke:
			f.Writes = spansOfLease(r, q.ID)
		case GetLease:
			if q.Keys {
				f.Reads = spansOfLease(r, q.ID)
			}
		case Compact:
			f.Admin = true
		case Renewed, Expire, Tick:
			f.Master = true
		default: // Grant and ListLeases do not access any keys
		}
	})
	return f
}

// LeasesUsed returns the sorted IDs of the leases that request uses. A request uses a lease if it
// may attach a key to the lease, or if it grants the lease with an explicit ID.
func LeasesUsed(request Request) (ids []int64) {
	walk(request, func(r Request) {
		if p, isPut := r.(Put); isPut && p.Lease != 0 {
			ids = append(ids, p.Lease)
		} else if g, isGrant := r.(Grant); isGrant && g.ID != 0 {
			ids = append(ids, g.ID)
		}
	})
	slices.Sort(ids)
	return slices.Compact(ids)
}

// EachKeyOfLease calls visit for each key attached to a lease, until visit returns false. The
// callback must not use r. The caller must check r.Err afterwards.
func EachKeyOfLease(r Reader, id int64, visit func(key string) bool) {
	prefix := attachedTo(id)
	r.Ascend(prefix, prefixEnd(prefix), func(key string, _ []byte) bool { return visit(key[len(prefix):]) })
}

func spansOfLease(r Reader, id int64) (spans []Span) {
	for _, key := range open(r, unbounded, 0).keysOfLease(id) {
		spans = append(spans, Span{Key: key})
	}
	return spans
}
