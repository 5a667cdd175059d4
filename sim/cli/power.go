package cli

import (
	"fmt"
	"sync"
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

// powerRun holds the shared state of the power command: the disk operations that remain to be
// tested and the results so far.
type powerRun struct {
	mu    sync.Mutex
	left  []scenario.Boundary
	total scenario.PowerReport
}

// one tests a power loss at the next disk operation and skips the following stride-1 operations. It
// returns false if no operation is left.
func (r *powerRun) one(stride int, outcomeOnly bool) bool {
	r.mu.Lock()
	if len(r.left) == 0 {
		r.mu.Unlock()
		return false
	}
	b := r.left[0]
	r.left = r.left[min(stride, len(r.left)):]
	r.mu.Unlock()
	rep := scenario.Power(b, outcomeOnly)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.total.Add(rep)
	return true
}

func runPower(cmd *cobra.Command, stride, jobs int, outcomeOnly bool) error {
	start := time.Now()
	r := &powerRun{left: scenario.Boundaries()}
	all := (len(r.left) + stride - 1) / stride
	sweep(cmd, jobs, func() bool { return r.one(stride, outcomeOnly) }, func() string {
		r.mu.Lock()
		defer r.mu.Unlock()
		return fmt.Sprintf("%d of %d operations, %d images, %d failures", r.total.Boundaries, all, r.total.Images, len(r.total.Failures))
	})
	return r.report(cmd, start)
}

func (r *powerRun) report(cmd *cobra.Command, start time.Time) error {
	out := cmd.OutOrStdout()
	for i, f := range r.total.Failures {
		if i == 20 {
			fmt.Fprintf(out, "… and %d more\n", len(r.total.Failures)-i)
			break
		}
		fmt.Fprintf(out, "FAIL power commit=%s %s\n", commit(), f)
	}
	fmt.Fprintf(out, "power boundaries=%d images=%d lost=%d stuck=%d seconds=%.0f\n",
		r.total.Boundaries, r.total.Images, r.total.Lost, r.total.Stuck, time.Since(start).Seconds())
	switch {
	case r.total.Lost > 0:
		return exitError(exitSafety)
	case r.total.Stuck > 0:
		return exitError(exitLiveness)
	default:
		return nil
	}
}
