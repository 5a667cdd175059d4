package sim

import (
	"iter"
	"slices"
	"testing"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// seeds yields the seeds from 1 to long, or from 1 to short with the flag -short.
func seeds(short, long uint64) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for seed := uint64(1); seed <= long; seed++ {
			if testing.Short() && seed > short || !yield(seed) {
				return
			}
		}
	}
}

// seedsUntil yields the seeds from 1 to last. With the flag -short, it stops as soon as reached
// reports that the runs have reached every situation that the test requires.
func seedsUntil(last uint64, reached func() bool) iter.Seq[uint64] {
	return func(yield func(uint64) bool) {
		for seed := uint64(1); seed <= last; seed++ {
			if testing.Short() && reached() || !yield(seed) {
				return
			}
		}
	}
}

// notInjected returns the wanted faults that have a count of zero.
func notInjected(counts *config.FaultCounts, wanted []config.Fault) []config.Fault {
	return slices.DeleteFunc(slices.Clone(wanted), func(f config.Fault) bool { return counts[f] > 0 })
}
