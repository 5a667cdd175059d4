package model

import (
	"cmp"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"

	"github.com/openvstorage/arakoon-go/core"
)

// CheckWithLog runs both [Checker.CheckLogOrder] and [Checker.Check] on a history, and returns the
// report of the search and the error of the log-order check.
//
// The search first tries the order that the log-order check found, by shrinking the interval of
// each operation to a single instant within it. An order that respects these instants also respects
// the original intervals, so if Porcupine accepts the narrowed history, the original one is
// linearizable. This takes one pass, whereas a search of all orders may take exponential time. If
// the narrowed history is rejected, a full search follows, so neither verdict depends on the other.
func (c Checker) CheckWithLog(history []Op, order ChosenLog) (searched Report, logOrderErr error) {
	f := c.newLogChecker(history, order)
	logOrderErr = f.check()
	ops := make([]Op, len(f.ops))
	for i, o := range f.ops {
		ops[i] = *o.Op
		if logOrderErr == nil {
			ops[i].position = logPosition{o.instance, o.step}
		}
	}
	return c.Check(ops), logOrderErr
}

// logPosition identifies a step within a log instance. The zero value means that the position is
// unknown, and sorts first.
type logPosition struct {
	instance core.Instance
	step     int // position within the instance, starting at 1
}

// queryStep is the position of a query within its log instance. It sorts last, because a query
// observes the effects of all updates in that instance.
const queryStep = math.MaxInt

func (p logPosition) compare(q logPosition) int {
	return cmp.Or(cmp.Compare(p.instance, q.instance), cmp.Compare(p.step, q.step))
}

// linearizableInLogOrder reports whether Porcupine accepts the operations when they are ordered by
// log position. An operation with an unknown outcome and no position is assumed not to have taken
// effect.
func (c Checker) linearizableInLogOrder(part []Op) bool {
	ops := slices.DeleteFunc(slices.Clone(part), func(op Op) bool { return op.Unknown && op.position.step == 0 })
	slices.SortStableFunc(ops, func(a, b Op) int { return cmp.Or(a.position.compare(b.position), cmp.Compare(a.Call, b.Call)) })
	narrow, ok := toInstants(ops)
	return ok && c.search(narrow) == Linearizable
}

// toInstants converts operations, sorted by log position, to Porcupine operations whose intervals
// are consecutive instants. It returns false if this order contradicts real time, that is, if an
// operation returned before one of its predecessors was called.
func toInstants(ops []Op) (out []porcupine.Operation, ok bool) {
	latest := int64(math.MinInt64) // latest call time so far
	for i, op := range ops {
		latest = max(latest, op.Call)
		if !op.Unknown && op.Return < latest {
			return nil, false
		}
		out = append(out, porcupine.Operation{ClientId: op.Client, Input: op, Call: int64(i), Return: int64(i)})
	}
	return out, true
}
