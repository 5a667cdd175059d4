package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/kvstore/tree/treetest"
)

func treeCommand() *cobra.Command {
	var histories, from uint64
	var jobs int
	cmd := &cobra.Command{
		Use:   "tree",
		Short: "Test the store's tree against power losses and bit flips",
		Long: `Generates random sequences of checkpoints (histories) on an in-memory disk. It simulates a
power loss at every disk operation, including two in a row and after a failed sync, and
compares the recovered tree with a model. It also fails every write for lack of space, and
retries the checkpoint. It then flips bits in every page of a small store. The integrity
check must detect every flip, and no read may return wrong data.`,
		Example: `  arakoon-sim tree --histories 1000
  arakoon-sim tree --from 17 --histories 1      repeat a single history`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if histories < 1 || jobs < 1 {
				return usagef("--histories and --jobs must be at least 1")
			}
			return runTrees(cmd, from, histories, jobs)
		},
	}
	cmd.Flags().Uint64Var(&histories, "histories", 1000, "number of histories to test")
	cmd.Flags().Uint64Var(&from, "from", 1, "seed of the first history")
	cmd.Flags().IntVar(&jobs, "jobs", 2, "number of histories to test in parallel")
	return cmd
}

// treeRun holds the results of one or more histories.
type treeRun struct {
	done     uint64
	total    treetest.Result
	failures []error
}

func runHistory(seed uint64) treeRun {
	result, err := treetest.Run(seed, treetest.Options{})
	r := treeRun{done: 1, total: result}
	if err != nil {
		r.failures = []error{err}
	}
	return r
}

func (r *treeRun) add(other treeRun) {
	r.done += other.done
	r.total.Add(other.total)
	r.failures = append(r.failures, other.failures...)
}

func runTrees(cmd *cobra.Command, from, histories uint64, jobs int) error {
	start := time.Now()
	var r treeRun
	sweep(cmd, jobs, histories, func(k uint64) treeRun { return runHistory(from + k) }, r.add, func() string {
		return fmt.Sprintf("%d of %d histories, %d images, %d failures", r.done, histories, r.total.Images, len(r.failures))
	})
	return r.report(cmd, start)
}

func (r *treeRun) report(cmd *cobra.Command, start time.Time) error {
	out := cmd.OutOrStdout()
	for i, err := range r.failures {
		if i == 20 {
			fmt.Fprintf(out, "… and %d more\n", len(r.failures)-i)
			break
		}
		fmt.Fprintf(out, "FAIL tree commit=%s %v\n", commit(), err)
	}
	f, err := flipEveryPage()
	if err != nil {
		return err
	}
	for _, text := range f.failures {
		fmt.Fprintf(out, "FAIL tree commit=%s %s\n", commit(), text)
	}
	fmt.Fprintf(out, "twice=%d failed_syncs=%d full=%d full_writes=%d older=%d pages_flipped=%d found=%d refused_reads=%d\n",
		r.total.Twice, r.total.FailedSyncs, r.total.Full, r.total.FullWrites, r.total.Older, f.pages, f.found, f.refused)
	fmt.Fprintf(out, "tree histories=%d boundaries=%d images=%d lost=%d damaged=%d flips=%d served_wrong=%d seconds=%.0f\n", r.done,
		r.total.Operations, r.total.Images, len(r.failures), f.flips-f.found, f.flips, f.wrong, time.Since(start).Seconds())
	if len(r.failures) > 0 || f.wrong > 0 || f.found < f.flips {
		return exitError(exitSafety)
	}
	return nil
}
