package cli

import (
	"context"

	"github.com/openvstorage/arakoon-go/sim/internal/check"
)

// A runner executes seeds on one worker process at a time. It replaces the worker after a crash or
// hang, and before it runs a seed for the second time.
type runner struct {
	h   *fuzzer
	ctx context.Context
	w   *worker
}

// runSeed runs a seed and records the result. If twice is set or the seed fails, it runs the seed
// again and verifies that both runs are identical. The second run uses a new process, so that it
// has a different map iteration order and memory layout.
func (c *runner) runSeed(seed uint64, twice bool) error {
	a, err := c.run(seed)
	if err != nil {
		return err
	}
	twice = (twice || a.Failure != nil) && !a.unfinished()
	if twice {
		c.stopWorker()
		second, err := c.run(seed)
		if err != nil {
			return err
		}
		a.Busy += second.Busy
		if f := check.Deterministic(a.result(), second.result()); f != nil {
			a.Failure = f
		}
	}
	return c.h.addResult(a, twice)
}

// run executes the seed on the current worker, starting a worker if there is none.
func (c *runner) run(seed uint64) (*seedResult, error) {
	if c.w == nil {
		w, err := startWorker("--profile", c.h.profile.name, "--options", c.h.options, "--inject", c.h.inject)
		if err != nil {
			return nil, err
		}
		c.w = w
	}
	a, usable, err := c.w.run(c.ctx, seed, c.h.limit)
	if !usable {
		c.w = nil
	}
	return a, err
}

// stopWorker shuts down the current worker, if there is one.
func (c *runner) stopWorker() {
	if c.w != nil {
		c.w.end()
		c.w = nil
	}
}
