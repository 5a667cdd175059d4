package cli

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// hunt runs seed after seed in several processes until one fails, or time is over.
type fuzzer struct {
	profile    *profile
	options    string // changes of every seed's options
	inject     string
	jobs       int
	duration   time.Duration // 0: no end
	keepGoing  bool
	rerunEvery uint64 // one seed in so many is run twice
	limit      time.Duration
	from       uint64
	shard      string
	files      reportFiles
	out        string // where pages and schedules of failures go; "": nowhere

	mu      sync.Mutex
	queue   *seedQueue
	start   time.Time
	taken   uint64
	pending []uint64 // of the seed that was taken last: what is still to be run
	rerun   bool     // all of it is run twice
	closed  bool     // no more seeds are handed out
	err     error    // of the hunt itself
	tally
	onFailure func(*failedSeed) // is told of each failure at once
}

func fuzzCommand() *cobra.Command {
	h := &fuzzer{}
	var profileName string
	var seeds uint64
	cmd := &cobra.Command{
		Use:   "hunt [PROFILE:SEED] [--profile smoke|ci|soak] [--for 10m | --seeds N]",
		Short: "Run many seeds until one fails",
		Long: `Runs seed after seed, in as many processes as --jobs says, until one fails or time
is over. Exit codes: 0 nothing found, 10 a safety violation, 11 a liveness bound
exceeded, 12 a run was not deterministic, 13 nothing found but too little
covered, 130 interrupted, 143 terminated.

Of each check that fires, the first failure gets a page and the smallest schedule that fails so,
in a folder of its own. The last line of a failure is the command that replays it.`,
		Example: `  arakoon-sim hunt --for 10m --jobs 2 --profile ci
  arakoon-sim hunt ci:42 --seeds 1       this one, from page to schedule
  arakoon-sim hunt --seeds 100 --from 1 --options nodes=5 --keep-going
  arakoon-sim hunt --for 1h --profile soak --shard 3/20 --junit junit.xml`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				t, ok := parseRunID(args[0])
				if !ok || t.profile == nil {
					return usagef("%s: a first seed is wanted, such as ci:42", args[0])
				}
				profileName = t.profile.name
				h.from = t.seed
			}
			h.inject = injectedBugs(cmd)
			if err := h.prepare(cmd, profileName, seeds); err != nil {
				return err
			}
			return h.fuzz(cmd)
		},
	}
	f := cmd.Flags()
	f.StringVar(&profileName, "profile", "ci", "smoke, ci or soak: which runs, and what they must have seen")
	f.DurationVar(&h.duration, "for", 0, "how long to hunt (by profile: 20s, 1m, 1h)")
	f.Uint64Var(&seeds, "seeds", 0, "how many seeds to run, instead of --for")
	f.Uint64Var(&h.from, "from", 0, "first seed (default: the profile's fixed seeds, then from a fresh one)")
	f.StringVar(&h.shard, "shard", "", "i/n: run only the seeds that are i modulo n")
	f.IntVar(&h.jobs, "jobs", 1, "processes")
	f.StringVar(&h.options, "options", "", "change every seed's options: name=value,… (no coverage goals, then)")
	f.Uint64Var(&h.rerunEvery, "again", 0, "run one seed in so many twice and compare (by profile: 25, 50, 100)")
	f.DurationVar(&h.limit, "limit", 0, "processor time that one seed may take (by profile: 1m, 2m, 10m)")
	f.BoolVar(&h.keepGoing, "keep-going", false, "go on after a failure")
	f.StringVar(&h.out, "out", "sim-out", "folder for the pages and schedules of failures; none if empty")
	h.files.flags(f)
	return cmd
}

