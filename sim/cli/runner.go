package cli

import (
	"context"
	"fmt"

	"github.com/openvstorage/arakoon-go/sim/internal/check"
)

// A runner executes seeds on one worker process at a time. It replaces the worker after a crash or
// hang, and before it runs a seed for the second time.
type runner struct {
	h      *fuzzer
	ctx    context.Context
	inject string // bugs that the workers inject
	w      *worker
}

// runSeed runs a seed and records the result.
func (c *runner) runSeed(seed uint64, twice bool) error {
	task := seedTask{Seed: seed}
	a, twice, err := c.runChecked(task, twice)
	if err != nil {
		return err
	}
	if a.Invalid != "" {
		return fmt.Errorf("seed %d: %s", seed, a.Invalid)
	}
	if c.h.canary && a.Failure != nil {
		unrelated, err := c.h.failsWith(c.ctx, task, "")
		if err != nil {
			return err
		}
		if unrelated {
			c.h.log(fmt.Sprintf("%s also fails without the injected bug, and does not count", runID{c.h.profile, seed}))
			a.Failure = nil
		}
	}
	return c.h.addResult(a, twice)
}

// runChecked runs a task. If twice is set or the run fails, it runs the task again and verifies that both runs are
// identical. The second run uses a new process, so that it has a different map iteration order and memory layout.
func (c *runner) runChecked(task seedTask, twice bool) (a *seedResult, repeated bool, err error) {
	a, err = c.run(task)
	if err != nil || !twice && a.Failure == nil || a.unfinished() {
		return a, false, err
	}
	c.stopWorker()
	second, err := c.run(task)
	if err != nil {
		return nil, false, err
	}
	a.Busy += second.Busy
	if f := check.Deterministic(a.result(), second.result()); f != nil {
		a.Failure = f
	}
	return a, true, nil
}

// run executes the task on the current worker, starting a worker if there is none.
func (c *runner) run(task seedTask) (*seedResult, error) {
	if c.w == nil {
		w, err := startWorker("--profile", c.h.profile.name, "--options", c.h.options, "--inject", c.inject)
		if err != nil {
			return nil, err
		}
		c.w = w
	}
	a, usable, err := c.w.run(c.ctx, task, c.h.limit)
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
