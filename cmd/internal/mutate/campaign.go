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

	"github.com/openvstorage/arakoon-go/sim/mutants/mutant"
)

// campaign hunts a sample of the changes.
type campaign struct {
	sample int
	seed   uint64
	only   *regexp.Regexp // of the change's line
	each   time.Duration
	jobs   int
}

// verdict is what became of one change.
type verdict struct {
	change *change
	check  string // that fired first; "": none did
	took   time.Duration
}

// draw returns the changes to be made, in the order of the draw: a larger sample of
// the same seed begins with the smaller one.
func (c *campaign) draw(all []change) (drawn []*change) {
	for _, k := range rand.New(rand.NewPCG(c.seed, 0)).Perm(len(all)) {
		if s := &all[k]; len(drawn) < c.sample && c.only.MatchString(s.String()) {
			drawn = append(drawn, s)
		}
	}
	return drawn
}

// run hunts them all, and tells of each at once.
func (c *campaign) run(ctx context.Context, drawn []*change, tell func(verdict)) error {
	todo := make(chan *change)
	var jobs sync.WaitGroup
	var mu sync.Mutex
	var failed error
	for range c.jobs {
		jobs.Go(func() {
			for s := range todo {
				v, err := c.hunt(ctx, s)
				mu.Lock()
				switch {
				case ctx.Err() != nil: // it was cut off
				case err != nil:
					failed = errors.Join(failed, err)
				default:
					tell(v)
				}
				mu.Unlock()
			}
		})
	}
	for _, s := range drawn {
		if ctx.Err() != nil {
			break
		}
		todo <- s
	}
	close(todo)
	jobs.Wait()
	return errors.Join(failed, ctx.Err())
}

var firstCheck = regexp.MustCompile(`(?m)^FAILED +(\S+)`)

// hunt lets the simulator look for one change, and then the tests of its package.
func (c *campaign) hunt(ctx context.Context, s *change) (verdict, error) {
	cmd := exec.CommandContext(ctx, binary, "hunt", "--profile", "ci", "--from", "1", "--out", "", "--for", c.each.String(), "--limit", (2 * c.each).String())
	cmd.Env = changeOn(s)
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
	if code := cmd.ProcessState.ExitCode(); code != 0 && code != tooTame {
		return v, fmt.Errorf("%s ended with %d: %s", s, code, ended.Stderr)
	}
	if !c.passes(ctx, s) {
		v.check = ownTests
	}
	return v, nil
}

// ownTests is the check of a change that only the tests of its package notice.
const ownTests = "TEST"

// passes reports whether the tests of its package miss a change as well.
func (c *campaign) passes(ctx context.Context, s *change) bool {
	cmd := exec.CommandContext(ctx, "go", "test", "-overlay", overlayFile, "-vet=off", "-count=1", "-failfast", "-timeout=2m", "./"+filepath.Dir(s.File))
	cmd.Env = changeOn(s)
	return cmd.Run() == nil
}

// changeOn is the environment in which a change is made.
func changeOn(s *change) []string {
	return append(os.Environ(), fmt.Sprintf("%s=%d", mutant.Variable, s.Number))
}

// tooTame is the exit code of a hunt that found nothing, and saw little.
const tooTame = 13

// report prints what is left when all verdicts are told.
func report(w io.Writer, all []verdict) {
	bySeeds, byTests := 0, 0
	for _, v := range all {
		switch v.check {
		case "":
		case ownTests:
			byTests++
		default:
			bySeeds++
		}
	}
	fmt.Fprintf(w, "mutate changes=%d found_by_seeds=%d by_tests_only=%d survived=%d\n", len(all), bySeeds, byTests, len(all)-bySeeds-byTests)
}
