package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A fuzzer runs many seeds in parallel worker processes until a seed fails or the time or seed
// limit is reached.
type fuzzer struct {
	profile    *profile
	options    string // overrides for the options of every seed
	inject     string
	jobs       int
	duration   time.Duration // time limit, or 0 for none
	cpuLimit   time.Duration // limit on the CPU time of all runs, or 0 for none
	keepGoing  bool
	rerunEvery uint64 // one in this many seeds is run twice
	limit      time.Duration
	from       uint64
	shard      string
	files      reportFiles
	out        string // directory for failure artifacts, or "" to write none
	hashFile   string // path of the list of hashes, or "" to write none
	binary     string // result of binaryHash, if a JSON report is requested
	// extent holds the flags that select the seeds and limit their number, such as "--for 1h0m0s".
	// It is the same for all shards of a sweep.
	extent string
	// requireCoverage makes the command fail if it skips a coverage target.
	requireCoverage bool
	canary          bool     // the command succeeds only if it finds the injected bug
	history         *history // nil without --history
	log             func(line string)

	mu    sync.Mutex
	queue *seedQueue
	start time.Time
	taken uint64
	// pending holds the seeds to hand to workers next: a seed from the queue, and the seeds derived
	// from it for short runs with a single kind of fault.
	pending    []uint64
	rerun      bool            // whether the runs in pending are executed twice
	closed     bool            // true once no more seeds may be handed out
	err        error           // first error in the fuzzer itself, as opposed to a failed seed
	hashes     []string        // one line per run, if hashFile is set
	savedTaken int             // number of saved failures that were handed out
	replayed   map[string]bool // see summary.Replayed
	tally
}

// fuzzCommand returns the command that runs many seeds.
func fuzzCommand() *cobra.Command {
	h := &fuzzer{}
	var profileName, historyDir string
	var seeds uint64
	cmd := &cobra.Command{
		Use:   "fuzz [PROFILE:SEED] [--profile smoke|ci|soak] [--for 10m | --seeds N]",
		Short: "Run many seeds until one fails",
		Long: `Runs seeds in --jobs worker processes until a seed fails or the time is up.

For up to three failed checks, the lowest failing seed is shrunk. The shrunk schedule and
an HTML timeline are written to a subdirectory of --out. The last line of each failure
report is the command that replays it.

With --history, the saved failures are replayed first, and each group of failures is
reported as new, still failing or no longer reproduced. Only merge writes the history.
See docs/guides/fuzz-in-ci.md.

To compare two builds, run both with --hashes and the same --from and --seeds. The file
has one line per seed, and one for each of the short focused runs that are derived from
it, whose seeds have 14 or more digits. A run that hangs or crashes is listed as
"unfinished", and a file that lacks runs is marked "INCOMPLETE". Both marks include the
time, so that such a file never equals another.

Exit codes: 0 no failure, 10 safety violation, 11 liveness bound exceeded, 12 run not
deterministic, 13 no failure but coverage too low or the canary not found, 14 only
expectations about performance missed, 130 interrupted, 143 terminated.`,
		Example: `  arakoon-sim fuzz --for 10m --jobs 2 --profile ci
  arakoon-sim fuzz ci:42 --seeds 1       run one seed, and shrink it if it fails
  arakoon-sim fuzz --seeds 100 --from 1 --options nodes=5 --keep-going
  arakoon-sim fuzz --for 1h --profile soak --shard 3/20 --junit junit.xml
  arakoon-sim fuzz --observable --for 10m    search only for harm that a client can observe`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				t, ok := parseRunID(args[0])
				if !ok || t.profile == nil {
					return usagef("invalid argument %s: expected a profile and a first seed, such as ci:42", args[0])
				}
				profileName = t.profile.name
				h.from = t.seed
			}
			h.inject = injectedBugs(cmd)
			if err := h.prepare(cmd, profileName, seeds); err != nil {
				return err
			}
			var err error
			if h.history, err = loadHistory(historyDir); err != nil {
				return err
			}
			return h.fuzz(cmd)
		},
	}
	f := cmd.Flags()
	f.StringVar(&profileName, "profile", "ci", "profile that sets the run length and the coverage targets: smoke, ci or soak")
	f.DurationVar(&h.duration, "for", 0, "time limit (default by profile: 20s, 1m, 1h)")
	f.Uint64Var(&seeds, "seeds", 0, "number of seeds to run, instead of --for")
	f.Uint64Var(&h.from, "from", 0, "first seed (default: the profile's fixed seeds, then a random start)")
	f.StringVar(&h.shard, "shard", "", "i/n: run only the seeds that are i modulo n (the merge command combines the reports)")
	f.IntVar(&h.jobs, "jobs", 1, "number of worker processes")
	f.StringVar(&h.options, "options", "", "override the options of every seed: name=value,… (disables the coverage targets)")
	f.Uint64Var(&h.rerunEvery, "again", 0, "run one in this many seeds twice and compare the runs (default by profile: 25, 50, 100)")
	f.DurationVar(&h.limit, "limit", 0, "CPU time limit per seed (default by profile: 1m, 5m, 20m)")
	f.BoolVar(&h.keepGoing, "keep-going", false, "continue after a failure")
	f.StringVar(&h.out, "out", "sim-out", "directory for the timelines and schedules of failures (empty to write none)")
	f.StringVar(&h.hashFile, "hashes", "",
		"write the hash and a digest of the final disks of each run to this file, to compare two builds")
	f.BoolVar(&h.canary, "canary", false, "succeed only if the bug that --inject names is found")
	historyFlag(f, &historyDir, "which are replayed first")
	checkFlags(cmd)
	requireCoverageFlag(f, &h.requireCoverage)
	h.files.flags(f)
	return cmd
}

