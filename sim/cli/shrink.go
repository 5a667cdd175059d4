package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/replay"
)

// shrinkEvents is the default number of events that shrinking may simulate. It corresponds to about
// ten seconds of CPU time, which makes most runs short enough to read. The limit counts events
// instead of time so that the result does not depend on machine load.
const shrinkEvents = 1_000_000

func shrinkCommand() *cobra.Command {
	var src source
	var budget replay.Budget
	var span time.Duration
	var file, test, cause string
	var sameGroup bool
	cmd := &cobra.Command{
		Use:   "shrink " + runArg,
		Short: "Reduce a failing run to a short schedule",
		Example: `  arakoon-sim shrink 42 --out lost.schedule
  arakoon-sim shrink lost.schedule --events 0 --out lost.schedule
  arakoon-sim shrink ci:42 --test lost-promise --cause "a promise is not written"`,
		Long: `Searches for a smaller run that fails the same check. It first tries a shorter fault phase
and fewer fault classes, nodes, clients and operations. It then removes faults and delays,
replaces faults with simpler ones, and reduces their values. If an expectation fails, the
steps and options stay. The same --events and --runs produce the same result.

With --test NAME, the schedule becomes a regression test in ` + testDir + `.
That also works for a schedule file whose bug has been fixed in the meantime.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := src.load(cmd, args); err != nil {
				return err
			}
			rec, err := src.recording(cmd)
			if err != nil {
				return err
			}
			if span > 0 {
				deadline := time.Now().Add(span)
				budget.Stop = func() bool { return time.Now().After(deadline) }
			}
			if sameGroup || cmd.Flags().Changed("test") {
				budget.Keeps = inSameGroup
			}
			if cmd.Flags().Changed("test") {
				return saveTest(cmd, rec, budget, test, cause)
			}
			budget.Progress = shrinkProgress(cmd, file)
			s, err := replay.Shrink(rec, budget)
			if err != nil {
				return err
			}
			s.Commit = commit()
			if cause != "" {
				s.Cause = cause
			}
			return printShrunk(cmd, &s, file)
		},
	}
	src.flags(cmd)
	cmd.Flags().Uint64Var(&budget.Events, "events", shrinkEvents, "maximum number of events to simulate (0 means no limit)")
	cmd.Flags().DurationVar(&span, "for", 0, "time limit (0 means no limit)")
	cmd.Flags().IntVar(&budget.Runs, "runs", 0, "maximum number of runs (0 means no limit)")
	cmd.Flags().BoolVar(&budget.AnyCheck, "any-check", false, "accept smaller runs that fail a different check")
	cmd.Flags().BoolVar(&sameGroup, "same-message", false, "accept only smaller runs that fail with the same kind of message")
	cmd.Flags().StringVar(&file, "out", "", "write the schedule to this file, and update it during the search")
	cmd.Flags().StringVar(&cause, "cause", "", "root cause to record in the header of the schedule")
	cmd.Flags().StringVar(&test, "test", "", "save the schedule as the regression test with this name (requires --cause)")

	return cmd
}

// shrinkProgress returns a callback that prints progress and saves the best schedule so far to
// file, at most once per second.
func shrinkProgress(cmd *cobra.Command, file string) func(*replay.Shrunk) {
	var last time.Time
	return func(s *replay.Shrunk) {
		if time.Since(last) < time.Second {
			return
		}
		last = time.Now()
		fmt.Fprintf(cmd.ErrOrStderr(), "%d runs: %d decisions, %d events\n", s.Runs, s.After.Decisions, s.After.Events)
		if file != "" {
			if err := os.WriteFile(file, []byte(s.Text()), 0o644); err != nil {
				fmt.Fprintf(cmd.ErrOrStderr(), "cannot save the schedule: %v\n", err)
			}
		}
	}
}

func printShrunk(cmd *cobra.Command, s *replay.Shrunk, file string) error {
	out := cmd.OutOrStdout()
	if file != "" {
		if err := os.WriteFile(file, []byte(s.Text()), 0o644); err != nil {
			return err
		}
	} else {
		fmt.Fprint(out, s.Text())
	}

	fmt.Fprintf(out, "shrink seed=%d check=%s decisions_before=%d decisions=%d events_before=%d events=%d runs=%d minimal=%t\n",
		s.Seed, s.Check, s.Before.Decisions, s.After.Decisions, s.Before.Events, s.After.Events, s.Runs, s.Minimal)
	return nil
}

// testDir is the directory, relative to the repository, whose schedules TestSchedules replays.
const testDir = "sim/internal/replay/testdata"

var testName = regexp.MustCompile(`^[a-z0-9]+(-[a-z0-9]+)*$`)

// saveTest writes rec to testDir. It shrinks rec if it still fails, and refuses a run that has never failed.
func saveTest(cmd *cobra.Command, rec replay.Recording, budget replay.Budget, name, cause string) error {
	file := filepath.Join(testDir, name+".schedule")
	cause = cmp.Or(cause, rec.Cause)
	_, dirErr := os.Stat(testDir)
	_, fileErr := os.Stat(file)
	switch {
	case cmd.Flags().Changed("out"):
		return usagef("--test chooses the file itself: remove --out")
	case !testName.MatchString(name):
		return usagef("invalid --test %q: expected lower-case words joined by hyphens, such as lost-promise", name)
	case cause == "":
		return usagef(`a regression test states the cause of its failure: add --cause "TEXT"`)
	case dirErr != nil:
		return usagef("%v\n  next: run the command in the root directory of the repository", dirErr)
	case fileErr == nil:
		return usagef("%s already exists\n  next: choose another name", file)
	case rec.Check == "":
		return usagef("the run does not fail\n  next: check out the commit at which it has failed, or pass its schedule")
	}
	next := "It fails until the bug is fixed."
	if r := rec.Replay(); r.Failure == nil {
		rec.MarkOptional(&r)
		next = "It passes with this build. Verify that it fails without the fix, because another change may have altered the run."
	} else {
		s, err := replay.Shrink(rec, budget)
		if err != nil {
			return err
		}
		rec = s.Recording
		rec.Commit = commit()
	}
	rec.Cause = cause
	if err := os.WriteFile(file, []byte(rec.Text()), 0o644); err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), "Wrote %s. %s\n  next: go test ./sim/internal/replay -run TestSchedules\n", file, next)
	return nil
}
