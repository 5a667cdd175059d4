package cli

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

func checksCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "checks",
		Short: "List the checks, their exceptions, and the situations that the workloads avoid",
		Args:  cobra.NoArgs,
		RunE:  listChecks,
	}
}

func listChecks(cmd *cobra.Command, _ []string) error {
	out := cmd.OutOrStdout()
	for _, c := range check.All() {
		if asJSON(cmd) {
			fields := map[string]string{"check": c.ID, "class": c.Class.String(), "summary": c.Summary,
				"source": "sim/" + c.Source, "observable": strconv.FormatBool(c.Observable)}
			if err := printJSON(out, fields); err != nil {
				return err
			}
			continue
		}
		scope := "internal"
		if c.Observable {
			scope = "observable"
		}
		fmt.Fprintf(out, "%-21s %-11s %-10s %-28s %s\n", c.ID, c.Class, scope, "sim/"+c.Source, c.Summary)
	}
	for _, e := range exception.All() {
		if asJSON(cmd) {
			if err := printJSON(out, e); err != nil {
				return err
			}
			continue
		}
		fmt.Fprintf(out, "\nException %s, to %s\n  rule:    %s\n  period:  %s\n  reason:  %s\n",
			e.Name, strings.Join(e.Checks, ", "), e.Rule, e.Period, e.Reason)
	}
	for _, a := range exception.Avoided {
		if !asJSON(cmd) {
			fmt.Fprintf(out, "\nAvoided: %s\n  reason:  %s\n", a.Situation, a.Reason)
		} else if err := printJSON(out, a); err != nil {
			return err
		}
	}
	return nil
}
