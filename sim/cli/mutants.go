package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/model/proved"
)

// bug describes a bug that can be injected. It has the same fields as core.BugInfo, which exists
// only in binaries built with the mutants tag.
type bug struct {
	Name string // name for the --inject flag
	// Run specifies the simulation or test that detects the bug. The command method converts it to
	// command-line arguments.
	Run    string
	Checks string // comma-separated checks that must fail, or "" for any check
	Leaves string // description of the behaviour that the bug removes
	Rare   bool   // the yield command searches for it
}

// command returns the arakoon-sim arguments for the run that should detect the bug.
func (b *bug) command() []string {
	kind, what, _ := strings.Cut(b.Run, " ")
	switch kind {
	case "seed":
		return []string{"run", "--go-on", what}
	case "schedule":
		return []string{"replay", "--go-on", "--quiet", "sim/internal/replay/testdata/mutant-" + b.Name + ".schedule"}
	case "scenario":
		return []string{"scenarios", what}
	case "explorer":
		return []string{"explore", "--quiet", "--bounds", what}
	default:
		return strings.Fields(b.Run)
	}
}

// mutants implements the mutants command. It injects each bug in turn and verifies that the run
// listed in the bug table detects it.
type mutants struct {
	jobs     int
	seek     int    // number of seeds to search if a bug is not detected
	table    string // path of the bug table, which --seek updates
	out      io.Writer
	mu       sync.Mutex // guards out, the counters and the table file
	detected int
	finders  [finderEnd]int // counts the detected bugs
}

// A finder is the kind of run that the table lists for a bug. If only handwritten runs test a guarantee, the random
// seeds may have a gap.
type finder uint8

const (
	bySeeds finder = iota // a seed, a schedule that was shrunk from one, or a command that runs random histories
	byExplorer
	byHandwritten // a test or a scenario
	finderEnd
)

func (b *bug) finder() finder {
	switch kind, _, _ := strings.Cut(b.Run, " "); kind {
	case "test", "e2e", "scenario", "power":
		return byHandwritten
	case "explorer":
		return byExplorer
	default:
		return bySeeds
	}
}

func mutantsCommand() *cobra.Command {
	var m mutants
	cmd := &cobra.Command{
		Use:   "mutants [BUG…]",
		Short: "Inject each known bug and verify that it is detected",
		Long: `Injects each bug in the bug table (sim/mutants/_files/core/bugs.go) and executes the run
that the table lists for it. The run must fail the listed checks. Bugs whose run is
"server" are skipped, because only the whole-server simulation executes their code.

A change to the simulator's options or random choices can alter the run of a seed, so that
it no longer detects its bug. --seek searches for another seed and writes it to the table.`,
		Example: `  make mutants
  bin/arakoon-sim-mutants mutants
  bin/arakoon-sim-mutants mutants lease-from-ack
  bin/arakoon-sim-mutants mutants --seek 1000`,
		RunE: func(cmd *cobra.Command, args []string) error {
			m.out = cmd.OutOrStdout()
			return m.run(cmd.Context(), args)
		},
	}
	cmd.Flags().IntVar(&m.jobs, "jobs", 2, "number of runs to execute in parallel")
	cmd.Flags().IntVar(&m.seek, "seek", 0, "try this many seeds for each undetected bug, and write the first that detects it to the table")
	cmd.Flags().StringVar(&m.table, "table", "sim/mutants/_files/core/bugs.go", "bug table `file` that --seek updates")
	return cmd
}

// run verifies the named bugs, or all bugs if names is empty. It exits with status 13 if any bug is
// not detected.
func (m *mutants) run(ctx context.Context, names []string) error {
	bugs, err := choose(injectableBugs(), names)
	if err != nil {
		return err
	}
	start := time.Now()
	var work errgroup.Group
	work.SetLimit(max(m.jobs, 1))
	for _, b := range bugs {
		work.Go(func() error { return m.verify(ctx, b) })
	}
	if err := work.Wait(); err != nil {
		return err
	}
	fmt.Fprintf(m.out, "mutants injected=%d detected=%d by_seeds=%d by_explorer=%d by_handwritten=%d seconds=%.0f\n", len(bugs),
		m.detected, m.finders[bySeeds], m.finders[byExplorer], m.finders[byHandwritten], time.Since(start).Seconds())
	if m.detected < len(bugs) {
		return exitError(exitCoverage)
	}
	return nil
}

// needsServer reports whether the bug is left to the whole-server simulation. The table lists no run
// that the mutants command could execute for such a bug.
func (b *bug) needsServer() bool { return b.Run == "server" }

// choose returns the bugs with the given names. If names is empty, it returns all bugs except those
// that are left to the whole-server simulation.
func choose(all []bug, names []string) ([]bug, error) {
	if all == nil {
		return nil, usagef("this binary cannot inject bugs. Next: run make mutants and use bin/arakoon-sim-mutants")
	}
	for _, name := range names {
		i := slices.IndexFunc(all, func(b bug) bool { return b.Name == name })
		if i < 0 {
			return nil, usagef("unknown bug %q", name)
		}
		if all[i].needsServer() {
			return nil, usagef("bug %q is in code that this simulator does not run. Next: use the whole-server simulation in sim/simtest/internal/wholeserver", name)
		}
	}
	return slices.DeleteFunc(all, func(b bug) bool { return b.needsServer() || len(names) > 0 && !slices.Contains(names, b.Name) }), nil
}

