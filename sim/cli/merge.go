package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// mergedSummary is the result of the merge command, in the format that --json writes. Its counters
// are sums over the shards, except that Seconds is the duration of the slowest shard.
type mergedSummary struct {
	sweepResults
	Shards  uint64   `json:"shards"`  // number of shards in the sweep, or 0 if it is unknown
	Reports []string `json:"reports"` // paths of the reports that are included
}

// mergeCommand returns the command that combines the reports of a sharded seed sweep.
func mergeCommand() *cobra.Command {
	var files reportFiles
	var wantCommit, historyDir string
	var requireCoverage, requireCanary, save bool
	cmd := &cobra.Command{
		Use:   "merge FILE|DIRECTORY...",
		Short: "Combine the reports of several fuzz shards",
		Long: `Reads the reports that "fuzz --shard i/n --json FILE" has written, prints the totals, and
groups the failures by check and message. Directories are searched recursively for *.json.

Every shard must have exactly one complete report. All shards must have run with the same
flags, and with the commit of this binary or the one that --commit specifies.

With --history, each group is reported as new, still failing or no longer reproduced, and
--save adds the sweep to that directory. See docs/guides/fuzz-in-ci.md.

Exit codes: 0 no failure, 10 safety violation, 11 liveness bound exceeded, 12 run not
deterministic, 1 no failure but reports missing, incomplete or stale, 13 no failure but
coverage too low or the canary not found, 14 only expectations about performance missed.`,
		Example: `  arakoon-sim merge shard-0.json shard-1.json
  arakoon-sim merge reports/ --json merged.json --junit junit.xml
  arakoon-sim merge reports/ --history history/ --save --summary summary.md`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if save && historyDir == "" {
				return usagef("--save needs a directory: add --history DIRECTORY")
			}
			past, err := loadHistory(historyDir)
			if err != nil {
				return err
			}
			var set reportSet
			for _, path := range args {
				set.load(path)
			}
			if err := set.checkOutputs(files); err != nil {
				return err
			}
			if err := files.open(); err != nil { // fail before the history is changed
				return err
			}
			set.dropOtherSweeps()
			set.checkShards()
			if err := set.checkCommit(wantCommit); err != nil {
				return err
			}
			set.checkCanaries(requireCanary)
			m := set.merge(requireCoverage)
			if past != nil {
				m.addTo(past, &set, save)
			}
			return m.report(cmd, files)
		},
	}
	cmd.Flags().StringVar(&wantCommit, "commit", "", "commit that the reports must be from (default: the commit of this binary)")
	historyFlag(cmd.Flags(), &historyDir, "with which the groups are compared")
	cmd.Flags().BoolVar(&save, "save", false, "add the failures and the counts of this sweep to the history")
	cmd.Flags().BoolVar(&requireCanary, "require-canary", false, "fail unless the reports include one of fuzz --canary")
	requireCoverageFlag(cmd.Flags(), &requireCoverage)
	files.flags(cmd.Flags())
	return cmd
}

// merge adds up the reports in the set and groups their failures.
func (s *reportSet) merge(requireCoverage bool) *mergedSummary {
	m := &mergedSummary{
		sweepResults: sweepResults{Version: reportVersion, Command: "merge", Faults: map[string]uint64{},
			Marks: map[string]uint64{}, Failures: []outcome{}, Exceptions: exception.Runs{},
			Kinds: map[string]uint64{}, Errors: append([]string{}, s.errors...)},
		Reports: []string{}}
	if len(s.reports) > 0 {
		first := s.reports[0]
		m.Commit = first.Commit
		m.Profile = first.Profile
		m.Options = first.Options
		m.Inject = first.Inject
		m.Shards = first.shards
	}
	var virtual time.Duration
	for _, r := range s.reports {
		m.add(r)
		virtual += r.virtual
	}
	for _, c := range s.canaries {
		m.Canaries = append(m.Canaries, c.Canaries...)
	}
	p, err := profileOf(m.Profile)
	skipBecause := ""
	if err != nil { // parse has verified the profile of each report
		skipBecause = "there is no usable report"
	}
	m.checkTargets(p, skipBecause, requireCoverage)
	m.Virtual = seconds(int64(virtual))
	m.Groups = groupFailures(m.Failures)
	return m
}

