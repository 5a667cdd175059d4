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
		Short: "Power loss at every disk operation of a fixed run, and again during the recovery",
		Long: `Runs a fixed history of three nodes (first boot, writes, a change of master) and
lets one, two and all nodes lose power at every disk operation of it, with every
image that a power loss may leave where few operations are pending; then again
at every disk operation of the recovery. Nothing acknowledged may be lost, and
the cluster must come back by itself.`,
		Example: `  arakoon-sim power --jobs 2
  arakoon-sim power --stride 10      every tenth operation`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if stride < 1 || jobs < 1 {
				return usagef("--stride and --jobs are at least 1")
			}
			return runPower(cmd, stride, jobs, outcomeOnly)
		},
	}
	cmd.Flags().IntVar(&stride, "stride", 1, "try every so many operations")
	cmd.Flags().IntVar(&jobs, "jobs", 2, "boundaries to try at once")
	cmd.Flags().BoolVar(&outcomeOnly, "outcome-only", false, "count only acknowledged updates that are missing at the end")
	return cmd
}

// powerRun is a run over the boundaries.
type powerRun struct {
	mu    sync.Mutex
	left  []scenario.Boundary
	total scenario.PowerReport
}

// one tries the next boundary and skips those that the stride leaves out; false says
// that none is left.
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
