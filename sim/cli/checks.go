package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/check"
)

func checksCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "checks",
		Short: "List the checks",
		Args:  cobra.NoArgs,
		RunE:  listChecks,
	}
}

func listChecks(cmd *cobra.Command, _ []string) error {
	out := cmd.OutOrStdout()
	for _, c := range check.All() {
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
