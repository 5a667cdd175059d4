package mvcc

// Estimate describes the cost of an update without reading the key space. steps is the number of
// its operations and comparisons, in all branches. maxWork is the most work, in bytes, that the
// update can do if it accesses more keys than it names, and 0 otherwise.
func Estimate(request Request) (steps int, maxWork int64) {
	access := func(span Span) {
		steps++
		if span.End != "" {
			maxWork = MaxReadBytes
		}
	}
	walk(request, func(r Request) {
		switch r := r.(type) {
		case Range:
			access(r.Span)
			if r.Revision > 0 { // an old revision is found by scanning the history
				maxWork = MaxReadBytes
			}
		case DeleteRange:
			access(r.Span)
		case Txn:
			for _, c := range r.If {
				access(c.Span)
			}
		case Revoke:
			steps++
			maxWork = max(maxWork, MaxLeaseBytes)
		default:
			steps++
		}
	})
	return steps, maxWork
}

// assumedEntryBytes is the size that ExpectedResultBytes assumes for an entry of a range with a limit.
const assumedEntryBytes = 32 << 10

// eachReturnedSpan calls visit for each operation of an update that may return entries, with the
// limit on their number, or 0 if there is none.
func eachReturnedSpan(request Request, visit func(span Span, limit int64)) {
	walk(request, func(r Request) {
		switch r := r.(type) {
		case Put:
			if r.Previous {
				visit(Span{Key: r.Key}, 0)
			}
		case DeleteRange:
			if r.Previous {
				visit(r.Span, 0)
			}
		case Range:
			if !r.CountOnly {
				visit(r.Span, max(r.Limit, 0))
			}
		default:
		}
	})
}

// ReturnsEntries reports whether the result of an update may contain entries.
func ReturnsEntries(request Request) (returns bool) {
	eachReturnedSpan(request, func(Span, int64) { returns = true })
	return returns
}

// ExpectedResultBytes estimates the size of the entries that an update will return, up to
// MaxResultBytes. A single key is expected to be as large as it is in r, or as the largest value that
// the update writes. A range without a limit is expected to reach the maximum. The estimate is
// undefined if meter stops the reads.
func ExpectedResultBytes(r Reader, request Request, meter Meter) (total int64) {
	s := open(r, unbounded, 0)
	s.meter = meter
	var written int64
	walk(request, func(r Request) {
		if p, isPut := r.(Put); isPut {
			written = max(written, int64(len(p.Value)))
		}
	})
	eachReturnedSpan(request, func(span Span, limit int64) {
		switch {
		case total >= MaxResultBytes:
		case span.End == "":
			stored := s.load(span.Key, currentPrefix+span.Key)
			// The margin covers the copies that a port makes of the key and the metadata.
			total += max(int64(stored.recordLen), written) + 2*(int64(len(span.Key))+2*entryOverhead)
		case limit > 0:
			total += min(limit, MaxResultBytes) * assumedEntryBytes
		default:
			total = MaxResultBytes
		}
	})
	return min(total, MaxResultBytes)
}