// huntCommand returns a hidden copy of the fuzz command under its former name. A cobra alias would
// be listed in the help text.
func huntCommand() *cobra.Command {
	cmd := fuzzCommand()
	cmd.Use = "hunt" + strings.TrimPrefix(cmd.Use, "fuzz")
	cmd.Hidden = true
	return cmd
}

// prepare validates the flags, fills in defaults from the profile, and creates the seed queue.
func (h *fuzzer) prepare(cmd *cobra.Command, profileName string, seeds uint64) (err error) {
	if h.profile, err = profileOf(profileName); err != nil {
		return err
	}
	if _, err := h.profile.optionsOf(1, h.options); err != nil {
		return usagef("%v", err)
	}
	if h.jobs < 1 || h.duration < 0 || h.rerunEvery > 100 {
		return usagef("--jobs must be at least 1, --for must not be negative, and --again must be at most 100")
	}
	if h.canary && h.inject == "" {
		return usagef("--canary needs a bug to find: add --inject BUG")
	}
	for _, other := range []string{"history", "junit", "summary", "shard", "require-coverage"} {
		if h.canary && cmd.Flags().Changed(other) {
			return usagef("--canary cannot be combined with --%s: pass its --json report to merge instead", other)
		}
	}
	h.log = func(line string) { fmt.Fprintln(cmd.ErrOrStderr(), line) }
	if h.duration == 0 && h.cpuLimit == 0 && seeds == 0 {
		h.duration = h.profile.duration
	}
	if h.rerunEvery == 0 {
		h.rerunEvery = h.profile.rerunEvery
	}
	if h.limit <= 0 {
		h.limit = h.profile.limit
	}
	var extent []string
	fixed := h.profile.fixed
	if h.from > 0 || cmd.Flags().Changed("from") {
		fixed = 0
		extent = append(extent, fmt.Sprintf("--from %d", h.from))
	} else {
		h.from = randomStart()
	}
	if seeds > 0 {
		extent = append(extent, fmt.Sprintf("--seeds %d", seeds))
	}
	if h.duration > 0 {
		extent = append(extent, fmt.Sprintf("--for %v", h.duration))
	}
	h.extent = strings.Join(extent, " ")
	i, n, err := parseShard(h.shard)
	if err != nil {
		return err
	}
	if n > 1 && h.requireCoverage {
		return usagef("a shard does not check the coverage targets: pass --require-coverage to merge instead")
	}
	h.queue = newSeedQueue(fixed, h.from, seeds, i, n)
	return nil
}

// fuzz runs the seeds, writes artifacts for failures, and prints the report.
func (h *fuzzer) fuzz(cmd *cobra.Command) error {
	ctx, stop := untilSignal(cmd.Context())
	defer stop()
	if err := h.files.open(); err != nil { // fail now instead of after a long run
		return err
	}
	if err := h.writeHashes(); err != nil {
		return err
	}
	if h.files.json != "" || asJSON(cmd) || h.history != nil {
		var err error
		if h.binary, err = binaryHash(); err != nil {
			return fmt.Errorf("hashing the executable for the report: %w", err)
		}
	}
	fixed := ""
	if h.queue.fixed > 0 {
		fixed = fmt.Sprintf("seeds 1 to %d, then ", h.queue.fixed)
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "profile %s, %s--from %d, commit %s\n", h.profile.name, fixed, h.from, commit())
	h.run(ctx)
	if h.seeds+h.focused == 0 && len(h.failed) == 0 && ctx.Err() == nil {
		h.stop(errors.New("no seed was run: increase --for or --seeds"))
	}
	h.stop(h.writeHashes())
	h.explain(ctx)
	return h.report(cmd, signalled(ctx))
}

