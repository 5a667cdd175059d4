package config

import (
	"slices"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// seedsPerRun lists the focused presets that accompany only one in so many seeds of a sweep. They cost
// several times as much as the others, and find their injected bugs in a large part of their runs.
// "arakoon-sim fuzz -v" prints the share of the CPU time that each preset takes.
var seedsPerRun = map[string]uint64{
	"bare reads":   2,
	"bare sites":   2,
	"bare owners":  4,
	"bare space":   4,
	"bare roles":   4,
	"bare sizes":   2,
	"bare joining": 2,
}

// productive lists the focused presets that run at their full rate in a long sweep. All other presets run for
// only one in quietOneIn seeds, because they mostly detect regressions, and the fixed seeds already do that.
// Review this list after each release.
var productive = []string{
	// These presets have found the bugs of release 0.4.0.
	"bare archive", "bare disasters", "bare disks", "bare members", "bare reads",
	// These presets, or the code that they test, have changed since that release.
	"bare calls", "bare digests", "bare errors", "bare joining", "bare losses", "bare lost votes", "bare removals",
}

const quietOneIn = 4

// RunsOf returns the runs that a sweep performs for a seed: the seed itself, and the focused runs whose
// turn it is. fixed is true for a seed that runs on every change. If seed is already focused, it is returned alone.
func RunsOf(seed uint64, fixed bool) []uint64 {
	return slices.DeleteFunc(WithFocused(seed), func(run uint64) bool {
		oneIn := max(seedsPerRun[PresetOf(run)], 1)
		if !fixed && !slices.Contains(productive, PresetOf(run)) {
			oneIn = max(oneIn, quietOneIn)
		}
		// A hash keeps the shares the same in every shard of a sweep.
		return run != seed && choice.Mix(run)%oneIn != 0
	})
}
