package cli

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

func runCommand() *cobra.Command {
	var src source
	var file string
	var trace bool
	var seeds int
	cmd := &cobra.Command{
		Use:   "run " + runArg,
		Short: "Run a seed, a schedule or a scenario file",
		Example: `  arakoon-sim run 42
  arakoon-sim run ci:42                   use profile ci, which runs ten times as long
  arakoon-sim run 42 --trace | less
  arakoon-sim run 42 --options nodes=5,lose=0
  arakoon-sim run 42 --record FILE        save the schedule for "replay FILE"
  arakoon-sim run FILE --seeds 100        run a scenario with 100 seeds
  arakoon-sim run FILE:17                 run a scenario with seed 17`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := src.load(cmd, args); err != nil {
				return err
			}
			if cmd.Flags().Changed("seeds") {
				return runSeeds(cmd, &src, seeds)
			}
			w, err := src.world()
			if err != nil {
				return err
			}
			if !trace {
				followSteps(cmd, w)
			}
			r := runOne(cmd, w, trace)
			if file != "" {
				rec := record(cmd, &r)
				rec.Cause = src.rec.Cause
				if err := os.WriteFile(file, []byte(rec.Text()), 0o644); err != nil {
					return err
				}
			}
			return report(cmd, &src, &r)
		},
	}
	src.flags(cmd)
	cmd.Flags().BoolVar(&trace, "trace", false, "print one line per event")
	cmd.Flags().StringVar(&file, "record", "", "write the schedule of decisions to a file")
	cmd.Flags().IntVar(&seeds, "seeds", 0, "run a scenario file with this many seeds, until one fails")
	cmd.MarkFlagsMutuallyExclusive("seeds", "trace")
	cmd.MarkFlagsMutuallyExclusive("seeds", "record")
	goOnFlag(cmd)
	return cmd
}

func replayCommand() *cobra.Command {
	var src source
	var quiet bool
	cmd := &cobra.Command{
		Use:   "replay " + runArg,
		Short: "Replay a run and print its trace",
		Example: `  arakoon-sim replay 42
  arakoon-sim replay ci:42
  arakoon-sim replay lost-promise.schedule`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := src.load(cmd, args); err != nil {
				return err
			}
			w, err := src.world()
			if err != nil {
				return err
			}
			if quiet {
				followSteps(cmd, w)
			}
			r := runOne(cmd, w, !quiet)
			return report(cmd, &src, &r)
		},
	}
	src.flags(cmd)
	cmd.Flags().BoolVar(&quiet, "quiet", false, "do not print the trace")
	goOnFlag(cmd)
	return cmd
}

func goOnFlag(cmd *cobra.Command) {
	cmd.Flags().Bool("go-on", false, "continue after a check fails, and report later failures too")

}

func runOne(cmd *cobra.Command, w *cluster.World, trace bool) cluster.Result {
	w.Replay = true

	if on, _ := cmd.Flags().GetBool("go-on"); on {
		w.ContinueAfterFailure()
	}
	if !trace {
		return w.Run()
	}
	out := bufio.NewWriterSize(cmd.OutOrStdout(), 1<<16)
	defer out.Flush()
	w.Trace(out)
	return w.Run()
}

// report prints the result of one run and returns the exitError for its failure, if any. The last
// line of a failure report is the command that replays the run.
func report(cmd *cobra.Command, src *source, r *cluster.Result) error {
	out := cmd.OutOrStdout()
	name := src.name(cmd, r)
	if !asJSON(cmd) {
		printSteps(out, r)
	}
	verdict, exit := src.verdict(cmd, r)
	if asJSON(cmd) {
		o := outcomeOf(r, name)
		o.Unapplied = src.rec.Unapplied(r)
		if r.Failure != nil {
			o.FaultList = faultsOf(r)
		}
		if err := printJSON(out, o); err != nil {
			return err
		}
		return exit
	}
	if verbose(cmd) {
		faults, _ := faultList(&r.Faults)
		fmt.Fprintf(out, "options %s\nfaults%s\n", r.Options, faults)
	}
	if r.Failure == nil || verbose(cmd) {
		printStats(out, r, verdict)
	}
	if r.Failure != nil {
		run, _, _ := strings.Cut(name, " ")
		printFailure(out, run, r.Failure)
		for i := range r.Also {
			printFailure(out, run, &r.Also[i])
		}
		printFaults(out, faultsOf(r))
		// Repeat this flag, so that the suggested commands reproduce the same failures.
		whole := name
		if on, _ := cmd.Flags().GetBool("go-on"); on {
			whole += " --go-on"
		}
		printHarmSearch(out, r.Failure.Check, injectedBugs(cmd))
		printHints(out, hint{program + " show " + whole + " --html page.html", "timeline of the run"},
			hint{program + " shrink " + name + " --out min.schedule", "a smaller run that fails in the same way"},
			hint{program + " replay " + whole, "the full trace"})
	}
	return exit
}

// verdict returns the verdict of a run and its exitError, if any. It also prints the lines of a schedule
// that had no effect.
func (s *source) verdict(cmd *cobra.Command, r *cluster.Result) (string, error) {
	unapplied := s.rec.Unapplied(r)
	for _, message := range unapplied {
		fmt.Fprintln(cmd.ErrOrStderr(), message)
	}
	switch {
	case r.Failure != nil:
		return r.Failure.Check, exitFor(r.Failure)
	case len(steps.Of(r).Incomplete()) > 0:
		fmt.Fprintln(cmd.ErrOrStderr(), "  next: correct or remove these steps. No check has failed")
		return "step-not-run", exitError(exitCoverage)
	case s.incomplete(r):
		fmt.Fprintln(cmd.ErrOrStderr(), `  next: correct or remove these lines, or begin those of faults with "optional: "`)
		return "fault-not-injected", exitError(exitCoverage)
	default:
		return "ok", nil
	}
}

// incomplete reports whether the run has skipped a step, or a fault of a schedule that --options has not edited.
func (s *source) incomplete(r *cluster.Result) bool {
	return len(steps.Of(r).Incomplete()) > 0 || !s.edited && len(s.rec.Unapplied(r)) > 0
}

func printStats(out io.Writer, r *cluster.Result, verdict string) {
	fmt.Fprintf(out, "run seed=%d verdict=%s hash=%016x events=%d messages=%d syncs=%d updates=%d reads=%d lease_reads=%d virtual=%ss\n",
		r.Seed, verdict, r.Hash, r.Stats.Events, r.Stats.Messages, r.Stats.Syncs, r.Stats.Updates, r.Stats.Reads,
		r.Stats.LeaseReads, seconds(r.Virtual))
}
