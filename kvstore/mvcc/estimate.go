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
