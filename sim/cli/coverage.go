package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

func coverageCommand() *cobra.Command {
	h := &fuzzer{keepGoing: true}
	var profileName string
	var seeds uint64
	cmd := &cobra.Command{
		Use:   "coverage --seeds N",
		Short: "Report how often each fault and each coverage mark occurs",
		Example: `  arakoon-sim coverage --seeds 1000 --jobs 2
  arakoon-sim coverage --seeds 300 --options nodes=5`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := h.prepare(cmd, profileName, seeds); err != nil {
				return err
			}
			return h.runCoverage(cmd)
		},
	}
	f := cmd.Flags()
	f.StringVar(&profileName, "profile", "ci", "profile to run: smoke, ci or soak")
	f.Uint64Var(&seeds, "seeds", 1000, "number of seeds to run")
	f.Uint64Var(&h.from, "from", 1, "first seed")
	f.IntVar(&h.jobs, "jobs", 1, "number of worker processes")
	f.StringVar(&h.options, "options", "", "override the options of every seed: name=value,…")
	return cmd
}

// runCoverage runs the seeds and prints the coverage tables. Failed seeds are counted but do not
// affect the exit status.
func (h *fuzzer) runCoverage(cmd *cobra.Command) error {
	ctx, stop := untilSignal(cmd.Context())
	defer stop()
	h.run(ctx)
	if h.err != nil && ctx.Err() == nil {
		return h.err
	}
	if asJSON(cmd) {
		return printJSON(cmd.OutOrStdout(), h.summary(ctx.Err() != nil))
	}
	h.printCoverage(cmd.OutOrStdout())
	return signalled(ctx)
}

// printCoverage prints how often each class of fault was injected, and how many seeds reached each
// situation that is tracked for coverage. It prints totals and rates per 1,000 seeds.
func (h *fuzzer) printCoverage(out io.Writer) {
	per := func(n uint64) float64 { return float64(n) * 1000 / float64(max(h.seeds, 1)) }
	fmt.Fprintf(out, "%-20s %-9s %10s %12s  %s\n", "fault class", "family", "injected", "per 1,000", "description and purpose")
	for _, f := range config.Faults() {
		c := f.Class()
		text := c.Description
		if c.Purpose != "" {
			text += ": " + c.Purpose
		}
		fmt.Fprintf(out, "%-20s %-9s %10d %12.1f  %s\n", f, c.Family, h.faults[f], per(h.faults[f]), text)
	}
	fmt.Fprintf(out, "\n%-20s %10s %12s %9s  %s\n", "mark", "seeds", "per 1,000", "required", "description")
	for _, m := range cluster.Marks() {
		fmt.Fprintf(out, "%-20s %10d %12.1f %9d  %s\n", m, h.marks[m], per(h.marks[m]), m.Required(h.seeds), m.Meaning())
	}
	fmt.Fprintf(out, "median per seed: events=%d elections=%d power_losses=%d\n", medianOf(h.events), medianOf(h.elections), medianOf(h.powerLosses))
	fmt.Fprintf(out, "coverage seeds=%d classes=%d marks=%d failures=%d\n", h.seeds, len(config.Faults()), len(cluster.Marks()), len(h.failed))
}