// writeHashes replaces the file that --hashes names with a header and one line per run, in the order
// of their seeds. Two builds that behave in the same way write identical files, provided that all
// runs have finished. No worker may be running.
func (h *fuzzer) writeHashes() error {
	if h.hashFile == "" {
		return nil
	}
	header := fmt.Sprintf("# fuzz --profile %s --options %q --shard %q %s\n", h.profile.name, h.options, h.shard, h.extent)
	if h.queue.left > 0 || len(h.pending) > 0 || h.err != nil {
		header += "# INCOMPLETE at " + uniqueTime() + "\n"
	}
	slices.Sort(h.hashes)
	return os.WriteFile(h.hashFile, []byte(header+strings.Join(h.hashes, "")), 0o644)
}

// hashLine returns the line for a run in the file that --hashes names.
func hashLine(a *seedResult) string {
	if a.unfinished() {
		return fmt.Sprintf("%20d unfinished=%s reason=%s\n", a.Seed, uniqueTime(), a.Failure.Check)
	}
	return fmt.Sprintf("%20d hash=%016x disks=%016x\n", a.Seed, a.Hash, a.Disks)
}

// uniqueTime returns the current time as text that differs between invocations. It marks missing
// results, because two builds that both fail to finish a run would otherwise compare as equal.
func uniqueTime() string { return time.Now().UTC().Format(time.RFC3339Nano) }

// run executes seeds in parallel until the queue is empty, the time limit is reached, a seed fails
// or ctx is cancelled. It logs a progress line periodically.
func (h *fuzzer) run(ctx context.Context) {
	h.start = time.Now()
	h.replayed = map[string]bool{}
	runParallel(h.jobs, func() { h.job(ctx) }, func() { h.log(h.progress()) })
}

// job runs the saved failures and then seeds on a single worker, until none are left.
func (h *fuzzer) job(ctx context.Context) {
	c := &runner{h: h, ctx: ctx, inject: h.inject}
	defer c.stopWorker()
	for saved := h.takeSaved(ctx); saved != nil; saved = h.takeSaved(ctx) {
		if err := c.replay(saved); err != nil {
			h.stop(err)
			return
		}
	}
	for seed, twice, ok := h.take(ctx); ok; seed, twice, ok = h.take(ctx) {
		if err := c.runSeed(seed, twice); err != nil {
			h.stop(err)
			return
		}
	}
}

// take returns the next seed and whether to run it twice. ok is false when the worker should stop.
func (h *fuzzer) take(ctx context.Context) (seed uint64, twice, ok bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	timeIsUp := h.duration > 0 && time.Since(h.start) >= h.duration || h.cpuLimit > 0 && h.cost.busy >= h.cpuLimit
	if h.closed || ctx.Err() != nil || timeIsUp {
		return 0, false, false
	}
	if len(h.pending) == 0 {
		seed, ok = h.queue.take()
		if !ok {
			return 0, false, false
		}
		h.pending = config.RunsOf(seed, h.profile.isFixed(seed))
		h.rerun = h.taken%h.rerunEvery == 0
		h.taken++
	}
	seed = h.pending[0]
	h.pending = h.pending[1:]
	return seed, h.rerun, true
}

// stop prevents further seeds from being handed out, and records err if it is the first error.
func (h *fuzzer) stop(err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	if err != nil && h.err == nil {
		h.err = err
	}
}

// addResult records the result of a seed. A failure stops the fuzzer unless --keep-going is set.
func (h *fuzzer) addResult(a *seedResult, twice bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tally.add(a, twice)
	if h.profile.isFixed(a.Seed) {
		h.FixedRecoveries.add(a.Recoveries)
	}
	if h.hashFile != "" {
		h.hashes = append(h.hashes, hashLine(a))
	}
	if a.Failure == nil {
		return nil
	}
	f, err := h.failing(runID{h.profile, a.Seed}, h.options, a)
	if err != nil {
		return err
	}
	h.addFailure(f)
	return nil
}

// addFailure records a failure, which stops the fuzzer unless --keep-going is set. The caller must hold h.mu.
func (h *fuzzer) addFailure(f *failedSeed) {
	h.failed = append(h.failed, *f)
	h.closed = h.closed || !h.keepGoing
	h.log(fmt.Sprintf("%s failed check %s", f.name, f.Failure.Check))
}

// failing converts the result of a run that has failed with the given overrides of its options.
func (h *fuzzer) failing(id runID, options string, a *seedResult) (*failedSeed, error) {
	var opts config.Options
	var err error
	if a.Options != "" {
		opts, err = config.ParseOptions(config.FaultFree(), a.Options)
	} else {
		opts, err = id.options(options)
	}
	r := cluster.Result{Seed: a.Seed, Options: opts, Failure: a.Failure, Hash: a.Hash, Stats: a.Stats, Faults: a.Faults,
		Marks: a.Marks, Virtual: a.Virtual, Decisions: make([]choice.Decision, a.Decisions)}
	return &failedSeed{Result: r, run: id.String(), name: id.args(opts, h.inject), pattern: messagePattern(a.Failure.Text),
		after: h.cost.busy}, err
}
