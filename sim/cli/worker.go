package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// The fuzz command runs seeds in worker subprocesses. This isolates crashes and hangs, and releases
// any leaked memory when a worker exits. The parent writes one task at a time to the worker's
// standard input and reads the result from its standard output, both as JSON lines.

// seedTask asks a worker to run one seed.
type seedTask struct {
	Seed uint64 `json:"seed"`
}

// seedResult is a worker's response to a seedTask.
type seedResult struct {
	Seed      uint64             `json:"seed"`
	Options   string             `json:"options,omitempty"` // set only if the run failed
	Failure   *cluster.Failure   `json:"failure,omitempty"`
	Hash      uint64             `json:"hash"`
	Disks     uint64             `json:"disks"`
	Decisions int                `json:"decisions"`
	Stats     cluster.Stats      `json:"stats"`
	Faults    config.FaultCounts `json:"faults"`
	Marks     cluster.MarkCounts `json:"marks"`
	Virtual   int64              `json:"virtual"`  // simulated time in nanoseconds
	Busy      time.Duration      `json:"cpu_time"` // CPU time used by the run, in nanoseconds

	Exceptions exception.Uses `json:"exceptions,omitempty"`
}

// unfinished reports whether the worker died or hung, in which case only Seed and Failure are set.
func (a *seedResult) unfinished() bool {
	return a.Failure != nil && (a.Failure.Check == checkDied || a.Failure.Check == checkHung)
}

// result converts a to a cluster.Result for the determinism check. The options are omitted, because
// both runs of a seed use the same options.
func (a *seedResult) result() *cluster.Result {
	return &cluster.Result{Seed: a.Seed, Failure: a.Failure, Hash: a.Hash, Disks: a.Disks, Stats: a.Stats,
		Faults: a.Faults, Virtual: a.Virtual}
}

// workerGC is the garbage collection target percentage (GOGC) for processes that run simulations.
// It is high because runs are short and almost all of their allocations become garbage.
const workerGC = 800

// useOneCore restricts this process to one core and sets its garbage collection target. Collecting
// garbage concurrently on cores that other workers need would increase the CPU time per run by
// about a fifth.
func useOneCore() {
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(workerGC)
}

func workerCommand() *cobra.Command {
	var options, profileName string
	cmd := &cobra.Command{
		Use:    "worker",
		Short:  "Run seeds from standard input on behalf of the fuzz command",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p, err := profileOf(profileName)
			if err != nil {
				return err
			}
			// A signal to the process group must not look like a crash of the run. The parent stops its workers.
			signal.Ignore(os.Interrupt, syscall.SIGTERM)
			useOneCore()
			// With workerGC alone, garbage would exceed the limit after a run that keeps 500 MiB alive.
			debug.SetMemoryLimit(memoryLimit / 2)
			watchMemory(memoryLimit, func() {
				fmt.Fprintln(os.Stderr, tooLarge)
				os.Exit(exitSafety)
			})
			return work(cmd.InOrStdin(), cmd.OutOrStdout(), p, options)
		},
	}
	cmd.Flags().StringVar(&options, "options", "", "")
	cmd.Flags().StringVar(&profileName, "profile", "ci", "")
	return cmd
}

// work reads tasks from in and writes their results to out until in reaches EOF.
func work(in io.Reader, out io.Writer, p *profile, options string) error {
	tasks := json.NewDecoder(in)
	results := json.NewEncoder(out)
	for {
		var t seedTask
		err := tasks.Decode(&t)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading a task: %w", err)
		}
		a, err := runTask(t, p, options)
		if err != nil {
			return err
		}
		if err := results.Encode(a); err != nil {
			return fmt.Errorf("writing a result: %w", err)
		}
	}
}

func runTask(t seedTask, p *profile, options string) (*seedResult, error) {
	opts, err := p.optionsOf(t.Seed, options)
	if err != nil {
		return nil, err
	}
	start := cpuTime()
	r := sim.RunWith(t.Seed, opts)
	a := &seedResult{Seed: t.Seed, Failure: r.Failure, Hash: r.Hash, Disks: r.Disks, Decisions: len(r.Decisions),
		Stats: r.Stats, Faults: r.Faults, Marks: r.Marks, Virtual: r.Virtual, Busy: cpuTime() - start}
	a.Exceptions = r.Exceptions
	if r.Failure != nil {
		a.Options = opts.String()
	}
	return a, nil
}

// cpuTime returns the CPU time that this process has used so far. Unlike wall-clock time, it does
// not depend on other load on the machine.
func cpuTime() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err) // cannot fail with these arguments
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
