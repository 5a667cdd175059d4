// Package mutant provides the run-time switches that cmd/tools/mutate inserts into instrumented
// copies of the sources. At most one mutation is enabled per process.
package mutant

import (
	"os"
	"strconv"
)

// Variable is the environment variable that holds the number of the mutation to enable.
const Variable = "ARAKOON_MUTANT"

var active = fromEnvironment()

func fromEnvironment() int {
	n, err := strconv.Atoi(os.Getenv(Variable))
	if err != nil {
		return 0 // enables nothing, because mutations are numbered from 1
	}
	return n
}

// On reports whether mutation n is enabled.
func On(n int) bool { return n == active }

// Not reports whether mutation n is disabled. It guards code that the mutation removes.
func Not(n int) bool { return n != active }

// Integer is a constraint that permits the signed and unsigned integer types.
type Integer interface {
	~int | ~int8 | ~int16 | ~int32 | ~int64 | ~uint | ~uint8 | ~uint16 | ~uint32 | ~uint64
}

// One returns 1, or 0 if mutation n is enabled. It replaces the constant in x + 1 or x - 1 to
// inject an off-by-one error. The second argument only determines the result type.
func One[T Integer](n int, _ T) T {
	if n == active {
		return 0
	}
	return 1
}
