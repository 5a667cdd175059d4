// Package cli implements the arakoon-sim command. It is located below sim because it needs the
// simulator's internal packages. Unlike them, it uses files, processes and the real clock.
//
// # Reading order
//
// The command line, and single runs:
//
//	main.go, usage.go                  the list of commands, and the exit codes
//	runid.go, source.go                identifying a run by its ID or by a schedule file
//	run.go, run_steps.go               run and replay, and the steps of a scenario file
//	report.go                          the report of a failure
//	show.go, serve.go                  show, and its editable page
//	shrink.go                          shrink, which reduces a failing run to a short schedule
//	trace.go                           trace, which writes a run as steps of the TLA+ specification
//	interrupt.go, cpuprofile.go        signals, and CPU profiles
//
// Seed sweeps:
//
//	fuzz.go                            fuzz, which runs many seeds until one fails
//	profile.go, seeds.go               the named sets of defaults, and the queue of seeds
//	runner.go, process.go, worker.go   running seeds in worker processes
//	watchdog.go, memory.go             ending a worker that hangs or uses too much memory
//	hugepages_linux.go                 making the heap of a worker faster
//	hugepages_other.go                 the same function for other systems
//	tally.go, cost.go, targets.go      the results, their CPU time, and the coverage targets
//	kinds.go                           the targets for the kinds of messages and updates
//	reach.go                           the times of recoveries, and the combinations of unusual conditions
//	explain.go                         shrinking and reporting the failures
//	summary.go, reportfiles.go         progress lines, summaries and report files
//	merge.go                           merge, which combines the reports of several shards
//	merge_reports.go, merge_groups.go  reading those reports, and grouping their failures
//	history.go, history_files.go       comparing a sweep with earlier ones, and the directory that keeps them
//	history_replay.go, canary.go       replaying the saved failures, and the sweep that must find an injected bug
//	markdown.go                        the summary for the page of a CI job
//	sweep.go                           running tests in parallel for the other commands
//
// Other commands:
//
//	mutants.go, mutants_seek.go        verifying that each injected bug is detected, and finding a seed for it
//	yield.go                           counting the rare bugs that fresh seeds find
//	inject.go, inject_off.go           enabling injected bugs, in builds with and without the mutants tag
//	scenarios.go                       running the scripted scenarios
//	explore.go                         exploring all interleavings of a small cluster
//	power.go                           testing a power loss at every disk operation of a fixed run
//	tree.go, flip.go                   testing the store's tree against power losses and bit flips
//	coverage.go                        reporting how often each fault and each coverage mark occurs
//	checks.go, phrases.go              listing the checks, and the sentences of schedule files
//	site.go                            adding the page to the static site
package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Main executes the command in os.Args and returns its exit status.
func Main() int {
	return run(os.Args[1:], os.Stdout, os.Stderr)
}

// run executes one command line and returns the exit code.
func run(args []string, out, errs io.Writer) int {
	var profile cpuProfile
	began := false
	errs = &lockedWriter{w: errs}
	root := newRoot(out, errs, &profile, &began)
	root.SetArgs(args)
	err := root.Execute()
	if err != nil && !began {
		err = usagef("%s\n  next: arakoon-sim help", strings.TrimSpace(strings.TrimPrefix(err.Error(), errUsage.Error()+": ")))
	}
	err = errors.Join(err, profile.stop())
	var code exitError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &code):
		return int(code)
	case errors.Is(err, errUsage):
		fmt.Fprintf(errs, "arakoon-sim: %v\n", err)
		return exitUsage
	default:
		fmt.Fprintf(errs, "arakoon-sim: %v\n", err)
		return exitCodeUnwrapped
	}
}

// lockedWriter serializes writes. Commands log from several goroutines, because progress lines come
// from a timer and failures come from the workers.
type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

// Write implements io.Writer.
func (l *lockedWriter) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}

// newRoot builds the command tree. It sets *began once the arguments have been parsed, so that the
// caller can distinguish usage errors from errors during execution.
func newRoot(out, errs io.Writer, profile *cpuProfile, began *bool) *cobra.Command {
	root := &cobra.Command{
		Use:   "arakoon-sim",
		Short: "Simulate Arakoon clusters under faults, deterministically",
		Example: `  arakoon-sim run 42 --trace             run one seed and print every event
  arakoon-sim fuzz --for 60s             run many seeds until one fails
  arakoon-sim merge reports/             combine the reports of several fuzz shards
  arakoon-sim coverage --seeds 1000      report how often each fault occurs
  arakoon-sim replay ci:42               replay seed 42 of profile ci
  arakoon-sim shrink 42                  reduce a failing run to a short schedule
  arakoon-sim show 42 --html run.html    write the timeline of a run as a web page
  arakoon-sim power                      test a power loss at every disk operation
  arakoon-sim tree                       test the store against power loss and bit flips
  arakoon-sim explore                    explore every interleaving of a small cluster
  arakoon-sim scenarios                  run the scripted scenarios`,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetOut(out)
	root.SetErr(errs)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usagef("%v", err) })
	root.PersistentFlags().StringP("output", "o", "plain", "output format: plain or json")
	root.PersistentFlags().BoolP("verbose", "v", false, "also print counters for faults and coverage marks, and medians")
	root.PersistentFlags().String("inject", "", "comma-separated bugs to inject (requires arakoon-sim-mutants, built by make mutants)")
	root.PersistentFlags().String("cpuprofile", "", "write a CPU profile for go tool pprof to this file")
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		*began = true
		if f, _ := cmd.Flags().GetString("output"); f != "plain" && f != "json" {
			return usagef("invalid --output %s: expected plain or json", f)
		}
		if err := applyCheckFlags(cmd); err != nil {
			return err
		}
		names, _ := cmd.Flags().GetString("inject")
		if err := injectBugs(names); err != nil {
			return err
		}
		file, _ := cmd.Flags().GetString("cpuprofile")
		return profile.start(file)
	}
	root.AddCommand(runCommand(), fuzzCommand(), replayCommand(), powerCommand(), scenariosCommand(), mutantsCommand(), yieldCommand(), treeCommand(),
		shrinkCommand(), showCommand(), traceCommand(), coverageCommand(), checksCommand(), workerCommand(),
		exploreCommand(), mergeCommand(), phrasesCommand(), huntCommand(), siteCommand())
	root.SetGlobalNormalizationFunc(resolveFlagAlias)
	return root
}

// resolveFlagAlias maps former flag names to the current ones. The former names keep working but
// do not appear in the help text.
func resolveFlagAlias(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch name {
	case "plant":
		return "inject"
	case "planted":
		return "injected"
	default:
		return pflag.NormalizedName(name)
	}
}
