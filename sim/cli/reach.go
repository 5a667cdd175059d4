package cli

import (
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
)

// reach describes how fast the clusters of a sweep have recovered, and which rare states their nodes have reached. It
// includes the focused runs.
type reach struct {
	Recoveries recoveryTimes `json:"recoveries"`
	// FixedRecoveries counts only the fixed seeds of the profile.
	FixedRecoveries recoveryTimes `json:"recoveries_of_fixed_seeds"`
	// Combinations is sorted. See cluster.Result.
	Combinations []uint64 `json:"combinations"`
}

// recoveryTimes counts recoveries by their duration, in quarters of a lease period.
type recoveryTimes map[int]uint64

func (r *recoveryTimes) add(times []int) {
	for _, quarters := range times {
		r.merge(recoveryTimes{quarters: 1})
	}
}

func (r *recoveryTimes) merge(other recoveryTimes) {
	if *r == nil {
		*r = recoveryTimes{}
	}
	for quarters, count := range other {
		(*r)[quarters] += count
	}
}

// below returns the number of recoveries that have taken less than the given number of lease periods.
func (r recoveryTimes) below(periods float64) (count uint64) {
	for quarters, n := range r {
		if float64(quarters) < 4*periods {
			count += n
		}
	}
	return count
}

func (r recoveryTimes) total() uint64 { return r.below(math.Inf(1)) }

// percentile returns the time in lease periods within which the given percentage of the recoveries has ended.
func (r recoveryTimes) percentile(percent uint64) float64 {
	missing := (r.total()*percent + 99) / 100
	for _, quarters := range slices.Sorted(maps.Keys(r)) {
		if missing <= r[quarters] {
			return float64(quarters) / 4
		}
		missing -= r[quarters]
	}
	return 0
}

// These are the median and the 99th percentile of the recovery times of the fixed seeds, in lease periods. The
// deadline of the check liveness is generous, so a change that slows recovery down is detected only when it doubles
// these times. If a change of the faults moves them, "fuzz --from 1 --seeds 100" prints the new values.
const usualMedianRecovery, usualSlowRecovery = 0.5, 7

// minRecoveries is the number of recoveries below which their 99th percentile depends on a few runs.
const minRecoveries = 1000

// recoveryTargets requires that the fixed seeds do not take twice their usual time to recover.
func (r *reach) recoveryTargets() []target {
	total := r.FixedRecoveries.total()
	if total < minRecoveries {
		return nil
	}
	within := func(usual float64, percent uint64) target {
		return target{fmt.Sprintf("recoveries of the fixed seeds in less than %g lease periods", 2*usual),
			fmt.Sprintf("%d %% of them usually need at most half of that", percent),
			r.FixedRecoveries.below(2 * usual), (total*percent + 99) / 100}
	}
	return []target{within(usualMedianRecovery, 50), within(usualSlowRecovery, 99)}
}

func (r *reach) addCombinations(combinations []uint64) {
	for _, c := range combinations {
		if i, found := slices.BinarySearch(r.Combinations, c); !found {
			r.Combinations = slices.Insert(r.Combinations, i, c)
		}
	}
}

func (r *reach) mergeReach(other *reach) {
	r.Recoveries.merge(other.Recoveries)
	r.FixedRecoveries.merge(other.FixedRecoveries)
	r.addCombinations(other.Combinations)
}

func (r *reach) printReach(out io.Writer) {
	fmt.Fprintf(out, "lease periods until recovery: total=%d median=%g p99=%g max=%g\n", r.Recoveries.total(),
		r.Recoveries.percentile(50), r.Recoveries.percentile(99), r.Recoveries.percentile(100))
	fmt.Fprintf(out, "distinct combinations of unusual conditions on a node: %d\n", len(r.Combinations))
}
