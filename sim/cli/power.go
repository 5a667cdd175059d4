package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/scenario"
)

func powerCommand() *cobra.Command {
	var stride, jobs int
	var outcomeOnly bool
	cmd := &cobra.Command{
		Use:   "power",
		Short: "Test a power loss at every disk operation of a fixed run and of its recovery",
		Long: `Runs a fixed workload on three nodes: first boot, writes and a change of master. At every
disk operation, it cuts the power to one, two and all three nodes. If few operations are
pending, every possible disk image is tested, and otherwise a sample. It then cuts the
power again at every disk operation of the recovery. No acknowledged update may be lost,
and the cluster must recover without intervention.`,
		Example: `  arakoon-sim power --jobs 2
  arakoon-sim power --stride 10      test every tenth operation`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if stride < 1 || jobs < 1 {
				return usagef("--stride and --jobs must be at least 1")
			}
			return runPower(cmd, stride, jobs, outcomeOnly)
		},
	}
	cmd.Flags().IntVar(&stride, "stride", 1, "test only every nth disk operation")
	cmd.Flags().IntVar(&jobs, "jobs", 2, "number of disk operations to test in parallel")
	cmd.Flags().BoolVar(&outcomeOnly, "outcome-only", false, "ignore the checks and report only acknowledged updates that are missing at the end")
	return cmd
}

func runPower(cmd *cobra.Command, stride, jobs int, outcomeOnly bool) error {
	start := time.Now()
	boundaries := scenario.Boundaries()
	count := (len(boundaries) + stride - 1) / stride
	test := func(k uint64) scenario.PowerReport { return scenario.Power(boundaries[int(k)*stride], outcomeOnly) }
	var total scenario.PowerReport
	sweep(cmd, jobs, uint64(count), test, total.Add, func() string {
		return fmt.Sprintf("%d of %d operations, %d images, %d failures",
			total.Boundaries, count, total.Images, len(total.Failures))
	})
	return reportPower(cmd, &total, start)
}

func reportPower(cmd *cobra.Command, total *scenario.PowerReport, start time.Time) error {
	out := cmd.OutOrStdout()
	for i, f := range total.Failures {
		if i == 20 {
			fmt.Fprintf(out, "… and %d more\n", len(total.Failures)-i)
			break
		}
		fmt.Fprintf(out, "FAIL power commit=%s %s\n", commit(), f)
	}
	fmt.Fprintf(out, "power boundaries=%d images=%d lost=%d stuck=%d seconds=%.0f\n",
		total.Boundaries, total.Images, total.Lost, total.Stuck, time.Since(start).Seconds())
	switch {
	case total.Lost > 0:
		return exitError(exitSafety)
	case total.Stuck > 0:
		return exitError(exitLiveness)
	default:
		return nil
	}
}
