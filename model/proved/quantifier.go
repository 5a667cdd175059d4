package proved

import (
	"math"
	"math/bits"
	"slices"
)

// The functions in this file evaluate universal quantifiers for the generated code. The bounds low and
// high are inclusive. A focus that is not nil replaces the values that a function would visit. It may
// exceed the bounds, because the predicate holds outside them.

// These are the bounds of a variable that the formula does not restrict.
const (
	noLow  = math.MinInt64
	noHigh = math.MaxInt64
)

func allOf[T any](values []T, holds func(T) bool) bool {
	for _, value := range values {
		if !holds(value) {
			return false
		}
	}
	return true
}

func allBetween(focus []int64, low, high int64, holds func(int64) bool) bool {
	if focus != nil {
		return allOf(focus, holds)
	}
	for value := max(low, 0); value <= high; value++ {
		if !holds(value) {
			return false
		}
	}
	return true
}

// allMentioned visits the lowest possible value, the mentioned values, and one above the highest.
func allMentioned(mentioned Map[bool], focus []int64, low, high int64, holds func(int64) bool) bool {
	if focus != nil {
		return allOf(focus, holds)
	}
	first := max(low, 0)
	if first <= high && !holds(first) {
		return false
	}
	highest := first
	start, _ := mentioned.table.find(low)
	for _, c := range mentioned.cells()[start:] {
		if c.key > high {
			return true
		}
		if c.key != first && !holds(c.key) {
			return false
		}
		highest = max(highest, c.key)
	}
	return highest >= high || holds(highest+1)
}

// holdsAround visits an argument of a step. It also visits the next value, because the argument may be
// higher than all mentioned values.
func holdsAround(argument, low, high int64, holds func(int64) bool) bool {
	if argument < low || argument > high {
		return true
	}
	return holds(argument) && (argument == high || holds(argument+1))
}

func (set NodeSet) all(focus []Node, holds func(Node) bool) bool {
	if focus != nil {
		return allOf(focus, holds)
	}
	for index, word := range set {
		for ; word != 0; word &= word - 1 {
			if !holds(Node(64*index + bits.TrailingZeros64(word))) {
				return false
			}
		}
	}
	return true
}

func contains(sets []NodeSet, set NodeSet) bool { return slices.Contains(sets, set) }

func choose[T any](condition bool, then, otherwise T) T {
	if condition {
		return then
	}
	return otherwise
}
