package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// progress returns a progress line with the elapsed time, the throughput and the estimated time
// remaining.
func (h *fuzzer) progress() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	wall := time.Since(h.start)
	line := fmt.Sprintf("%v: %s", wall.Round(time.Second), h.rates(wall))
	switch left := h.queue.left; {
	case h.duration > 0:
		line += fmt.Sprintf(", ETA %v", max(h.duration-wall, 0).Round(time.Second))
	case h.seeds > 0:
		line += fmt.Sprintf(", ETA %v", (time.Duration(float64(wall) * float64(left) / float64(h.seeds))).Round(time.Second))
	}
	return line
}

// sweepResults holds the fields that the JSON reports of the fuzz and merge commands have in common.
type sweepResults struct {
	Command  string            `json:"command,omitempty"` // "fuzz" or "merge"
	Commit   string            `json:"commit"`
	Profile  string            `json:"profile"`
	Options  string            `json:"options,omitempty"`
	Inject   string            `json:"inject,omitempty"`
	Seconds  float64           `json:"seconds"`
	Seeds    uint64            `json:"seeds"`
	Focused  uint64            `json:"focused_runs"`
	Twice    uint64            `json:"seeds_run_twice"`
	Virtual  string            `json:"virtual_seconds"`
	Stats    cluster.Stats     `json:"stats"`
	Faults   map[string]uint64 `json:"faults"`
	Marks    map[string]uint64 `json:"marks"`
	Failures []outcome         `json:"failures"`
	targetResults
	searchCounts // includes the focused runs

	Exceptions exception.Runs `json:"runs_per_exception"` // includes the focused runs
}

// searchCounts counts the searches for a linearization, and those that have exceeded their limit.
type searchCounts struct {
	Searches  uint64 `json:"searches"`
	Undecided uint64 `json:"undecided_searches"`
}

// exitForFailures returns the exitError for the most severe failure. There must be at least one.
func (s *sweepResults) exitForFailures() exitError {
	code := exitError(exitPerformance)
	for _, o := range s.Failures {
		code = min(code, exitForCheck(o.Check))
	}
	return code
}

// printChecks prints the uses of the exceptions, the undecided searches, and the failures of each class.
func (s *sweepResults) printChecks(out io.Writer) {
	fmt.Fprint(out, "runs per exception:")
	for _, e := range exception.All() {
		fmt.Fprintf(out, " %s=%d", e.Name, s.Exceptions[e.Name])
	}
	fmt.Fprintf(out, "\nsearches for a linearization: total=%d undecided=%d\n", s.Searches, s.Undecided)
	var failed [check.Performance + 1]int
	for _, o := range s.Failures {
		failed[classOf(o.Check)]++
	}
	fmt.Fprintf(out, "broken guarantees: safety=%d liveness=%d\nmissed expectations: performance=%d\n",
		failed[check.Safety], failed[check.Liveness], failed[check.Performance])
}

// summary is the result of the fuzz command, in the format that --json writes.
type summary struct {
	sweepResults
	Binary      string  `json:"binary,omitempty"` // see binaryHash
	Extent      string  `json:"seed_flags"`       // see fuzzer.extent
	From        uint64  `json:"from"`
	Shard       string  `json:"shard,omitempty"`
	Jobs        int     `json:"jobs"`
	CPUSeconds  float64 `json:"cpu_seconds"` // of all runs, like the two rates
	EventRate   float64 `json:"events_per_core_second"`
	VirtualRate float64 `json:"virtual_per_core_second"`
	Median      medians `json:"median_per_seed"`
	Interrupted bool    `json:"interrupted"`
	Error       string  `json:"error,omitempty"` // error that stopped the fuzzer, other than a failed seed
}

// medians holds the medians of per-run statistics. Short runs with a single kind of fault are
// excluded.
type medians struct {
	Events    uint64 `json:"events"`
	Elections uint64 `json:"elections"`
	Powers    uint64 `json:"power_losses"`
}

func (h *fuzzer) summary(interrupted bool) *summary {
	wall := time.Since(h.start)
	s := &summary{
		sweepResults: sweepResults{Commit: commit(), Profile: h.profile.name, Options: h.options, Inject: h.inject,
			Seconds: wall.Seconds(), Seeds: h.seeds, Focused: h.focused, Twice: h.twice, Virtual: seconds(h.virtual), Stats: h.stats,
			Faults: map[string]uint64{}, Marks: map[string]uint64{}, Failures: []outcome{}},
		Binary: h.binary, Extent: h.extent, From: h.from, Shard: h.shard, Jobs: h.jobs,
		EventRate: h.cost.eventRate(), VirtualRate: h.cost.virtualRate(), CPUSeconds: h.cost.busy.Seconds(),
		Median: medians{medianOf(h.events), medianOf(h.elections), medianOf(h.powerLosses)}, Interrupted: interrupted}
	if h.err != nil && !errors.Is(h.err, context.Canceled) {
		s.Error = h.err.Error()
	}
	s.Exceptions = h.exceptions
	s.searchCounts = h.searchCounts
	for _, f := range config.Faults() {
		s.Faults[f.String()] = h.faults[f]
	}
	for _, m := range cluster.Marks() {
		s.Marks[m.String()] = h.marks[m]
	}
	s.targetResults = h.checkTargets(interrupted)
	for i := range h.failed {
		f := &h.failed[i]
		o := outcomeOf(&f.Result, f.name)
		o.Page = f.page
		o.Schedule = f.schedule
		o.ScheduleEvents = f.events
		s.Failures = append(s.Failures, o)
	}
	return s
}

