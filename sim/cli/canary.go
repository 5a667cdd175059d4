package cli

import (
	"context"
	"fmt"
	"io"
)

// A canary is a sweep of a build with an injected bug. It must find that bug, which shows that a sweep without
// failures means something.

// canaryResult is the outcome of fuzz --canary.
type canaryResult struct {
	Bug   string `json:"bug"`
	Found bool   `json:"found"`
	Seeds uint64 `json:"seeds"`
	Run   string `json:"run,omitempty"`   // run that has found the bug
	Check string `json:"check,omitempty"` // check that has failed in Run
}

func canaryOf(s *sweepResults) canaryResult {
	c := canaryResult{Bug: s.Inject, Seeds: s.Seeds}
	if len(s.Failures) > 0 {
		c.Found = true
		c.Run = s.Failures[0].Run
		c.Check = s.Failures[0].Check
	}
	return c
}

func (c canaryResult) String() string {
	if c.Found {
		return fmt.Sprintf("The canary was found: the injected bug %s fails the check %s in run %s.", c.Bug, c.Check, c.Run)
	}
	return fmt.Sprintf("The canary was NOT found: %s did not detect the injected bug %s, so a sweep may miss "+
		"real bugs too. Next: allow more time if only a few seeds have run. Otherwise run make mutants, and "+
		"look for a change that has weakened a check or a workload.",
		counted(c.Seeds, "seed"), c.Bug)
}

// failsWith reports whether a run fails if only the given bugs are injected. A run that also fails without any injected
// bug does not show that a bug was found.
func (h *fuzzer) failsWith(ctx context.Context, task seedTask, inject string) (bool, error) {
	c := &runner{h: h, ctx: ctx, inject: inject}
	defer c.stopWorker()
	a, err := c.run(task)
	return err == nil && a.Failure != nil, err
}

// checkCanaries verifies that the canaries are from the same commit as the sweep, and that there is one if required.
func (s *reportSet) checkCanaries(required bool) {
	if required && len(s.canaries) == 0 {
		s.fail("add the report of fuzz --canary --inject BUG --json FILE", "there is no report of a canary")
	}
	for _, c := range s.canaries {
		if len(s.reports) > 0 && c.Commit != s.reports[0].Commit {
			s.fail("run the canary again", "the canary in %s is from commit %s, but the shards are from %s",
				c.path, c.Commit, s.reports[0].Commit)
		}
	}
}

// missedCanary reports whether a canary was not found.
func (s *sweepResults) missedCanary() bool {
	for _, c := range s.Canaries {
		if !c.Found {
			return true
		}
	}
	return false
}

func (s *sweepResults) printCanaries(out io.Writer) {
	for _, c := range s.Canaries {
		fmt.Fprintln(out, c)
	}
}
