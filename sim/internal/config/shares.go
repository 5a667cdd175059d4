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

// RunsOf returns the runs that a sweep performs for a seed: the seed itself, and the focused runs whose
// turn it is. If seed is already focused, it is returned alone.
func RunsOf(seed uint64) []uint64 {
	return slices.DeleteFunc(WithFocused(seed), func(run uint64) bool {
		// A hash keeps the shares the same in every shard of a sweep.
		return run != seed && choice.Mix(run)%max(seedsPerRun[PresetOf(run)], 1) != 0
	})
}
