package mvcc

import (
	"cmp"
	"slices"

	"github.com/tidwall/btree"
)

// Check validates a request without reading any state. It returns an Error if the request is
// invalid. Execute and Query repeat the validation, but calling Check first keeps invalid requests
// out of the log. Only requests that pass Check may be passed to Encode.
func Check(request Request) error { return CheckWithin(request, MaxOperations) }

// CheckWithin is like Check, with a lower limit in place of MaxOperations.
func CheckWithin(request Request, operations int) error {
	return Result{Refusal: check(request, operations)}.Err()
}

// longTxnSince is the first protocol version that allows more than DefaultOperations.
const longTxnSince = 7

// NeedsVersion returns the cluster version (see core.Version) that is required before a valid request
// may be added to the log, or 0 if any supported version will do.
//
// An older node would refuse a long transaction that the others execute, and its state would diverge.
// An older master never proposes one, so Execute replays its log without knowing the version.
func NeedsVersion(request Request) byte {
	if t, isTxn := request.(Txn); isTxn && checkLists(t, DefaultOperations) != 0 {
		return longTxnSince
	}
	return 0
}

func check(request Request, operations int) Error {
	switch r := request.(type) {
	case Put, DeleteRange, Range:
		return checkOperation(request, 0, 0)
	case Txn:
		return checkWholeTxn(r, operations)
	case Grant:
		return refuseIf(r.TTL > MaxTTL, ErrTTLTooLarge)
	case Expire:
		return refuseIf(len(r.Leases) > MaxExpiredLeases, ErrTooManyOperations)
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
// If, Then and Else lists if the operation is itself a Txn. depth counts the enclosing transactions.
func checkOperation(operation Request, remaining, depth int) Error {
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
		return checkTxn(o, remaining, depth)
	default:
		return ErrMalformed
	}
}

func checkSpan(s Span) Error { return refuseIf(s.Key == "", ErrEmptyKey) }

func checkTxn(t Txn, remaining, depth int) (refusal Error) {
	longest := max(len(t.If), len(t.Then), len(t.Else))
	remaining -= longest
	if remaining < 0 || longest > 0 && depth >= MaxDepth {
		return ErrTooManyOperations
	}
	for _, c := range t.If {
		unknown := c.Field == FieldKey || c.Field > FieldLease || c.Relation > NotEqual
		refusal = cmp.Or(refusal, checkSpan(c.Span), refuseIf(unknown, ErrMalformed))
	}
	for _, branch := range t.branches() {
		for _, operation := range branch {
			refusal = cmp.Or(refusal, checkOperation(operation, remaining, depth+1))
		}
	}
	return refusal
}

func (t Txn) branches() [2][]Request { return [2][]Request{t.Then, t.Else} }

func checkWholeTxn(t Txn, operations int) Error {
	if refusal := checkLists(t, operations); refusal != 0 {
		return refusal
	}
	return refuseIf(writesTwice(t), ErrDuplicateKey)
}

// checkLists validates the lengths and the elements of all lists in t.
func checkLists(t Txn, operations int) Error {
	return cmp.Or(checkTxn(t, operations, 0), refuseIf(t.steps() > MaxSteps(operations), ErrTooManyOperations))
}

// steps returns the number of comparisons and operations in t, including nested transactions.
func (t Txn) steps() int { return len(t.If) + stepsOf(t.Then) + stepsOf(t.Else) }

func stepsOf(operations []Request) int {
	steps := len(operations)
	for _, operation := range operations {
		if nested, isTxn := operation.(Txn); isTxn {
			steps += nested.steps()
		}
	}
	return steps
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

// writesTwice reports whether two writes of a single execution of t could conflict. Such requests
// must be rejected, because the history stores at most one superseded version per key and revision.
//
// Two deletions never conflict, because the second one finds the key already deleted. As in etcd, a
// put may follow the deletion of a range without an upper bound.
func writesTwice(t Txn) bool {
	for _, branch := range t.branches() {
		if hasOnlyDistinctPuts(branch) {
			continue
		}
		if new(putSet).conflicts(branch, false) || new(putSet).conflicts(branch, true) {
			return true
		}
	}
	return false
}

// hasOnlyDistinctPuts reports whether operations consists of reads and of puts of different keys.
// It saves most transactions from building a putSet.
func hasOnlyDistinctPuts(operations []Request) bool {
	keys := make([]string, 0, DefaultOperations)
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

// putSet holds the keys of the visited puts that can be in the same execution as the next operation.
// Comparing all pairs of writes instead would take seconds for the longest transaction.
type putSet struct{ btree.Set[string] }

// conflicts visits operations, and reports whether one of them modifies a key in the set. Visiting
// them forward finds the writes that follow a put, and backward the deletions that precede one.
func (s *putSet) conflicts(operations []Request, backward bool) (found bool) {
	for i, operation := range operations {
		if backward {
			operation = operations[len(operations)-1-i]
		}
		switch o := operation.(type) {
		case Put:
			found = s.Contains(o.Key)
			s.Insert(o.Key)
		case DeleteRange:
			s.Ascend(o.Span.Key, func(first string) bool {
				found = o.Span.Covers(first) && (!backward || o.Span.End != NoEnd)
				return false
			})
		case Txn:
			found = s.branchesConflict(o, backward)
		default:
		}
		if found {
			return true
		}
	}
	return false
}

// branchesConflict is like conflicts for a nested Txn. Only one branch is executed, so the puts of the
// shorter branch leave the set while the longer one is visited.
func (s *putSet) branchesConflict(t Txn, backward bool) bool {
	shorter, longer := t.Then, t.Else
	if stepsOf(shorter) > stepsOf(longer) {
		shorter, longer = longer, shorter
	}
	if s.conflicts(shorter, backward) {
		return true
	}
	eachPutKey(shorter, s.Delete)
	found := s.conflicts(longer, backward)
	eachPutKey(shorter, s.Insert)
	return found
}

func eachPutKey(operations []Request, visit func(key string)) {
	walk(Txn{Then: operations}, func(r Request) {
		if p, isPut := r.(Put); isPut {
			visit(p.Key)
		}
	})
}
