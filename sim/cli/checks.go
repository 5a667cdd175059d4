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
		Short: "List what is checked, or show that the checks see what they must",
		Example: `  arakoon-sim checks
  arakoon-sim checks --guards     each guard of the spec (spec-step) left out, and who notices`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if guards {
				return ablateGuards(cmd)
			}
			return listChecks(cmd)
		},
	}
	cmd.Flags().BoolVar(&guards, "guards", false, "leave out the guards of the spec, one at a time (half a minute)")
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

// ablateGuards ends with exit code 10 if a guard could be left out without notice.
func ablateGuards(cmd *cobra.Command) error {
	out := cmd.OutOrStdout()
	caught := 0
	all := spec.Ablate()
	for _, n := range all {
		by := n.By
		if by == "" {
			by = "NOBODY"
		} else {
			caught++
		}
		fmt.Fprintf(out, "%-24s %s\n", n.Guard, by)
	}
	fmt.Fprintf(out, "guards=%d caught=%d\n", len(all), caught)
	if caught < len(all) {
		return exitError(exitSafety)
	}
	return nil
}
