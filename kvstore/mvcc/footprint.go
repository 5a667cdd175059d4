package mvcc

import "slices"

// ReadOnly reports whether request is a query. A transaction is a query only if none of its
// branches can write.
func ReadOnly(request Request) bool {
	only := true
	walk(request, func(r Request) {
		switch r.(type) {
		case Range, Txn, GetLease, ListLeases, Events:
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

// Lengthens reports whether request has a put, in any branch, that would create a key in r or make its value longer. A
// key that cannot be read counts as missing. r is nil for a store that is not enabled yet, which has no keys.
func Lengthens(r Reader, request Request) (lengthens bool) {
	walk(request, func(step Request) {
		if put, isPut := step.(Put); isPut && !lengthens {
			lengthens = r == nil || open(r, unbounded, 0).lengthens(put)
		}
	})
	return lengthens
}

func (s *state) lengthens(put Put) bool {
	old := s.load(put.Key, currentPrefix+put.Key)
	return old.Version == 0 || len(put.Value) > old.valueLen
}

// Footprint lists the permissions that a request requires, across all branches of a transaction.
type Footprint struct {
	Reads, Writes []Span
	Admin         bool // true if the request requires the admin role on all keys (Compact)
	Master        bool // true if only the master may send the request (Renewed, Expire, Tick, Purge and Trim)
}

// FootprintOf returns the permissions that request requires. They do not include the keys of the
// leases that it refers to, which depend on the state (see KeysOfLease).
func FootprintOf(request Request) (f Footprint) {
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
		case Events:
			f.Reads = append(f.Reads, q.Span)
		case Txn:
			for _, c := range q.If {
				f.Reads = append(f.Reads, c.Span)
			}
		case Compact:
			f.Admin = true
		case Renewed, Expire, Tick, Purge, Trim:
			f.Master = true
		default: // the other requests do not name any keys
		}
	})
	return f
}

// LeasesUsed returns the sorted IDs of the leases to which request may attach a key.
func LeasesUsed(request Request) (ids []int64) {
	walk(request, func(r Request) {
		if p, isPut := r.(Put); isPut && p.Lease != 0 {
			ids = append(ids, p.Lease)
		}
	})
	slices.Sort(ids)
	return slices.Compact(ids)
}

// KeysOfLease returns a function that seeks in the keys attached to a lease. The function returns
// the smallest such key that is not less than from. The caller must check r.Err afterwards.
func KeysOfLease(r Reader, id int64) func(from string) (key string, found bool) {
	prefix := attachedTo(id)
	return func(from string) (key string, found bool) {
		r.Ascend(prefix+from, prefixEnd(prefix), func(stored string, _ []byte) bool {
			key = stored[len(prefix):]
			found = true
			return false
		})
		return key, found
	}
}

// EachLookup calls visit for the map keys at which an update is likely to start reading, so that the
// caller can load them in advance. needsValue is true if the update reads the whole value, provided
// that its comparisons succeed.
func EachLookup(request Request, visit func(mapKey string, needsValue bool)) {
	eachLookup(request, true, visit)
}

func eachLookup(request Request, likely bool, visit func(string, bool)) {
	switch r := request.(type) {
	case Put:
		visit(currentPrefix+r.Key, likely && (r.Previous || r.IgnoreValue))
		if r.Lease != 0 {
			visit(leaseKey(r.Lease), false)
			visit(attachedTo(r.Lease)+r.Key, false)
		}
	case DeleteRange:
		visit(currentPrefix+r.Span.Key, likely && r.Previous)
	case Range:
		visit(currentPrefix+r.Span.Key, likely && !r.KeysOnly && !r.CountOnly && r.Revision <= 0)
	case Txn:
		for _, c := range r.If {
			visit(currentPrefix+c.Span.Key, likely && c.Field == FieldValue)
		}
		for _, operation := range r.Then {
			eachLookup(operation, likely, visit)
		}
		for _, operation := range r.Else {
			eachLookup(operation, false, visit)
		}
	case Revoke:
		visit(leaseKey(r.ID), false)
		visit(attachedTo(r.ID), false)
	case Expire:
		for _, l := range r.Leases {
			visit(leaseKey(l.ID), false)
			visit(attachedTo(l.ID), false)
		}
	default:
	}
}
