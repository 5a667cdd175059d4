package cli

import (
	"fmt"
	"os"
	"strings"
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
	cmd := &cobra.Command{
		Use:   "shrink " + runArg,
		Short: "Reduce a failing run to a short schedule",
		Example: `  arakoon-sim shrink 42 --out lost.schedule
  arakoon-sim shrink lost.schedule --events 0 --out lost.schedule
  arakoon-sim shrink ci:42 --out sim/internal/replay/testdata/lost.schedule --cause "a promise is not written" --test Lost`,
		Long: `Searches for a smaller run that fails the same check. It first tries a shorter fault phase
and fewer fault classes, nodes, clients and operations. It then removes faults and delays,
replaces faults with simpler ones, and reduces their values. If an expectation fails, the
steps and options stay. The same --events and --runs produce the same result.`,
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
			budget.Progress = shrinkProgress(cmd, file)
			s, err := replay.Shrink(rec, budget)
			if err != nil {
				return err
			}
			s.Commit = commit()
			if cause != "" {
				s.Cause = cause
			}
			return printShrunk(cmd, &s, file, test)
		},
	}
	src.flags(cmd)
	cmd.Flags().Uint64Var(&budget.Events, "events", shrinkEvents, "maximum number of events to simulate (0 means no limit)")
	cmd.Flags().DurationVar(&span, "for", 0, "time limit (0 means no limit)")
	cmd.Flags().IntVar(&budget.Runs, "runs", 0, "maximum number of runs (0 means no limit)")
	cmd.Flags().BoolVar(&budget.AnyCheck, "any-check", false, "accept smaller runs that fail a different check")
	cmd.Flags().StringVar(&file, "out", "", "write the schedule to this file, and update it during the search")
	cmd.Flags().StringVar(&cause, "cause", "", "root cause to record in the header of the schedule")
	cmd.Flags().StringVar(&test, "test", "", "print a Go regression test with this name for package sim/internal/replay")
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

func printShrunk(cmd *cobra.Command, s *replay.Shrunk, file, test string) error {
	out := cmd.OutOrStdout()
	if file != "" {
		if err := os.WriteFile(file, []byte(s.Text()), 0o644); err != nil {
			return err
		}
	} else {
		fmt.Fprint(out, s.Text())
	}
	if test != "" {
		fmt.Fprint(out, goTest(test, file, s))
	}
	fmt.Fprintf(out, "shrink seed=%d check=%s decisions_before=%d decisions=%d events_before=%d events=%d runs=%d minimal=%t\n",
		s.Seed, s.Check, s.Before.Decisions, s.After.Decisions, s.Before.Events, s.After.Events, s.Runs, s.Minimal)
	return nil
}

// goTest returns the source of a regression test for package sim/internal/replay that replays the
// schedule from that package's testdata directory.
func goTest(name, file string, s *replay.Shrunk) string {
	base := file[strings.LastIndexByte(file, '/')+1:]
	if base == "" {
		base = strings.ToLower(name) + ".schedule"
	}
	return fmt.Sprintf(`
// Regression test for a failure of %s: %s
func Test%s(t *testing.T) { replaysClean(t, %q) }
`, s.Check, s.Message, name, base)
}
