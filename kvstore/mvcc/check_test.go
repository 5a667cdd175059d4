package mvcc

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// writesOf is the rule of protocol version 6, whose logs must replay identically.
func TestWritesTwice_AgreesWithTheComparisonOfAllPairs(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	key := func() string { return string(rune('a' + rng.IntN(12))) }
	var list func(depth int) []Request
	list = func(depth int) (operations []Request) {
		for range rng.IntN(4) {
			switch kind := rng.IntN(4); {
			case kind == 0 && depth < 3:
				operations = append(operations, Txn{Then: list(depth + 1), Else: list(depth + 1)})
			case kind == 1:
				end := []string{"", NoEnd, key()}[rng.IntN(3)]
				operations = append(operations, DeleteRange{Span: Span{Key: key(), End: end}})
			default:
				operations = append(operations, Put{Key: key()})
			}
		}
		return operations
	}
	for range 20_000 {
		txn := Txn{Then: list(0), Else: list(0)}
		_, want := writesOf(txn)
		require.Equal(t, want, writesTwice(txn), "%+v", txn)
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
