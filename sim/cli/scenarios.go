package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/scenario"
)

func scenariosCommand() *cobra.Command {
	var trace bool
	cmd := &cobra.Command{
		Use:   "scenarios [NAME…]",
		Short: "Run the scripted scenarios",
		Example: `  arakoon-sim scenarios
  arakoon-sim scenarios lift --trace
  arakoon-sim scenarios --injected    verify that each scenario detects its bug (arakoon-sim-mutants)`,
		RunE: func(cmd *cobra.Command, args []string) error {
			injected, _ := cmd.Flags().GetBool("injected")
			if injected && injectableBugs() == nil {
				return usagef("this binary cannot inject bugs. Next: run make mutants and use bin/arakoon-sim-mutants")
			}
			return runScenarios(cmd, args, trace, injected)
		},
	}
	cmd.Flags().BoolVar(&trace, "trace", false, "print one line per event")
	cmd.Flags().Bool("injected", false, "inject each scenario's bug and require the scenario to fail")
	return cmd
}

func runScenarios(cmd *cobra.Command, names []string, trace, injected bool) error {
	out := cmd.OutOrStdout()
	var show func(*cluster.World)
	if trace {
		show = func(w *cluster.World) { w.Trace(out) }
	}
	ran, failed := 0, 0
	for _, sc := range scenario.Scenarios() {
		if len(names) > 0 && !slices.Contains(names, sc.Name) || injected && sc.Bug == "" {
			continue
		}
		if injected {
			if err := injectBugs(sc.Bug); err != nil {
				return err
			}
		}
		p := sc.Run(show)
		ran++
		if p.Problem != "" {
			failed++
		}
		printScenario(cmd, sc, p, injected)
	}
	if ran == 0 {
		return usagef("no scenario is named %v", names)
	}
	wanted := 0
	if injected {
		wanted = ran
	}
	fmt.Fprintf(out, "scenarios ran=%d failed=%d\n", ran, failed)
	if failed != wanted {
		return exitError(exitSafety)
	}
	return nil
}

func printScenario(cmd *cobra.Command, sc scenario.Scenario, p scenario.Result, injected bool) {
	out := cmd.OutOrStdout()
	if asJSON(cmd) {
		_ = printJSON(out, struct {
			scenario.Result
			Description string
		}{p, sc.About})
		return
	}
	verdict := "ok  "
	if p.Problem != "" {
		verdict = "FAIL"
	}
	line := fmt.Sprintf("%s %-14s %s", verdict, p.Name, p.Metrics)
	if injected {
		line += " bug=" + p.Bug
	}
	if p.Problem != "" {
		line += ": " + p.Problem
	}
	fmt.Fprintf(out, "%s  (%s)\n", line, sc.About)
}