// report writes the report files, prints the summary, and returns the error that determines the
// exit status. interrupted is the exitError of the signal that stopped the fuzzer, or nil.
func (h *fuzzer) report(cmd *cobra.Command, interrupted error) error {
	s := h.summary(interrupted != nil)
	s.Command = "fuzz"
	out := cmd.OutOrStdout()
	if err := h.files.write(s, junitOf(&s.sweepResults, seedCases(s.Failures))); err != nil {
		return err
	}
	if asJSON(cmd) {
		if err := printJSON(out, s); err != nil {
			return err
		}
	} else {
		h.print(out, s, verbose(cmd))
	}
	switch {
	case len(s.Failures) > 0:
		return s.exitForFailures()
	case interrupted != nil:
		return interrupted
	case h.err != nil:
		return h.err
	case len(s.Misses) > 0:
		return exitError(exitCoverage)
	default:
		return nil
	}
}

// print writes the summary as text. The last line contains the statistics or, if a seed failed, a
// command that replays a failure.
func (h *fuzzer) print(out io.Writer, s *summary, all bool) {
	if all {
		h.printCounters(out, s)
	}
	if s.Error != "" {
		fmt.Fprintf(out, "error: %s\n", s.Error)
	}
	if len(h.failed) == 0 && s.Seeds+s.Focused > 0 {
		fmt.Fprintf(out, "No failures in %d runs (%v of simulated time) and %d short focused runs.\n",
			s.Seeds, time.Duration(h.virtual).Round(time.Second), s.Focused)
	}
	if all || len(h.failed) == 0 || h.keepGoing {
		if s.Seeds+s.Focused > 0 {
			s.printTargets(out)
		}
		h.printMembers(out)
		s.printChecks(out)
		// A sweep that starts at a focused seed has no other runs, so each focused run counts as a seed.
		seeds := max(cmp.Or(s.Seeds, s.Focused), 1)
		fmt.Fprintf(out, "fuzz profile=%s seeds=%d focused=%d twice=%d events=%d virtual=%ss failures=%d uncovered=%s "+
			"events_per_core_s=%.0f virtual_per_core_s=%.0f cpu_s_per_seed=%.2f seconds=%.0f\n",
			s.Profile, s.Seeds, s.Focused, s.Twice, s.Stats.Events, s.Virtual, len(s.Failures), s.uncovered(), s.EventRate, s.VirtualRate,
			s.CPUSeconds/float64(seeds), s.Seconds)
	}
	h.printFailures(out)
}

// printMembers prints how often disk losses and membership changes occurred across all runs. These
// faults are rare, because they are only injected when the cluster can tolerate them. The counts
// show whether a passing result has tested them at all.
func (h *fuzzer) printMembers(out io.Writer) {
	fmt.Fprint(out, "disks and members:")
	for _, f := range config.MemberFaults {
		fmt.Fprintf(out, " %s=%d", f, h.faults[f]+h.focusedFaults[f])
	}
	fmt.Fprintln(out)
}

func (h *fuzzer) printCounters(out io.Writer, s *summary) {
	faults, _ := faultList(&h.faults)
	fmt.Fprintf(out, "faults%s\nseeds per mark%s\n", faults, markList(&h.marks))
	fmt.Fprintf(out, "CPU time of the focused runs: %s\n", h.cost.shares())
	fmt.Fprintf(out, "median per seed: events=%d elections=%d power_losses=%d\n", s.Median.Events, s.Median.Elections, s.Median.Powers)
	fmt.Fprintf(out, "updates=%d reads=%d elections=%d process_starts=%d snapshots=%d\n",
		s.Stats.Updates, s.Stats.Reads, s.Stats.Elections, s.Stats.ProcessStarts, s.Stats.Snapshots)
}

func markList(c *cluster.MarkCounts) string {
	var b strings.Builder
	for _, m := range cluster.Marks() {
		fmt.Fprintf(&b, " %s=%d", m, c[m])
	}
	return b.String()
}
