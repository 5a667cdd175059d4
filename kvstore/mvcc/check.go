package mvcc

import (
	"cmp"
	"slices"
)

// Check validates a request without reading any state. It returns an Error if the request is
// invalid. Execute and Query repeat the validation, but calling Check first keeps invalid requests
// out of the log. Only requests that pass Check may be passed to Encode.
func Check(request Request) error { return Result{Refusal: check(request)}.Err() }

func check(request Request) Error {
	switch r := request.(type) {
	case Put, DeleteRange, Range:
		return checkOperation(request, 0)
	case Txn:
		return checkWholeTxn(r)
	case Grant:
		return refuseIf(r.TTL > MaxTTL, ErrTTLTooLarge)
	case Expire:
		return refuseIf(len(r.Leases) > MaxSteps, ErrTooManyOperations)
	case Events:
		return cmp.Or(refuseIf(r.After < 0, ErrMalformed), checkSpan(r.Span))
	case Compact, Purge, Trim, Revoke, Renewed, Tick, GetLease, ListLeases:
		return 0
	default:
		return ErrMalformed
	}
}

func refuseIf(bad bool, refusal Error) Error {
	if bad {
		return refusal
	}
	return 0
}

// checkOperation validates one operation of a Txn. The remaining argument limits the length of the
// If, Then and Else lists if the operation is itself a Txn.
func checkOperation(operation Request, remaining int) Error {
	switch o := operation.(type) {
	case Put:
		return cmp.Or(
			refuseIf(o.Key == "", ErrEmptyKey),
			refuseIf(o.IgnoreValue && len(o.Value) > 0, ErrValueProvided),
			refuseIf(o.IgnoreLease && o.Lease != 0, ErrLeaseProvided),
			refuseIf(len(o.Key) > MaxKeyBytes || len(o.Value) > MaxValueBytes, ErrRequestTooLarge))
	case DeleteRange:
		return checkSpan(o.Span)
	case Range:
		return cmp.Or(checkSpan(o.Span), refuseIf(o.SortBy > FieldValue, ErrInvalidSort))
	case Txn:
		return checkTxn(o, remaining)
	default:
		return ErrMalformed
	}
}

func checkSpan(s Span) Error { return refuseIf(s.Key == "", ErrEmptyKey) }

func checkTxn(t Txn, remaining int) (refusal Error) {
	remaining -= max(len(t.If), len(t.Then), len(t.Else))
	if remaining < 0 {
		return ErrTooManyOperations
	}
	for _, c := range t.If {
		unknown := c.Field == FieldKey || c.Field > FieldLease || c.Relation > NotEqual
		refusal = cmp.Or(refusal, checkSpan(c.Span), refuseIf(unknown, ErrMalformed))
	}
	for _, branch := range t.branches() {
		for _, operation := range branch {
			refusal = cmp.Or(refusal, checkOperation(operation, remaining))
		}
	}
	return refusal
}

func (t Txn) branches() [2][]Request { return [2][]Request{t.Then, t.Else} }

func checkWholeTxn(t Txn) Error {
	if refusal := checkTxn(t, MaxOperations); refusal != 0 {
		return refusal
	}
	steps := -1 // do not count the outermost Txn
	walk(t, func(r Request) {
		nested, _ := r.(Txn)
		steps += 1 + len(nested.If)
	})
	if steps > MaxSteps {
		return ErrTooManyOperations
	}
	return refuseIf(writesTwice(t), ErrDuplicateKey)
}

// walk calls visit for request and, recursively, for the operations in both branches of a Txn.
func walk(request Request, visit func(Request)) {
	visit(request)
	if t, ok := request.(Txn); ok {
		for _, branch := range t.branches() {
			for _, operation := range branch {
				walk(operation, visit)
			}
		}
	}
}

// write describes the keys modified by a Put or a DeleteRange.
type write struct {
	span Span
	put  bool
}

// conflicts reports whether w and an earlier write must not be in one request, because they could
// modify the same key. Two deletions never conflict, because the second one finds the key already
// deleted. As in etcd, a put may follow the deletion of a range without an upper bound.
func (w write) conflicts(earlier write) bool {
	if w.put && earlier.span.End == NoEnd && earlier.span.Covers(w.span.Key) {
		return false
	}
	return w.put && earlier.span.Covers(w.span.Key) || earlier.put && w.span.Covers(earlier.span.Key)
}

// writesTwice reports whether two writes of a single execution of t could conflict. Such requests
// must be rejected, because the history stores at most one superseded version per key and revision.
func writesTwice(t Txn) bool {
	for _, branch := range t.branches() {
		if hasOnlyDistinctPuts(branch) {
			continue
		}
		if _, twice := writesOfList(branch); twice {
			return true
		}
	}
	return false
}

// hasOnlyDistinctPuts reports whether operations consists of reads and of puts of different keys.
// It saves most transactions from the comparison of all pairs in writesOfList.
func hasOnlyDistinctPuts(operations []Request) bool {
	keys := make([]string, 0, MaxOperations)
	for _, operation := range operations {
		switch o := operation.(type) {
		case Put:
			keys = append(keys, o.Key)
		case Range:
		default:
			return false
		}
	}
	slices.Sort(keys)
	return len(slices.Compact(keys)) == len(keys)
}

// writesOf returns the writes that an operation may perform, and reports whether two writes of a
// single execution could conflict.
func writesOf(operation Request) (writes []write, twice bool) {
	switch o := operation.(type) {
	case Put:
		return []write{{Span{Key: o.Key}, true}}, false
	case DeleteRange:
		return []write{{o.Span, false}}, false
	case Txn:
		then, twiceInThen := writesOfList(o.Then)
		otherwise, twiceInElse := writesOfList(o.Else)
		return append(then, otherwise...), twiceInThen || twiceInElse
	default:
		return nil, false
	}
}

func writesOfList(operations []Request) (all []write, twice bool) {
	conflicts := func(w write) bool {
		return slices.ContainsFunc(all, w.conflicts)
	}
	for _, operation := range operations {
		writes, twice := writesOf(operation)
		if twice || slices.ContainsFunc(writes, conflicts) {
			return nil, true
		}
		all = append(all, writes...)
	}
	return all, false
}
