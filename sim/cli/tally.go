package cli

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// tally accumulates the results of all seeds that the fuzzer has run.
type tally struct {
	seeds uint64
	// focused is the number of short runs with a single kind of fault. They do not count toward
	// coverage targets.
	focused       uint64
	twice         uint64
	stats         cluster.Stats
	faults        config.FaultCounts
	focusedFaults config.FaultCounts
	// marks counts, for each situation that is tracked for coverage, the seeds that reached it.
	marks   cluster.MarkCounts
	virtual int64 // total simulated time in nanoseconds
	cost    cost
	failed  []failedSeed

	ignoredRuns  uint64            // runs in which an ignored check has failed, including the focused runs
	exceptions   exception.Runs    // includes the focused runs
	kinds        map[string]uint64 // runs by the kinds of their messages and updates, including the focused runs
	searchCounts                   // includes the focused runs
	reach

	// These slices hold one value per seed, for computing medians.
	events, elections, powerLosses []uint64
}

// failedSeed is the result of a seed that failed, with its artifacts.
type failedSeed struct {
	cluster.Result
	run          string        // run ID, such as "ci:42"
	name         string        // command-line arguments that reproduce the run
	pattern      string        // see failureGroup
	saved        *savedFailure // the failure of the history that was replayed, or nil for a fresh seed
	fromSchedule bool          // the run is the schedule of saved, and not its seed
	after        time.Duration // CPU time of the sweep until this failure
	artifacts
}

// add records the result of one run. twice specifies whether the seed was run a second time.
func (t *tally) add(a *seedResult, twice bool) {
	t.cost.add(a)
	t.Recoveries.add(a.Recoveries)
	t.addCombinations(a.Combinations)
	t.Searches += a.Stats.Searches
	t.Undecided += a.Stats.Undecided
	t.exceptions = t.exceptions.With(a.Exceptions)
	if t.kinds == nil {
		t.kinds = map[string]uint64{}
	}
	for _, kind := range a.Kinds {
		t.kinds[kind]++
	}
	if a.FirstIgnored != "" {
		t.ignoredRuns++
	}
	if config.IsFocused(a.Seed) {
		t.focused++
		t.focusedFaults.Add(a.Faults)
		t.marks.AddFocused(a.Marks)
		return
	}
	t.seeds++
	t.stats.Add(a.Stats)
	t.virtual += a.Virtual
	if twice {
		t.twice++
	}
	t.faults.Add(a.Faults)
	t.marks.AddSeed(a.Marks)
	t.events = append(t.events, a.Stats.Events)
	t.elections = append(t.elections, a.Stats.Elections)
	t.powerLosses = append(t.powerLosses, a.Faults[config.FaultPower])
}

func medianOf(all []uint64) uint64 {
	if len(all) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(all))
	return sorted[len(sorted)/2]
}

// rates formats the fuzzer's throughput. Seeds are measured per second of wall-clock time, and
// events and simulated time per second of worker CPU time.
func (t *tally) rates(wall time.Duration) string {
	seeds := cmp.Or(t.seeds, t.focused) // a sweep that starts at a focused seed has no other runs
	return fmt.Sprintf("%d seeds, %.1f seeds/s, %.0f events and %.0f virtual seconds per core second, %d failures",
		seeds, float64(seeds)/max(wall.Seconds(), 0.001), t.cost.eventRate(), t.cost.virtualRate(), len(t.failed))
}

// substantial counts the seeds that did enough work for the targets of p.
func (t *tally) substantial(p *profile) substantialSeeds {
	atLeast := func(values []uint64, want uint64) (count uint64) {
		for _, v := range values {
			if v >= want {
				count++
			}
		}
		return count
	}
	return substantialSeeds{atLeast(t.events, p.events), atLeast(t.elections, 1), atLeast(t.powerLosses, 1)}
}

// failedSeeds returns the number of seeds whose run or one of whose focused runs has failed. Replays do not count.
func (t *tally) failedSeeds() uint64 {
	seeds := map[uint64]bool{}
	for i := range t.failed {
		if f := &t.failed[i]; f.saved == nil {
			seeds[f.Seed-config.SameFocus(f.Seed, 0)] = true
		}
	}
	return uint64(len(seeds))
}