// prepare checks what the user wants and fills in what the profile says.
func (h *fuzzer) prepare(cmd *cobra.Command, profileName string, seeds uint64) (err error) {
	if h.profile, err = profileOf(profileName); err != nil {
		return err
	}
	if _, err := h.profile.optionsOf(1, h.options); err != nil {
		return usagef("%v", err)
	}
	if h.jobs < 1 || h.duration < 0 || h.rerunEvery > 100 {
		return usagef("hunt wants at least one job, a --for that isn't negative, and at least one seed in 100 run twice")
	}
	if h.duration == 0 && seeds == 0 {
		h.duration = h.profile.duration
	}
	if h.rerunEvery == 0 {
		h.rerunEvery = h.profile.rerunEvery
	}
	if h.limit <= 0 {
		h.limit = h.profile.limit
	}
	fixed := h.profile.fixed
	if h.from > 0 || cmd.Flags().Changed("from") {
		fixed = 0
	} else {
		h.from = randomStart()
	}
	i, n, err := parseShard(h.shard)
	if err != nil {
		return err
	}
	h.queue = newSeedQueue(fixed, h.from, seeds, i, n)
	return nil
}

// hunt runs the seeds and reports.
func (h *fuzzer) fuzz(cmd *cobra.Command) error {
	ctx, stop := untilSignal(cmd.Context())
	defer stop()
	if err := h.files.open(); err != nil { // now, not after an hour
		return err
	}
	fixed := ""
	if h.queue.fixed > 0 {
		fixed = fmt.Sprintf("seeds 1 to %d, then ", h.queue.fixed)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "profile %s, %s--from %d; commit %s\n", h.profile.name, fixed, h.from, commit())
	h.onFailure = func(f *failedSeed) {
		fmt.Fprintf(cmd.ErrOrStderr(), "%s fails of %s\n", f.run, f.Failure.Check)
	}
	logLine := func(line string) { fmt.Fprintln(cmd.ErrOrStderr(), line) }
	h.run(ctx, logLine)
	h.explain(ctx, logLine)
	return h.report(cmd, signalled(ctx))
}

// run lets the workers run until all seeds are used up, time is over, one has
// failed, or the context has ended.
func (h *fuzzer) run(ctx context.Context, logLine func(string)) {
	h.start = time.Now()
	runParallel(h.jobs, func() { h.job(ctx) }, func() { logLine(h.progress()) })
}

// job keeps one worker busy.
func (h *fuzzer) job(ctx context.Context) {
	c := &runner{h: h, ctx: ctx}
	defer c.stopWorker()
	for seed, twice, ok := h.take(ctx); ok; seed, twice, ok = h.take(ctx) {
		if err := c.runSeed(seed, twice); err != nil {
			h.stop(err)
			return
		}
	}
}

// take hands out the next seed, and says whether it is to be run twice.
func (h *fuzzer) take(ctx context.Context) (seed uint64, twice, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || ctx.Err() != nil || h.duration > 0 && time.Since(h.start) >= h.duration {
		return 0, false, false
	}
	if len(h.pending) == 0 {
		seed, ok = h.queue.take()
		if !ok {
			return 0, false, false
		}
		h.pending = config.WithFocused(seed)
		h.rerun = h.taken%h.rerunEvery == 0
		h.taken++
	}
	seed = h.pending[0]
	h.pending = h.pending[1:]
	return seed, h.rerun, true
}

// stop ends the hunt; an error is one of the hunt itself, or of its context.
func (h *fuzzer) stop(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	if err != nil && h.err == nil {
		h.err = err
	}
}

// put takes in what became of a seed.
func (h *fuzzer) addResult(a *seedResult, twice bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tally.add(a, twice)
	if a.Failure == nil {
		return nil
	}
	f, err := h.failing(a)
	if err != nil {
		return err
	}
	h.failed = append(h.failed, *f)
	h.closed = h.closed || !h.keepGoing
	if h.onFailure != nil {
		h.onFailure(f)
	}
	return nil
}

func (h *fuzzer) failing(a *seedResult) (*failedSeed, error) {
	opts, err := h.profile.optionsOf(a.Seed, h.options)
	if err == nil && a.Options != "" {
		opts, err = config.ParseOptions(config.FaultFree(), a.Options)
	}
	r := cluster.Result{Seed: a.Seed, Options: opts, Failure: a.Failure, Hash: a.Hash, Stats: a.Stats, Faults: a.Faults,
		Marks: a.Marks, Virtual: a.Virtual, Decisions: make([]choice.Decision, a.Decisions)}
	t := runID{h.profile, a.Seed}
	return &failedSeed{Result: r, run: t.String(), name: t.args(opts, h.inject)}, err
}
