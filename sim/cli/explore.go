package cli

import (
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/model/explore"
)

// exploration holds the flags and output streams of the explore command.
type exploration struct {
	bounds string
	span   time.Duration
	worlds uint64
	memory uint64 // in GiB
	save   string
	replay string
	quiet  bool

	out, errs io.Writer
}

// batch is the number of states that are expanded between two checks of the time and memory limits.
const batch = 2_000

func exploreCommand() *cobra.Command {
	var x exploration
	cmd := &cobra.Command{
		Use:   "explore",
		Short: "Explore all interleavings of a small cluster, breadth first",
		Long: `Explores every state that a small cluster running package core can reach within the
given bounds. This covers every reordering, loss and duplication of messages, and every
timing of syncs, timers and power losses. If a check fails, the shortest path to the
failure is printed. Package model/explore documents what is abstracted away.

Bounds, as name=number pairs separated by commas:
` + explore.BoundsHelp(),
		Example: `  arakoon-sim explore
  arakoon-sim explore --bounds ballots=2,values=1,crashes=0,slow=0
  arakoon-sim explore --bounds nodes=2,replace=1,values=0,crashes=0,slow=0
  arakoon-sim explore --replay path.txt
  arakoon-sim-mutants explore --inject commit-older-ballot --save path.txt`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			x.out, x.errs = cmd.OutOrStdout(), cmd.ErrOrStderr()
			if x.replay != "" {
				return x.replayPath(cmd)
			}
			return x.run(cmd)
		},
	}
	f := cmd.Flags()
	f.StringVar(&x.bounds, "bounds", "", "bounds that override the defaults "+explore.DefaultBounds().String())
	f.DurationVar(&x.span, "for", time.Minute, "maximum CPU time")
	f.Uint64Var(&x.worlds, "worlds", 0, "maximum number of distinct states to visit (0 means no limit)")
	f.Uint64Var(&x.memory, "memory", 8, "maximum memory use in GiB")
	f.StringVar(&x.save, "save", "", "write the path to a failure to this file")
	f.StringVar(&x.replay, "replay", "", "replay a path that was written by --save")
	f.BoolVar(&x.quiet, "quiet", false, "do not print progress")
	return cmd
}

// run explores the state space and prints the result. It exits with status 10 if a check fails, and
// with status 13 if the search is inconclusive. That is the case if a limit ended the search early,
// or if a voter replacement was to be explored but the new voters never chose an entry.
func (x *exploration) run(cmd *cobra.Command) error {
	b, err := explore.ParseBounds(explore.DefaultBounds(), x.bounds)
	if err != nil {
		return usagef("%v", err)
	}
	w, err := x.explore(b)
	if err != nil {
		return err
	}
	if w.e.Found() != nil {
		text := w.e.PathText(injectedBugs(cmd))
		fmt.Fprint(x.out, text)
		if x.save != "" {
			if err := os.WriteFile(x.save, []byte(text), 0o644); err != nil {
				return err
			}
		}
	}
	if asJSON(cmd) {
		if err := printJSON(x.out, w.report()); err != nil {
			return err
		}
	} else {
		fmt.Fprintln(x.out, w.line())
	}
	switch {
	case w.e.Found() != nil:
		return exitError(exitSafety)
	case w.e.MissedBoundary():
		fmt.Fprintln(x.errs, "the new voters did not choose an entry in any explored state. Next: let one of them campaign (standers), enable catch-up (catchup=1), or search longer (--for)")
		return exitError(exitCoverage)
	case !w.e.Exhausted():
		return exitError(exitCoverage)
	default:
		return nil
	}
}

// exploreResult holds a finished search and the wall-clock and CPU time that it took.
type exploreResult struct {
	e    *explore.Explorer
	took time.Duration
	cpu  time.Duration
}

// While a search uses less than smallSearchBytes of memory, the garbage collection target is raised
// to smallSearchGC percent, because the search allocates mostly short-lived objects. Larger
// searches cannot afford the extra memory.
const (
	smallSearchBytes = 256 << 20
	smallSearchGC    = 400
)

