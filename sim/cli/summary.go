package cli

import (
	"cmp"
	"context"
	"crypto/rand"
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
	case h.cpuLimit > 0:
		line += fmt.Sprintf(", %v of CPU time left", max(h.cpuLimit-h.cost.busy, 0).Round(time.Second))
	case h.seeds > 0:
		line += fmt.Sprintf(", ETA %v", (time.Duration(float64(wall) * float64(left) / float64(h.seeds))).Round(time.Second))
	}
	return line
}

// reportVersion is the version of the JSON reports and of the history. It changes when a field that
// docs/reference/fuzz-report.md documents is removed or changes its meaning.
const reportVersion = 1

// sweepResults holds the fields that the JSON reports of the fuzz and merge commands have in common.
type sweepResults struct {
	Version int     `json:"version"`
	Command string  `json:"command,omitempty"` // "fuzz" or "merge"
	Commit  string  `json:"commit"`
	Profile string  `json:"profile"`
	Options string  `json:"options,omitempty"`
	Inject  string  `json:"inject,omitempty"`
	Seconds float64 `json:"seconds"`
	seedCounts
	Focused     uint64            `json:"focused_runs"`
	Twice       uint64            `json:"seeds_run_twice"`
	IgnoredRuns uint64            `json:"runs_with_ignored_failures"` // includes the focused runs
	Virtual     string            `json:"virtual_seconds"`
	Stats       cluster.Stats     `json:"stats"`
	Faults      map[string]uint64 `json:"faults"`
	Marks       map[string]uint64 `json:"marks"`
	Substantial substantialSeeds  `json:"seeds_with"`
	targetResults
	searchCounts // includes the focused runs
	reach

	Exceptions exception.Runs    `json:"runs_per_exception"`      // includes the focused runs
	Kinds      map[string]uint64 `json:"runs_per_kind,omitempty"` // includes the focused runs

	Failures []outcome       `json:"failures"`
	Groups   []failureGroup  `json:"groups"`
	History  *historyResults `json:"history,omitempty"`
	Canaries []canaryResult  `json:"canaries,omitempty"`
	// Errors lists the reasons why the result is partial or stale, each with the next step.
	Errors []string `json:"errors"`
}

// runFlags returns the flags of the fuzz command that determine the run of each seed.
func (s *sweepResults) runFlags() string {
	flags := "--profile " + s.Profile
	if s.Options != "" {
		flags += " --options " + s.Options
	}
	if s.Inject != "" {
		flags += " --inject " + s.Inject
	}
	return flags
}

// searchCounts counts the searches for a linearization, and those that have exceeded their limit.
type searchCounts struct {
	Searches  uint64 `json:"searches"`
	Undecided uint64 `json:"undecided_searches"`
}

// exit returns the exitError for the most serious result, or nil if the sweep has passed.
func (s *sweepResults) exit() error {
	switch {
	case len(s.Groups) > 0:
		code := exitError(exitPerformance)
		for _, g := range s.Groups {
			code = min(code, exitForCheck(g.Check))
		}
		return code
	case len(s.Errors) > 0:
		return exitError(exitCodeUnwrapped)
	case len(s.Misses) > 0 || s.missedCanary():
		return exitError(exitCoverage)
	default:
		return nil
	}
}

func (s *sweepResults) printErrors(out io.Writer) {
	for _, text := range s.Errors {
		fmt.Fprintf(out, "arakoon-sim: %s\n", text)
	}
}

