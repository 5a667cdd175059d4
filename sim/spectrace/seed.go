package spectrace

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// RunSeed simulates one seed with options that keep the run short enough for TLC, and returns
// the run as steps of the specification. It returns an error if a check of the simulator fails.
func RunSeed(seed uint64) (Run, error) {
	return RunWithOptions(seed, config.SpecOptions(seed))
}

// RunWithOptions is like [RunSeed], but uses the given options.
func RunWithOptions(seed uint64, opts config.Options) (Run, error) {
	world := sim.New(seed, opts, choice.NewRandom(seed))
	trace := Record(world)
	result := world.Run()
	if result.Failure != nil {
		return Run{}, fmt.Errorf("seed %d: check %s failed", seed, result.Failure.Check)
	}
	run, err := trace.Lines()
	if err != nil {
		return Run{}, fmt.Errorf("seed %d: %w", seed, err)
	}
	return run, nil
}
