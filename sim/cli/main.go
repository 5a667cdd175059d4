// Package cli implements the arakoon-sim command. It is located below sim because it needs the
// simulator's internal packages. Unlike them, it uses files, processes and the real clock.
package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// Main runs the command line of the process and returns its exit status.
func Main() int {
	return run(os.Args[1:], os.Stdout, os.Stderr)
}

// run executes one command line and returns the exit code.
func run(args []string, out, errs io.Writer) int {
	var profile cpuProfile
	began := false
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

// newRoot is the tree of commands; began is set when the arguments of one were fit.
func newRoot(out, errs io.Writer, profile *cpuProfile, began *bool) *cobra.Command {
	root := &cobra.Command{
		Use:   "arakoon-sim",
		Short: "Simulate Arakoon clusters under faults, deterministically",
		Example: `  arakoon-sim run 42 --trace             one run, one line per event
  arakoon-sim hunt --for 60s             many seeds, until one fails
  arakoon-sim coverage --seeds 1000      how often what happens
  arakoon-sim replay ci:42               a run that failed in a hunt of profile ci, once more
  arakoon-sim shrink 42                  a failure made small enough to read
  arakoon-sim show 42 --html run.html     what happened, as lines or as a page
  arakoon-sim power                      power loss at every disk operation
  arakoon-sim tree                       power loss and flipped bits under the store
  arakoon-sim explore                    every interleaving of a small cluster of the core
  arakoon-sim scenarios                  scripted situations`,
		SilenceUsage:  true,
		SilenceErrors: true,
	}
	root.SetOut(out)
	root.SetErr(errs)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usagef("%v", err) })
	root.PersistentFlags().StringP("output", "o", "plain", "plain or json")
	root.PersistentFlags().BoolP("verbose", "v", false, "print counters too: faults, marks, medians")
	root.PersistentFlags().String("plant", "", "switch on planted bugs (comma separated; needs arakoon-sim-mutants, which make mutants builds)")
	root.PersistentFlags().String("cpuprofile", "", "write where the CPU time goes to a file, for go tool pprof")
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		*began = true
		if f, _ := cmd.Flags().GetString("output"); f != "plain" && f != "json" {
			return usagef("--output %s: plain or json", f)
		}
		names, _ := cmd.Flags().GetString("plant")
		if err := injectBugs(names); err != nil {
			return err
		}
		file, _ := cmd.Flags().GetString("cpuprofile")
		return profile.start(file)
	}
	root.AddCommand(runCommand(), fuzzCommand(), replayCommand(), powerCommand(), scenariosCommand(), mutantsCommand(), treeCommand(),
		shrinkCommand(), showCommand(), traceCommand(), coverageCommand(), checksCommand(), workerCommand(),
		exploreCommand())
	return root
}
