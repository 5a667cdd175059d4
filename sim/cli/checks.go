package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/model/spec"
	"github.com/openvstorage/arakoon-go/sim"
)

func checksCommand() *cobra.Command {
	var guards bool
	cmd := &cobra.Command{
		Use:   "checks",
		Short: "List the checks, or verify that the guards of the bounded models are tested",
		Example: `  arakoon-sim checks
  arakoon-sim checks --guards     disable each guard of the bounded models and show what detects it`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if guards {
				return ablateGuards(cmd)
			}
			return listChecks(cmd)
		},
	}
	cmd.Flags().BoolVar(&guards, "guards", false,
		"disable each guard of the bounded models (model/spec) in turn; 'make prove' tests the guards of spec-step")
	return cmd
}

func listChecks(cmd *cobra.Command) error {
	out := cmd.OutOrStdout()
	for _, c := range sim.Checks() {
		if asJSON(cmd) {
			if err := printJSON(out, map[string]string{"check": c.ID, "says": c.Summary, "source": "sim/" + c.Source}); err != nil {
				return err
			}
			continue
		}
		fmt.Fprintf(out, "%-21s %-28s %s\n", c.ID, "sim/"+c.Source, c.Summary)
	}
	return nil
}

// ablateGuards disables each guard of package spec in turn and prints which model or scripted case
// detects its absence. It exits with status 10 if any guard can be disabled undetected.
func ablateGuards(cmd *cobra.Command) error {
	out := cmd.OutOrStdout()
	caught := 0
	all := spec.Ablate()
	for _, n := range all {
		by := n.DetectedBy
		if by == "" {
			by = "UNDETECTED"
		} else {
			caught++
		}
		fmt.Fprintf(out, "%-24s %s\n", n.Guard, by)
	}
	fmt.Fprintf(out, "guards=%d detected=%d\n", len(all), caught)
	if caught < len(all) {
		return exitError(exitSafety)
	}
	return nil
}