// explore searches until the state space is exhausted, a check fails or a limit is reached.
func (x *exploration) explore(b explore.Bounds) (*exploreResult, error) {
	e, err := explore.New(b)
	if err != nil {
		return nil, err
	}
	usual := debug.SetGCPercent(smallSearchGC)
	defer debug.SetGCPercent(usual)
	start := time.Now()
	cpu := cpuTime()
	w := &exploreResult{e: e}
	next := progressEvery
	for e.Explore(batch) {
		f := e.Stats()
		w.took = time.Since(start)
		if f.Memory > smallSearchBytes {
			debug.SetGCPercent(usual)
		}
		if cpuTime()-cpu > x.span || x.worlds > 0 && f.Distinct > x.worlds || f.Memory > x.memory<<30 {
			break
		}
		if w.took > next && !x.quiet {
			next += progressEvery
			fmt.Fprintf(x.errs, "%5.0fs depth=%d distinct=%d waiting=%d transitions=%d worlds/s=%.0f machines=%d messages=%d memory=%dMiB\n",
				w.took.Seconds(), f.Depth, f.Distinct, f.Waiting, f.Transitions, perSecond(f.Distinct, w.took), f.Machines, f.Messages, f.Memory>>20)
		}
	}
	w.took = time.Since(start)
	w.cpu = cpuTime() - cpu
	return w, nil
}

func perSecond(n uint64, d time.Duration) float64 { return float64(n) / max(d.Seconds(), 1e-6) }

// line returns the one-line summary of the search.
func (w *exploreResult) line() string {
	f := w.e.Stats()
	return fmt.Sprintf("explore bounds=%s complete=%v distinct=%d transitions=%d depth=%d after_boundary=%d machines=%d memory_mib=%d seconds=%.1f states_per_s=%.0f states_per_cpu_s=%.0f",
		f.Bounds, w.e.Exhausted(), f.Distinct, f.Transitions, f.Depth, f.AfterBoundary, f.Machines, f.Memory>>20, w.took.Seconds(), perSecond(f.Distinct, w.took), perSecond(f.Distinct, w.cpu))
}

// exploreReport is the JSON output of the explore command.
type exploreReport struct {
	explore.Stats
	Complete bool     `json:"complete"`
	Seconds  float64  `json:"seconds"`
	CPU      float64  `json:"cpu_seconds"`
	Rate     float64  `json:"states_per_second"`
	Check    string   `json:"check,omitempty"`
	Text     string   `json:"text,omitempty"`
	Path     []string `json:"path,omitempty"`
}

func (w *exploreResult) report() exploreReport {
	f := w.e.Stats()
	r := exploreReport{Stats: f, Complete: w.e.Exhausted(), Seconds: w.took.Seconds(), CPU: w.cpu.Seconds(), Rate: perSecond(f.Distinct, w.took)}
	if c := w.e.Found(); c != nil {
		r.Check = c.Check
		r.Text = c.Text
		r.Path = w.e.Path()
	}
	return r
}

// replayPath replays the steps in a saved path file. Unless --inject is given, it injects the bugs
// that the file names.
func (x *exploration) replayPath(cmd *cobra.Command) error {
	text, err := os.ReadFile(x.replay)
	if err != nil {
		return err
	}
	f, err := explore.ReadPath(string(text))
	if err != nil {
		return usagef("%s: %v", x.replay, err)
	}
	if f.InjectedBug != "" && injectedBugs(cmd) == "" {
		if err := injectBugs(f.InjectedBug); err != nil {
			return err
		}
	}
	e, err := explore.New(f.Bounds)
	if err != nil {
		return err
	}
	found, err := e.Replay(f.Steps)
	if err != nil {
		return err
	}
	if found == nil {
		fmt.Fprintf(x.out, "explore replay steps=%d ok\n", len(f.Steps))
		return nil
	}
	fmt.Fprintf(x.out, "FAIL %s: %s\nexplore replay steps=%d check=%s\n", found.Check, found.Text, len(f.Steps), found.Check)
	return exitError(exitSafety)
}
