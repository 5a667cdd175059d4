package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// seedsPerReport is the number of seeds after which runSeeds reports its progress.
const seedsPerReport = 10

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
		if passed := int(k) + 1; passed%seedsPerReport == 0 && passed < count {
			fmt.Fprintf(cmd.ErrOrStderr(), "%d of %d seeds have passed\n", passed, count)
		}
	}
	if asJSON(cmd) {
		return printJSON(cmd.OutOrStdout(), map[string]any{"seeds": count, "from": first, "distinct": len(hashes)})
	}
	fmt.Fprintf(cmd.OutOrStdout(), "run seeds=%d from=%d verdict=ok distinct=%d\n", count, first, len(hashes))
	return nil
}

// followSteps makes w print the progress of its steps while it runs. With JSON output, the progress goes to
// standard error.
func followSteps(cmd *cobra.Command, w *cluster.World) {
	run, hasSteps := w.Director.(*steps.Run)
	if !hasSteps {
		return
	}
	out := cmd.OutOrStdout()
	if asJSON(cmd) {
		out = cmd.ErrOrStderr()
	}
	run.OnNote = func(n steps.Note) { printNote(out, n) }
}

// printSteps prints the progress of the steps of a finished run, unless followSteps has already printed it.
func printSteps(out io.Writer, r *cluster.Result) {
	run := steps.Of(r)
	if run.OnNote != nil {
		return
	}
	for _, n := range run.Notes {
		printNote(out, n)
	}
}

func printNote(out io.Writer, n steps.Note) {
	fmt.Fprintf(out, "%7ss  line %-3d %s\n", seconds(n.At), n.Line, n.Text)
}
