package cli

import (
	"fmt"
	"slices"
	"strings"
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

	exceptions   exception.Runs // includes the focused runs
	searchCounts                // includes the focused runs

	// These slices hold one value per seed, for computing medians.
	events, elections, powerLosses []uint64
}

// failedSeed is the result of a seed that failed, with its artifacts.
type failedSeed struct {
	cluster.Result
	run  string // run ID, such as "ci:42"
	name string // command-line arguments that reproduce the run
	artifacts
}

// add records the result of one run. twice specifies whether the seed was run a second time.
func (t *tally) add(a *seedResult, twice bool) {
	t.cost.add(a)
	t.Searches += a.Stats.Searches
	t.Undecided += a.Stats.Undecided
	t.exceptions = t.exceptions.With(a.Exceptions)
	if config.IsFocused(a.Seed) {
		t.focused++
		t.focusedFaults.Add(a.Faults)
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
	return fmt.Sprintf("%d seeds, %.1f seeds/s, %.0f events and %.0f virtual seconds per core second, %d failures",
		t.seeds, float64(t.seeds)/max(wall.Seconds(), 0.001), t.cost.eventRate(), t.cost.virtualRate(), len(t.failed))
}

// misses returns a description of each coverage target of p that was missed. It returns nil if too
// few seeds have run for the targets to apply.
func (t *tally) misses(p *profile) []string {
	if t.seeds < p.targetsFrom {
		return nil
	}
	var all []string
	if _, never := faultList(&t.faults); never != nil && t.seeds >= p.classes {
		all = append(all, "never injected: "+strings.Join(never, ", "))
	}
	if p.marks {
		all = append(all, t.rareMarks()...)
	}
	if p.events > 0 {
		all = append(all, t.lowMedians(p)...)
	}
	return all
}

// rareMarks returns a description of each situation that too few seeds reached to meet its coverage
// target.
func (t *tally) rareMarks() []string {
	var all []string
	for _, m := range cluster.Marks() {
		if want := m.Required(t.seeds); t.marks[m] < want {
			all = append(all, fmt.Sprintf("mark %v: %d seeds, want at least %d (%s)", m, t.marks[m], want, m.Meaning()))
		}
	}
	return all
}

// lowMedians describes the per-seed medians of events, elections and power losses that are below
// their targets.
func (t *tally) lowMedians(p *profile) []string {
	var all []string
	for _, g := range []struct {
		what string
		got  uint64
		want uint64
	}{{"events", medianOf(t.events), p.events}, {"elections", medianOf(t.elections), 1}, {"power losses", medianOf(t.powerLosses), 1}} {
		if g.got < g.want {
			all = append(all, fmt.Sprintf("median of %s per seed: %d, want at least %d", g.what, g.got, g.want))
		}
	}
	return all
}