// printChecks prints the uses of the exceptions, the undecided searches, and the failures of each class.
func (s *sweepResults) printChecks(out io.Writer) {
	fmt.Fprint(out, "runs per exception:")
	for _, e := range exception.All() {
		fmt.Fprintf(out, " %s=%d", e.Name, s.Exceptions[e.Name])
	}
	fmt.Fprintf(out, "\nsearches for a linearization: total=%d undecided=%d\n", s.Searches, s.Undecided)
	s.printReach(out)
	if s.IgnoredRuns > 0 {
		fmt.Fprintf(out, "runs in which an ignored check has failed: %d\n", s.IgnoredRuns)
	}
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
	ID string `json:"id"` // random, to recognize a report that is merged twice
	// Replayed holds the ID of each saved failure whose replay has ended. The value is false if this binary accepts
	// neither its schedule nor its seed.
	Replayed map[string]bool `json:"replayed,omitempty"`
	Binary   string          `json:"binary,omitempty"` // see binaryHash
	Extent   string          `json:"seed_flags"`       // see fuzzer.extent
	From     uint64          `json:"from"`
	Shard    string          `json:"shard,omitempty"`
	Jobs     int             `json:"jobs"`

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
		sweepResults: sweepResults{Version: reportVersion, Commit: commit(), Profile: h.profile.name, Options: h.options,
			Inject: h.inject, Seconds: wall.Seconds(), Focused: h.focused, Twice: h.twice, IgnoredRuns: h.ignoredRuns,
			seedCounts: seedCounts{Seeds: h.seeds, FailedSeeds: h.failedSeeds(), CPUSeconds: h.cost.busy.Seconds()},
			Virtual:    seconds(h.virtual), Stats: h.stats, Substantial: h.substantial(h.profile),
			Faults: map[string]uint64{}, Marks: map[string]uint64{}, Failures: []outcome{}, Errors: []string{}},
		ID: rand.Text(), Replayed: h.replayed, Binary: h.binary, Extent: h.extent, From: h.from, Shard: h.shard,
		Jobs: h.jobs, EventRate: h.cost.eventRate(), VirtualRate: h.cost.virtualRate(),
		Median: medians{medianOf(h.events), medianOf(h.elections), medianOf(h.powerLosses)}, Interrupted: interrupted}
	if h.err != nil && !errors.Is(h.err, context.Canceled) {
		s.Error = h.err.Error()
	}
	s.Exceptions = h.exceptions
	s.Kinds = h.kinds
	s.searchCounts = h.searchCounts
	s.reach = h.reach
	for _, f := range config.Faults() {
		s.Faults[f.String()] = h.faults[f]
	}
	for _, m := range cluster.Marks() {
		s.Marks[m.String()] = h.marks[m]
	}
	s.checkTargets(h.profile, h.whySkipTargets(interrupted), h.requireCoverage)
	for i := range h.failed {
		s.Failures = append(s.Failures, h.failed[i].outcome())
	}
	s.Groups = groupFailures(s.Failures)
	if h.canary {
		s.Canaries = []canaryResult{canaryOf(&s.sweepResults)}
		s.Groups = []failureGroup{}
	}
	if interrupted || s.Error != "" {
		s.Errors = append(s.Errors, fmt.Sprintf("the sweep stopped after %s: %s\n  next: run it again",
			counted(s.Seeds, "seed"), cmp.Or(s.Error, "it was interrupted")))
	}
	if h.history != nil {
		h.history.add(&s.sweepResults, []*summary{s}, time.Now())
	}
	return s
}

// whySkipTargets returns the reason why the fuzzer checks no coverage target, or "" if it checks them.
func (h *fuzzer) whySkipTargets(interrupted bool) string {
	if _, shards, _ := parseShard(h.shard); shards > 1 {
		return "merge checks them on the totals of all shards"
	}
	if interrupted {
		return "the command was interrupted"
	}
	return ""
}

func (f *failedSeed) outcome() outcome {
	o := outcomeOf(&f.Result, f.name)
	o.Run = f.run
	o.Pattern = f.pattern
	o.Page = f.page
	o.Schedule = f.schedule
	o.ScheduleEvents = f.events
	if f.saved != nil {
		o.SavedOptions = f.saved.Options
		o.Saved = savedSeed
	}
	if f.fromSchedule {
		o.Saved = savedSchedule
	}
	return o
}

// report writes the report files, prints the summary, and returns the error that determines the
// exit status. interrupted is the exitError of the signal that stopped the fuzzer, or nil.
func (h *fuzzer) report(cmd *cobra.Command, interrupted error) error {
	s := h.summary(interrupted != nil)
	s.Command = "fuzz"
	out := cmd.OutOrStdout()
	if err := h.files.write(s, &s.sweepResults, seedCases(s.Failures)); err != nil {
		return err
	}
	s.printErrors(cmd.ErrOrStderr())
	if asJSON(cmd) {
		if err := printJSON(out, s); err != nil {
			return err
		}
	} else {
		h.print(out, s, verbose(cmd))
	}
	if interrupted != nil && len(s.Groups) == 0 {
		return interrupted
	}
	return s.exit()
}

// print writes the summary as text. The last line contains the statistics or, if a seed failed, a
// command that replays a failure.
func (h *fuzzer) print(out io.Writer, s *summary, all bool) {
	if all {
		h.printCounters(out, s)
	}
	if h.canary {
		s.printCanaries(out)
		return
	}
	s.printHistory(out)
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
