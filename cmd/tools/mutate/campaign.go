package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/sim/mutants/mutant"
)

// campaign holds the parameters for testing a random sample of mutations.
type campaign struct {
	sample int
	seed   uint64
	only   *regexp.Regexp // selects mutations by their description
	each   time.Duration
	jobs   int
}

// verdict is the result of testing one mutation.
type verdict struct {
	change *change
	check  string // name of the first check that failed, or empty if the mutation survived
	took   time.Duration
}

// draw returns a random sample of the mutations that match c.only. For a given seed, a smaller
// sample is a prefix of any larger one.
func (c *campaign) draw(all []change) (drawn []*change) {
	for _, k := range rand.New(rand.NewPCG(c.seed, 0)).Perm(len(all)) {
		if s := &all[k]; len(drawn) < c.sample && c.only.MatchString(s.String()) {
			drawn = append(drawn, s)
		}
	}
	return drawn
}

// run tests the mutations in drawn, c.jobs at a time, and calls onVerdict as each result becomes
// available. The calls of onVerdict are serialized.
func (c *campaign) run(ctx context.Context, drawn []*change, onVerdict func(verdict)) error {
	var mu sync.Mutex
	var failed error
	var jobs errgroup.Group
	jobs.SetLimit(c.jobs)
	for _, s := range drawn {
		if ctx.Err() != nil {
			break
		}
		jobs.Go(func() error {
			v, err := c.evaluate(ctx, s)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case ctx.Err() != nil:
				// The run was interrupted, so its result is meaningless.
			case err != nil:
				failed = errors.Join(failed, err)
			default:
				onVerdict(v)
			}
			return nil
		})
	}
	_ = jobs.Wait() // all errors are collected in failed
	return errors.Join(failed, ctx.Err())
}

var firstCheck = regexp.MustCompile(`(?m)^FAILED +(\S+)`)

// evaluate runs the simulator with one mutation enabled. If the simulator does not detect the
// mutation, evaluate also runs the tests of the mutated package.
func (c *campaign) evaluate(ctx context.Context, s *change) (verdict, error) {
	cmd := exec.CommandContext(ctx, binary, "fuzz", "--profile", "ci", "--from", "1", "--out", "", "--for", c.each.String(), "--limit", (2 * c.each).String())
	cmd.Env = envFor(s)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	start := time.Now()
	out, err := cmd.Output()
	v := verdict{change: s, took: time.Since(start)}
	var ended *exec.ExitError
	if err != nil && !errors.As(err, &ended) {
		return v, err
	}
	if m := firstCheck.FindSubmatch(out); m != nil {
		v.check = string(m[1])
		return v, nil
	}
	if code := cmd.ProcessState.ExitCode(); code != 0 && code != exitLowCoverage {
		return v, fmt.Errorf("testing mutation %s: the simulator exited with status %d: %s", s, code, ended.Stderr)
	}
	if !c.passes(ctx, s) {
		v.check = packageTests
	}
	return v, nil
}

// packageTests is the check name that is reported for a mutation that only the tests of its package
// detect.
const packageTests = "TEST"

// passes reports whether the tests of the mutated package pass with the mutation enabled.
func (c *campaign) passes(ctx context.Context, s *change) bool {
	cmd := exec.CommandContext(ctx, "go", "test", "-overlay", overlayFile, "-vet=off", "-count=1", "-failfast", "-timeout=2m", "./"+filepath.Dir(s.File))
	cmd.Env = envFor(s)
	return cmd.Run() == nil
}

// envFor returns the process environment that enables mutation s.
func envFor(s *change) []string {
	return append(os.Environ(), fmt.Sprintf("%s=%d", mutant.Variable, s.Number))
}

// exitLowCoverage is the exit status of arakoon-sim when no seed failed but the runs missed their
// coverage targets.
const exitLowCoverage = 13

// report prints a one-line summary of all verdicts.
func report(w io.Writer, all []verdict) {
	var bySeeds, byTests int
	for _, v := range all {
		switch v.check {
		case "":
		case packageTests:
			byTests++
		default:
			bySeeds++
		}
	}
	fmt.Fprintf(w, "mutate changes=%d found_by_seeds=%d by_tests_only=%d survived=%d\n", len(all), bySeeds, byTests, len(all)-bySeeds-byTests)
}
