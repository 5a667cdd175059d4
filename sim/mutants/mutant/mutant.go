// Package mutant has the switches that cmd/internal/mutate writes into a copy of the
// sources. One change at most is on in a process.
package mutant

import (
	"os"
	"strconv"
)

// Variable names the change to make, by its number.
const Variable = "ARAKOON_MUTANT"

var active = fromEnvironment()

func fromEnvironment() int {
	n, err := strconv.Atoi(os.Getenv(Variable))
	if err != nil {
		return 0 // none: their numbers begin at 1
	}
	return n
}

// On reports whether change n is to be made.
func On(n int) bool { return n == active }

// Not reports whether it isn't: what is behind it is left out then.
func Not(n int) bool { return n != active }

// Integer is what has a next one.
type Integer interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

// One is the 1 that is added to an x or taken off it, and 0 as change n.
func One[T Integer](n int, _ T) T {
	if n == active {
		return 0
	}
	return 1
}