// verify executes the run that the bug table lists for b, and prints whether the bug is detected.
// If it is not, verify searches up to m.seek seeds for a run that detects the bug, and writes that
// run to the table.
func (m *mutants) verify(ctx context.Context, b bug) error {
	start := time.Now()
	fired, err := b.run(ctx, b.Name)
	if err != nil {
		return err
	}
	word := "detected"
	switch {
	case b.detectedBy(fired):
	case time.Since(start) >= mutantTimeout: // the run hangs, or the machine is overloaded
		word = "TIMEOUT"
	default:
		word = "MISSED"
		if seed, all := m.seekSeed(ctx, b); seed != "" {
			word = "reseeded"
			fired = all
			if err := m.updateTable(b, seed); err != nil {
				return err
			}
			b.Run = seed
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if b.detectedBy(fired) {
		m.detected++
		m.finders[b.finder()]++
	}
	_, err = fmt.Fprintf(m.out, "%-8s %-26s %4.1fs  %-30s %s\n", word, b.Name, time.Since(start).Seconds(), b.Run, strings.Join(fired, ","))
	return err
}

// detectedBy reports whether the failed checks in fired count as detecting the bug. At least one
// check must have failed, and all checks in b.Checks must be among them.
func (b *bug) detectedBy(fired []string) bool {
	for _, check := range strings.FieldsFunc(b.Checks, func(r rune) bool { return r == ',' }) {
		if !slices.Contains(fired, check) {
			return false
		}
	}
	return len(fired) > 0
}

// ownRule counts as a failed check if the run violates the rule of tla/TLogProof.tla that has the name of
// the injected bug.
const ownRule = "own-rule"

// mutantTimeout limits each run, because an injected bug can cause an infinite loop. It must suffice to compile
// a Go test with an empty build cache, and for that test to detect a deadlock, which takes two minutes.
const mutantTimeout = 10 * time.Minute

var (
	// firedCheck matches the name of a failed check or scenario at the start of a report.
	firedCheck = regexp.MustCompile(`(?m)^(?:FAILED|FAIL|check) +([\w-]+)`)
	// firedInScenario matches the name of the check that made a scenario fail.
	firedInScenario = regexp.MustCompile(`(?m)^FAIL .*?: ([\w-]+) at \d+\.\d+: `)
)

// run executes the simulation or test that should detect b in a subprocess, with the bugs named by
// inject enabled. It returns the names of the checks that failed.
func (b *bug) run(ctx context.Context, inject string) (fired []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, mutantTimeout)
	defer cancel()
	args := b.command()
	if args[0] == "e2e" {
		return passedControl(ctx, args[1], args[2]), nil
	}
	if args[0] == "test" {
		return b.failedTests(ctx, args[1], append(args, "core")[2], inject), nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	out, err := exec.CommandContext(ctx, self, append(args, "--inject", inject)...).Output()
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() < exitSafety) {
		return nil, fmt.Errorf("%s: %v: %w", b.Name, args, err)
	}
	for _, f := range slices.Concat(firedCheck.FindAllSubmatch(out, -1), firedInScenario.FindAllSubmatch(out, -1)) {
		if check := string(f[1]); !slices.Contains(fired, check) {
			fired = append(fired, check)
		}
	}
	return b.withOwnRule(fired, out), nil
}

// withOwnRule appends ownRule to the failed checks if the output of a run cites the rule that has the name of b.
func (b *bug) withOwnRule(fired []string, output []byte) []string {
	cited := func(rule *proved.Rule) bool {
		return slices.Contains(rule.Names, b.Name) && strings.Contains(string(output), rule.Citation())
	}
	if slices.ContainsFunc(proved.Rules, cited) {
		return append(fired, ownRule)
	}
	return fired
}

// failedTests runs the named Go test with the given bugs injected. If the test fails, it returns "test" and possibly
// ownRule.
func (b *bug) failedTests(ctx context.Context, name, pkg, inject string) []string {
	cmd := exec.CommandContext(ctx, "go", "test", "-count=1", "-vet=off", "-tags", "mutants", "-overlay", "bin/.mutants/overlay.json", "-run", "^"+name+"$", "./"+pkg)
	cmd.Env = append(os.Environ(), "ARAKOON_INJECT="+inject)
	// a compile error does not count as detection
	if out, _ := cmd.Output(); strings.Contains(string(out), "--- FAIL: "+name) {
		return b.withOwnRule([]string{"test"}, out)
	}
	return nil
}

// passedControl runs the named negative control of an end-to-end suite, and returns ["e2e"] if it
// passes. A negative control is a test that injects a bug itself and passes only if the bug is
// detected.
func passedControl(ctx context.Context, name, suite string) []string {
	cmd := exec.CommandContext(ctx, "go", "test", "-count=1", "-vet=off", "-tags", "e2e", "-short", "-v", "-run", "^"+name+"$", "./cmd/e2e/"+suite)
	out, err := cmd.Output()
	// The exit status is also 0 if the test was skipped or does not exist.
	if err == nil && strings.Contains(string(out), "--- PASS: "+name+" ") {
		return []string{"e2e"}
	}
	return nil
}
