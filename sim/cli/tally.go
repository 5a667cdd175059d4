package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// tally is what a hunt has seen so far.
type tally struct {
	seeds         uint64
	focused       uint64 // runs beside them, which count for no goal
	twice         uint64
	stats         cluster.Stats
	faults        config.FaultCounts
	focusedFaults config.FaultCounts
	marks         cluster.MarkCounts // seeds that hit each
	virtual       int64              // ns
	busy          time.Duration      // CPU time of all workers while they ran seeds
	failed        []failedSeed

	// Per seed, for medians.
	events, elections, powerLosses []uint64
}

// failing is a seed that failed.
type failedSeed struct {
	cluster.Result
	run  string // its token
	name string // what stands behind a verb to have it again
	artifacts
}

// add takes in the answer about a seed, which may have been run twice.
func (t *tally) add(a *seedResult, twice bool) {
	if config.IsFocused(a.Seed) {
		t.focused++
		t.focusedFaults.Add(a.Faults)
		return
	}
	t.seeds++
	t.stats.Add(a.Stats)
	t.virtual += a.Virtual
	t.busy += a.Busy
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

// rates prints how fast the hunt goes: seeds by the clock on the wall, the rest per
// second of a core, as the workers used it.
func (t *tally) rates(wall time.Duration) string {
	return fmt.Sprintf("%d seeds, %.1f seeds/s, %.0f events and %.0f virtual seconds per core second, %d failures",
		t.seeds, float64(t.seeds)/max(wall.Seconds(), 0.001), t.perCore(float64(t.stats.Events)),
		t.perCore(float64(t.virtual)/1e9), len(t.failed))
}

func (t *tally) perCore(amount float64) float64 { return amount / max(t.busy.Seconds(), 0.001) }

// misses says which goals of the profile the hunt has not reached: it covers less than it
// used to.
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

// rareMarks looks for marks that have become rare.
func (t *tally) rareMarks() []string {
	var all []string
	for _, m := range cluster.Marks() {
		if want := m.Required(t.seeds); t.marks[m] < want {
			all = append(all, fmt.Sprintf("mark %v: %d seeds, %d wanted (%s)", m, t.marks[m], want, m.Meaning()))
		}
	}
	return all
}

// thin looks for runs in which too little happens.
func (t *tally) lowMedians(p *profile) []string {
	var all []string
	for _, g := range []struct {
		what string
		got  uint64
		want uint64
	}{{"events", medianOf(t.events), p.events}, {"elections", medianOf(t.elections), 1}, {"power losses", medianOf(t.powerLosses), 1}} {
		if g.got < g.want {
			all = append(all, fmt.Sprintf("median of %s per seed: %d, %d wanted", g.what, g.got, g.want))
		}
	}
	return all
}
