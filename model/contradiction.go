package model

import (
	"cmp"
	"slices"
	"sort"
)

// Contradiction narrows a linearizability violation down to two operations. The result later is the
// first operation whose response no order can explain. The result earlier is an operation that
// returned before later was called, such that the violation would disappear if the two overlapped.
// It is nil if the response would not have been valid at any earlier time either.
func (r Report) Contradiction() (earlier *Op, later Op) {
	ended := known(r.Failed)
	slices.SortStableFunc(ended, func(a, b Op) int { return cmp.Compare(a.Return, b.Return) })
	unknown := slices.DeleteFunc(slices.Clone(r.Failed), func(op Op) bool { return !op.Unknown })
	// Both searches below can be binary, because adding responses or delaying a call can only
	// reduce the set of valid orders.
	last := sort.Search(len(ended)-1, func(k int) bool { return r.violated(asOf(ended, unknown, k)) })
	later = ended[last]
	ops := asOf(ended, unknown, last)
	k := sort.Search(last, func(k int) bool {
		ops[last].Call = min(ended[k].Return, later.Call)
		return r.violated(ops)
	})
	if k == 0 {
		return nil, later
	}
	return &ended[k-1], later
}

// asOf returns the history as it was known when ended[last] returned. That operation is at index
// last of the result.
func asOf(ended, unknown []Op, last int) []Op {
	ops := slices.Clone(ended[:last+1])
	for _, op := range slices.Concat(ended[last+1:], unknown) {
		op.Unknown = true
		if op.Update != nil && op.Call <= ended[last].Return {
			ops = append(ops, op)
		}
	}
	return ops
}

func (r Report) violated(ops []Op) bool { return r.checker.Check(ops).Verdict == Violation }
