package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// runSeeds runs a scenario with consecutive seeds. It stops at the first run that fails or skips a step, and
// reports that run.
func runSeeds(cmd *cobra.Command, src *source, count int) error {
	if count < 1 {
		return usagef("--seeds must be at least 1")
	}
	first := src.rec.Seed
	hashes := map[uint64]bool{}
	for k := range uint64(count) {
		if err := src.reseed(first + k); err != nil {
			return err
		}
		r := runOne(cmd, src.rec.World(), false)
		if r.Failure != nil || src.incomplete(&r) {
			fmt.Fprintf(cmd.ErrOrStderr(), "%d of %d seeds passed before %s\n", k, count, src.name(cmd, &r))
			return report(cmd, src, &r)
		}
		hashes[r.Hash] = true
	}
	if asJSON(cmd) {
		return printJSON(cmd.OutOrStdout(), map[string]any{"seeds": count, "from": first, "distinct": len(hashes)})
	}
	fmt.Fprintf(cmd.OutOrStdout(), "run seeds=%d from=%d verdict=ok distinct=%d\n", count, first, len(hashes))
	return nil
}

// printSteps prints each step that has finished, with the time at which it began.
func printSteps(out io.Writer, r *cluster.Result) {
	run := steps.Of(r)
	for k, outcome := range run.Outcomes {
		step := run.Steps[k]
		if outcome.Unapplied != "" {
			continue
		}
		line := fmt.Sprintf("%7ss  line %-3d %s", seconds(outcome.At), step.Line, step.Text)
		if nodes := config.SeatNames(outcome.Nodes); outcome.Nodes != 0 && !strings.Contains(step.Text, nodes) {
			line += " (" + nodes + ")"
		}
		if step.IsExpectation() {
			line += fmt.Sprintf(": met after %ss", seconds(outcome.Ended-outcome.At))
		}
		fmt.Fprintln(out, line)
	}
}
