package mvcc

// Estimate describes the cost of an update. It covers all branches of a transaction, because other updates
// may change the outcome of its comparisons.
type Estimate struct {
	Steps int // operations and comparisons
	// VariableSteps is the number of steps that can visit any number of keys, plus rewriteSteps for each put
	// of a value that is not in the request.
	VariableSteps int
	// Work is the number of bytes that the update reads, compares and writes beyond those in the request,
	// plus a fixed amount for each key.
	Work int64
	// ResultBytes is the size of the entries that the update returns, as counted for MaxResultBytes.
	ResultBytes int64
}

// rewriteSteps reflects that writing a stored value again takes far longer than reading it.
const rewriteSteps = 16

// These constants describe the records that the deletion of one key writes, apart from the key itself.
const (
	deletedKeyRecords = 4
	deletedKeyWork    = deletedKeyRecords * (entryOverhead + 32)
)

// WorstCase estimates an update without reading the key space. Work is 0 if the request itself bounds the
// work and the result. Otherwise, EstimateIn has a much better estimate.
func WorstCase(request Request) (e Estimate) {
	step := func(variable, loadsValue, returns bool) {
		e.Steps++
		if variable {
			e.VariableSteps++
		}
		if variable || loadsValue || returns {
			e.Work = MaxReadBytes
		}
		if returns {
			e.ResultBytes = MaxResultBytes
		}
	}
	walk(request, func(r Request) {
		switch r := r.(type) {
		case Put:
			step(false, r.IgnoreValue, r.Previous)
			if r.IgnoreValue {
				e.VariableSteps += rewriteSteps
			}
		case Range:
			step(r.Span.End != "" || r.Revision > 0, false, !r.CountOnly) // an old revision is found by a scan
		case DeleteRange:
			step(r.Span.End != "", false, r.Previous)
		case Txn:
			for _, c := range r.If {
				step(c.Span.End != "", c.ordersValues(), false)
			}
		case Revoke:
			step(true, false, false)
		default:
			e.Steps++
		}
	})
	return e
}

// ordersValues reports whether c loads the stored values whatever their length.
func (c Compare) ordersValues() bool {
	return c.Field == FieldValue && (c.Relation == Less || c.Relation == Greater)
}

// EstimateIn estimates an update by visiting the keys that it would visit in r, without loading large
// values. It reports its own work and the entries of the expected result to meter, which may be nil.
//
// It returns the WorstCase as soon as the work exceeds maxWork, and if a read fails or meter stops it.
func EstimateIn(r Reader, request Request, maxWork int64, meter Meter) Estimate {
	e := WorstCase(request)
	s := open(r, maxWork, unbounded)
	s.meter = meter
	s.estimating = true
	var written int // size of the largest value in the request
	walk(request, func(r Request) {
		if p, isPut := r.(Put); isPut {
			written = max(written, len(p.Value))
		}
	})
	walk(request, func(r Request) { s.estimate(r, written) })
	if s.outcome() == 0 {
		e.Work = maxWork - s.readBudget
		e.ResultBytes = min(unbounded-s.resultBudget, MaxResultBytes)
	}
	return e
}

// estimate deducts the work and the result of one step from the budgets. A key whose entry is returned may
// have received a value of the given size by then, from this update or from a similar one.
func (s *state) estimate(step Request, written int) {
	returned := func(v version) {
		s.spend(int64(v.valueLen))
		left := MaxResultBytes - (unbounded - s.resultBudget) // no result can be larger
		v.valueLen = max(v.valueLen, min(written, int(left)))
		s.hold(&v)
	}
	switch r := step.(type) {
	case Put:
		if !r.IgnoreValue && !r.Previous {
			return
		}
		old := s.load(r.Key, currentPrefix+r.Key)
		if r.IgnoreValue {
			s.spend(2 * int64(old.valueLen)) // the value is read and written
		}
		if r.Previous {
			returned(old)
		}
	case DeleteRange:
		s.scanStored(r.Span, func(v version) bool {
			if r.Previous {
				s.spend(int64(v.valueLen))
				s.hold(&v)
			}
			return s.spend(deletedKeyWork + deletedKeyRecords*int64(len(v.Key)))
		})
	case Range:
		if r.Span.End == "" && r.Revision <= 0 && !r.CountOnly {
			returned(s.load(r.Span.Key, currentPrefix+r.Span.Key))
			return
		}
		r.Revision = min(r.Revision, s.counters.Revision)          // the revision may exist by then
		if r.Revision <= 0 || r.Revision >= s.counters.Compacted { // otherwise the step fails without any work
			s.readRange(r)
		}
	case Txn:
		for _, c := range r.If {
			if c.Span.End != "" || c.ordersValues() {
				s.scanStored(c.Span, func(v version) bool {
					s.holdsForVersion(c, v)
					return true
				})
			}
		}
	case Revoke:
		l, _ := s.lease(r.ID)
		s.spend(l.EndWork())
	default:
	}
}

// EndWork estimates the work of revoking or expiring l. See Estimate.Work.
func (l *Lease) EndWork() int64 {
	return l.Keys*(deletedKeyWork+3*entryOverhead) + l.Bytes // each key is also found, loaded and detached
}