// addTo compares the sweep with the history, and writes it there if save is true. The failures and the counts of a
// partial sweep are saved too, because they are real.
func (m *mergedSummary) addTo(past *history, set *reportSet, save bool) {
	var reports []*summary
	for _, r := range set.reports {
		reports = append(reports, &r.summary)
	}
	past.add(&m.sweepResults, reports, time.Now())
	if !save || set.stale || len(reports) == 0 {
		return
	}
	if err := past.save(); err != nil {
		m.Errors = append(m.Errors, fmt.Sprintf("cannot save the history: %v\n  next: correct that and merge again", err))
		return
	}
	m.History.Saved = true
}

func (m *mergedSummary) add(r *shardReport) {
	m.Reports = append(m.Reports, r.path)
	m.Seconds = max(m.Seconds, r.Seconds)
	m.seedCounts.add(r.seedCounts)
	m.Substantial.Events += r.Substantial.Events
	m.Substantial.Elections += r.Substantial.Elections
	m.Substantial.Powers += r.Substantial.Powers
	m.IgnoredRuns += r.IgnoredRuns
	m.Focused += r.Focused
	m.Twice += r.Twice
	m.Stats.Add(r.Stats)
	m.mergeReach(&r.reach)
	m.Searches += r.Searches
	m.Undecided += r.Undecided
	for name, count := range r.Faults {
		m.Faults[name] += count
	}
	for name, count := range r.Marks {
		m.Marks[name] += count
	}
	for name, count := range r.Kinds {
		m.Kinds[name] += count
	}
	for name, count := range r.Exceptions {
		m.Exceptions[name] += count
	}
	for _, o := range r.Failures {
		if o.Saved != "" && slices.ContainsFunc(m.Failures, func(other outcome) bool {
			return other.Saved != "" && other.Replay == o.Replay
		}) {
			continue // every shard replays the saved failures
		}
		o.Page = r.locate(o.Page)
		o.Schedule = r.locate(o.Schedule)
		m.Failures = append(m.Failures, o)
	}
}

// report writes the report files, prints the result, and returns the error that determines the exit
// status. The files are also written for an incomplete result, so that they replace earlier ones.
func (m *mergedSummary) report(cmd *cobra.Command, files reportFiles) error {
	if err := files.write(m, &m.sweepResults, m.failedCases()); err != nil {
		return err
	}
	m.printErrors(cmd.ErrOrStderr())
	if asJSON(cmd) {
		if err := printJSON(cmd.OutOrStdout(), m); err != nil {
			return err
		}
	} else {
		m.print(cmd.OutOrStdout())
	}
	return m.exit()
}

// print writes the result as text. As for the fuzz command, the last line contains the totals or,
// if a seed failed, a command that replays a failure.
func (m *mergedSummary) print(out io.Writer) {
	switch {
	case len(m.Errors) > 0:
		fmt.Fprintln(out, "INCOMPLETE  Reports or entries of the history are missing, damaged or stale, so this result is not valid.")
	case len(m.Failures) == 0:
		fmt.Fprintf(out, "No failures in %d runs and %d short focused runs.\n", m.Seeds, m.Focused)
	}
	m.printHistory(out)
	m.printCanaries(out)
	m.printTargets(out)
	m.printChecks(out)
	fmt.Fprintf(out, "merge profile=%s commit=%s shards=%d/%d seeds=%d focused=%d twice=%d events=%d virtual=%ss failures=%d groups=%d uncovered=%s errors=%d\n",
		m.Profile, m.Commit, len(m.Reports), m.Shards, m.Seeds, m.Focused, m.Twice, m.Stats.Events, m.Virtual,
		len(m.Failures), len(m.Groups), m.uncovered(), len(m.Errors))
	for i := range m.Groups {
		fmt.Fprintln(out)
		m.Groups[i].print(out, m.Inject)
	}
}

// failedCases returns one JUnit test case for each group of failures.
func (m *mergedSummary) failedCases() []junitCase {
	var cases []junitCase
	for _, g := range m.Groups {
		cases = append(cases, junitCase{Class: classOf(g.Check).String(), Name: g.Check + ": " + g.Pattern,
			Failure: &junitFailure{Kind: g.Check,
				Message: g.Check + ": " + firstLine(g.Text),
				Text: fmt.Sprintf("%s\nfailed runs (%d): %s\n%s", g.Text, g.Count, strings.Join(g.Runs, " "),
					g.Replay)}})
	}
	return cases
}
