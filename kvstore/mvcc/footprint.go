package mvcc

import "slices"

// ReadOnly reports whether a request is a query: it changes nothing, whichever branches are taken.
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

// Grows reports whether a request may add a key, a value or a lease. The others must pass on a
// full disk, though a delete frees nothing before its revision is compacted.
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

// Footprint is what the sender of a request must be allowed, whichever branches are taken.
type Footprint struct {
	Reads, Writes []Span
	Admin         bool // it concerns all keys: Compact
	Master        bool // no client may send it: Renewed, Expire, Tick
}

// FootprintOf returns the footprint of a request in the state that it will meet. Only Revoke and
// GetLease read that, for the keys of their lease; the caller looks at r.Err afterwards.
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
		default: // Grant and ListLeases name no key
		}
	})
	return f
}

// LeasesUsed returns the leases to which a request may attach a key, or whose ID it asks for.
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

// EachKeyOfLease visits keys until visit returns false, which must not use r. The caller looks at r.Err afterwards.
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
