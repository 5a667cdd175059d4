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
)

// bug is a planted bug, as the table has it: its fields are those of core.BugInfo, which
// only a planted build has.
type bug struct {
	Name   string // as --plant takes it
	Run    string // what shows it: see command
	Checks string // that fire then, separated by commas; "": any
	Leaves string // what it leaves out
}

// command returns the arguments of arakoon-sim that take the run of a bug.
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

// mutants plants one bug after the other and takes the run that the table names.
type mutants struct {
	jobs     int
	seek     int    // seeds that are tried for a bug that isn't red
	table    string // the file that gets the new seed
	out      io.Writer
	mu       sync.Mutex // over out and table
	detected int
}

func mutantsCommand() *cobra.Command {
	var m mutants
	cmd := &cobra.Command{
		Use:   "mutants [BUG…]",
		Short: "Plant one bug after the other: the run that the table names for it must fail",
		Long: `Plants one bug after the other and takes the run that the table of planted bugs
(sim/mutants/_files/core/bugs.go) names for it: it must fail, of the check that stands
there. A change of options or of what is drawn moves runs, so a seed may show its bug no
more: --seek looks for another and writes it into the table.`,
		Example: `  make mutants
  bin/arakoon-sim-mutants mutants
  bin/arakoon-sim-mutants mutants lease-from-ack
  bin/arakoon-sim-mutants mutants --seek 1000`,
		RunE: func(cmd *cobra.Command, args []string) error {
			m.out = cmd.OutOrStdout()
			return m.run(cmd.Context(), args)
		},
	}
	cmd.Flags().IntVar(&m.jobs, "jobs", 2, "runs at once")
	cmd.Flags().IntVar(&m.seek, "seek", 0, "try so many seeds for each bug that isn't red, and write the one that shows it into the table")
	cmd.Flags().StringVar(&m.table, "table", "sim/mutants/_files/core/bugs.go", "the `file` that --seek writes")
	return cmd
}

// run ends with exit code 13 if a bug isn't seen.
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
	fmt.Fprintf(m.out, "mutants planted=%d red=%d seconds=%.0f\n", len(bugs), m.detected, time.Since(start).Seconds())
	if m.detected < len(bugs) {
		return exitError(exitCoverage)
	}
	return nil
}

// choose returns the named bugs; all if none is named.
func choose(all []bug, names []string) ([]bug, error) {
	if all == nil {
		return nil, usagef("this build has no planted bugs: use bin/arakoon-sim-mutants, which make mutants builds")
	}
	for _, name := range names {
		if !slices.ContainsFunc(all, func(b bug) bool { return b.Name == name }) {
			return nil, usagef("no planted bug is called %q", name)
		}
	}
	return slices.DeleteFunc(all, func(b bug) bool { return len(names) > 0 && !slices.Contains(names, b.Name) }), nil
}

// show takes the run of a bug, and looks for another one if that shows nothing.
func (m *mutants) verify(ctx context.Context, b bug) error {
	start := time.Now()
	fired, err := b.run(ctx, b.Name)
	if err != nil {
		return err
	}
	word := "red"
	if !b.detectedBy(fired) {
		word = "GREEN"
		if seed, all := m.seekSeed(ctx, b); seed != "" {
			word = "found"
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
	}
	_, err = fmt.Fprintf(m.out, "%-5s %-26s %4.1fs  %-30s %s\n", word, b.Name, time.Since(start).Seconds(), b.Run, strings.Join(fired, ","))
	return err
}

// seen reports whether the checks of a bug are among those that fired.
func (b *bug) detectedBy(fired []string) bool {
	for _, check := range strings.FieldsFunc(b.Checks, func(r rune) bool { return r == ',' }) {
		if !slices.Contains(fired, check) {
			return false
		}
	}
	return len(fired) > 0
}

// mutantTimeout ends a run that a planted bug keeps from ending.
const mutantTimeout = 3 * time.Minute

var firedCheck = regexp.MustCompile(`(?m)^(?:FAILED|FAIL|RED|check) +([\w-]+)`)

// play takes the run of a bug, with some planted, in a process of its own, and returns the
// checks that fired.
func (b *bug) run(ctx context.Context, inject string) (fired []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, mutantTimeout)
	defer cancel()
	args := b.command()
	if args[0] == "e2e" {
		return passedControl(ctx, args[1], args[2]), nil
	}
	if args[0] == "test" {
		return failedTests(ctx, args[1], append(args, "core")[2], inject), nil
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	out, err := exec.CommandContext(ctx, self, append(args, "--plant", inject)...).Output()
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() < exitSafety) {
		return nil, fmt.Errorf("%s: %v: %w", b.Name, args, err)
	}
	for _, f := range firedCheck.FindAllSubmatch(out, -1) {
		if check := string(f[1]); !slices.Contains(fired, check) {
			fired = append(fired, check)
		}
	}
	return fired, nil
}

// failedTests runs a test of a package with a bug planted, and returns "test" if it fails.
func failedTests(ctx context.Context, name, pkg, inject string) []string {
	cmd := exec.CommandContext(ctx, "go", "test", "-count=1", "-vet=off", "-tags", "mutants", "-overlay", "bin/.mutants/overlay.json", "-run", "^"+name+"$", "./"+pkg)
	cmd.Env = append(os.Environ(), "ARAKOON_INJECT="+inject)
	if out, _ := cmd.Output(); strings.Contains(string(out), "--- FAIL: "+name) { // a build that fails shows nothing
		return []string{"test"}
	}
	return nil
}

// passedControl runs a negative control of an end-to-end suite, and returns "e2e" if it passes.
// A control injects its bug itself, and passes only if that bug is detected.
func passedControl(ctx context.Context, name, suite string) []string {
	cmd := exec.CommandContext(ctx, "go", "test", "-count=1", "-vet=off", "-tags", "e2e", "-short", "-v", "-run", "^"+name+"$", "./cmd/arakoon/e2e/"+suite)
	out, err := cmd.Output()
	// The exit status is also 0 if the test was skipped or does not exist.
	if err == nil && strings.Contains(string(out), "--- PASS: "+name+" ") {
		return []string{"e2e"}
	}
	return nil
}
