package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// yieldCommand returns the command that measures how many real bugs a sweep finds again.
func yieldCommand() *cobra.Command {
	h := &fuzzer{keepGoing: true}
	var profileName string
	cmd := &cobra.Command{
		Use:   "yield [BUG…] [--cpu 30m]",
		Short: "Count the rare, real bugs that fresh seeds find in a given CPU time",
		Long: `Injects the named bugs together, and runs fresh seeds until they have used the CPU time.
The default is the bugs that sweeps found for release 0.4.0, each after thousands of seeds.

Each failed run is repeated with fewer bugs to find its cause. These further runs do not
count towards the CPU time. A bug that only changes the timing can lead a run into an
unrelated failure, so look at the check that has failed. The result varies with the
seeds, so repeat the command before you judge a change to the simulator by it.

The exit status is 0 however many bugs were found, and 10 if a run fails without any.`,
		Example: `  bin/arakoon-sim-mutants yield --cpu 30m --jobs 2`,
		RunE: func(cmd *cobra.Command, names []string) error {
			bugs, err := choose(injectableBugs(), names)
			if err != nil {
				return err
			}
			if len(names) == 0 {
				for _, b := range bugs {
					if b.Rare {
						names = append(names, b.Name)
					}
				}
			}
			if h.cpuLimit <= 0 {
				return usagef("--cpu must be positive")
			}
			h.inject = strings.Join(names, ",")
			if err := h.prepare(cmd, profileName, 0); err != nil {
				return err
			}
			h.queue.fixed = 0
			return h.measureYield(cmd, names)
		},
	}
	f := cmd.Flags()
	f.DurationVar(&h.cpuLimit, "cpu", 30*time.Minute, "CPU time of all runs together")
	f.StringVar(&profileName, "profile", "ci", "profile that sets the run length: smoke, ci or soak")
	f.Uint64Var(&h.from, "from", 0, "first seed (default: a random one)")
	f.IntVar(&h.jobs, "jobs", 1, "number of worker processes")
	f.StringVar(&h.options, "options", "", "override the options of every seed: name=value,…")
	return cmd
}

// measureYield runs the sweep, and prints a line for each bug and a summary.
func (h *fuzzer) measureYield(cmd *cobra.Command, bugs []string) error {
	ctx, stop := untilSignal(cmd.Context())
	defer stop()
	fmt.Fprintf(cmd.ErrOrStderr(), "profile %s, --from %d, commit %s\n", h.profile.name, h.from, commit())
	h.run(ctx)
	if h.err != nil {
		return h.err
	}
	out := cmd.OutOrStdout()
	finds := map[string][]*failedSeed{}
	var unrelated int
	for i := range h.failed {
		f := &h.failed[i]
		causes, err := h.causesOf(ctx, f, bugs)
		if err != nil {
			return err
		}
		if causes == nil {
			unrelated++
			fmt.Fprintf(out, "FAILED without an injected bug: %s replay %s\n", program, f.run)
		}
		for _, name := range causes {
			finds[name] = append(finds[name], f)
		}
	}
	if ctx.Err() != nil {
		return fmt.Errorf("the measurement is incomplete: %w", context.Cause(ctx))
	}
	for _, name := range bugs {
		if runs := finds[name]; runs == nil {
			fmt.Fprintf(out, "missed %s\n", name)
		} else {
			fmt.Fprintf(out, "found  %s in %s, first after %v: %s fails %s\n", name, counted(uint64(len(runs)), "run"),
				runs[0].after.Round(time.Second), runs[0].run, runs[0].Failure.Check)
		}
	}
	h.printReach(out)
	fmt.Fprintf(out, "yield injected=%d found=%d unrelated=%d seeds=%d runs=%d cpu_seconds=%.0f\n",
		len(bugs), len(finds), unrelated, h.seeds, h.seeds+h.focused, h.cost.busy.Seconds())
	if unrelated > 0 {
		return exitError(exitSafety)
	}
	return nil
}

// causesOf returns a smallest subset of the bugs with which a run still fails. It is nil if the run fails without any.
func (h *fuzzer) causesOf(ctx context.Context, f *failedSeed, bugs []string) ([]string, error) {
	task := seedTask{Seed: f.Seed}
	if fails, err := h.failsWith(ctx, task, ""); fails || err != nil {
		return nil, err
	}
	causes := bugs
	for _, name := range bugs {
		others := slices.DeleteFunc(slices.Clone(causes), func(other string) bool { return other == name })
		fails, err := h.failsWith(ctx, task, strings.Join(others, ","))
		if err != nil {
			return nil, err
		}
		if fails {
			causes = others
		}
	}
	return causes, nil
}
