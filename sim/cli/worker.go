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
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
)

// The fuzz command runs seeds in worker subprocesses. This isolates crashes and hangs, and releases
// any leaked memory when a worker exits. The parent writes one task at a time to the worker's
// standard input and reads the result from its standard output, both as JSON lines.

// seedTask asks a worker for one run. Unless Schedule or Run is set, the worker runs Seed with its own profile and
// options.
type seedTask struct {
	Seed uint64 `json:"seed"`
	// The remaining fields describe the replay of a saved failure.
	Schedule string `json:"schedule,omitempty"` // text of a schedule
	Run      string `json:"run,omitempty"`      // run ID
	Options  string `json:"options,omitempty"`  // overrides for the options of Run
	// Check is the check that has failed before. The run continues after other failures, which could hide it.
	Check string `json:"check,omitempty"`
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

	Recoveries   []int    `json:"recoveries,omitempty"`   // see cluster.Result
	Combinations []uint64 `json:"combinations,omitempty"` // see cluster.Result

	Exceptions   exception.Uses `json:"exceptions,omitempty"`
	Kinds        []string       `json:"kinds,omitempty"`   // see kindsOf
	FirstIgnored string         `json:"ignored,omitempty"` // see cluster.Result
	Later        bool           `json:"later,omitempty"`   // another check has failed before Failure
	// Invalid is the reason why this binary cannot replay a saved failure, such as an option that was removed.
	Invalid string `json:"invalid,omitempty"`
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

// workerGC is the garbage collection target percentage (GOGC) for commands that run simulations in goroutines.
// It is high because runs are short and almost all of their allocations become garbage.
const workerGC = 800

// ballast makes a worker collect its garbage only every 64 MiB, without multiplying the heap of a large run. It is
// never written, so it occupies no memory.
var ballast []byte

// useOneCore restricts this process to one core, and makes it collect garbage rarely. Collecting
// garbage concurrently on cores that other workers need would increase the CPU time per run by
// about a fifth.
func useOneCore() {
	runtime.GOMAXPROCS(1)
	ballast = make([]byte, 64<<20)
	useHugePages(2 * len(ballast))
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
			debug.SetMemoryLimit(memoryLimit / 4 * 3) // so that garbage does not count towards the limit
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
		a := runTask(t, p, options)
		if err := results.Encode(a); err != nil {
			return fmt.Errorf("writing a result: %w", err)
		}
	}
}

func runTask(t seedTask, p *profile, options string) *seedResult {
	start := cpuTime()
	w, err := t.world(p, options)
	if err != nil {
		return &seedResult{Seed: t.Seed, Invalid: err.Error()}
	}
	if t.Check != "" {
		w.ContinueAfterFailure()
	}
	r := w.Run()
	a := &seedResult{Seed: t.Seed, Failure: r.Failure, Hash: r.Hash, Disks: r.Disks, Decisions: len(r.Decisions),
		Stats: r.Stats, Faults: r.Faults, Marks: r.Marks, Virtual: r.Virtual, Busy: cpuTime() - start,
		Exceptions: r.Exceptions, FirstIgnored: r.FirstIgnored, Recoveries: r.Recoveries, Combinations: r.Combinations,
		Kinds: kindsOf(w)}
	if k := slices.IndexFunc(r.Also, func(f cluster.Failure) bool { return f.Check == t.Check }); k >= 0 {
		a.Failure = &r.Also[k]
		a.Later = true
	}
	if r.Failure != nil {
		a.Options = r.Options.String()
	}
	return a
}

// world returns a new world for the task. A schedule runs with the bugs of this worker, regardless of the bugs that
// its header names.
func (t seedTask) world(p *profile, options string) (*cluster.World, error) {
	src := source{id: runID{p, t.Seed}, options: options}
	switch {
	case t.Schedule != "":
		rec, err := replay.ParseRecording("schedule", t.Schedule)
		if err != nil {
			return nil, err
		}
		w := rec.World()
		w.Replay = true // as in the command that has verified the schedule
		return w, nil
	case t.Run != "":
		id, ok := parseRunID(t.Run)
		if !ok {
			return nil, fmt.Errorf("%q is not a run ID", t.Run)
		}
		src = source{id: id, options: t.Options}
	}
	return src.world()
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
