package cli

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// mergedSummary is the result of the merge command, in the format that --json writes. Its counters
// are sums over the shards, except that Seconds is the duration of the slowest shard.
type mergedSummary struct {
	sweepResults
	Shards  uint64         `json:"shards"`  // number of shards in the sweep, or 0 if it is unknown
	Reports []string       `json:"reports"` // paths of the reports that are included
	Groups  []failureGroup `json:"groups"`
	// Errors lists the reasons why the result is partial or stale, each with the next step.
	Errors []string `json:"errors"`
}

// mergeCommand returns the command that combines the reports of a sharded seed sweep.
func mergeCommand() *cobra.Command {
	var files reportFiles
	var wantCommit string
	var requireCoverage bool
	cmd := &cobra.Command{
		Use:   "merge FILE|DIRECTORY...",
		Short: "Combine the reports of several fuzz shards",
		Long: `Reads the reports that "fuzz --shard i/n --json FILE" has written, prints the totals, and
groups the failures by check and message. Directories are searched recursively for *.json.

Every shard must have exactly one complete report. All shards must have run with the same
flags, and with the commit of this binary or the one that --commit specifies.

Exit codes: 0 no failure, 10 safety violation, 11 liveness bound exceeded, 12 run not
deterministic, 1 no failure but reports missing, incomplete or stale, 13 no failure but
coverage too low, 14 only expectations about performance missed.`,
		Example: `  arakoon-sim merge shard-0.json shard-1.json
  arakoon-sim merge reports/ --json merged.json --junit junit.xml`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var set reportSet
			for _, path := range args {
				set.load(path)
			}
			if err := set.checkOutputs(files); err != nil {
				return err
			}
			set.dropOtherSweeps()
			set.checkShards()
			if err := set.checkCommit(wantCommit); err != nil {
				return err
			}
			m := set.merge()
			if requireCoverage {
				m.requireAll()
			}
			return m.report(cmd, files)
		},
	}
	cmd.Flags().StringVar(&wantCommit, "commit", "", "commit that the reports must be from (default: the commit of this binary)")
	requireCoverageFlag(cmd.Flags(), &requireCoverage)
	files.flags(cmd.Flags())
	return cmd
}

// merge adds up the reports in the set and groups their failures.
func (s *reportSet) merge() *mergedSummary {
	m := &mergedSummary{
		sweepResults: sweepResults{Command: "merge", Faults: map[string]uint64{}, Marks: map[string]uint64{},
			targetResults: newTargetResults(), Failures: []outcome{}, Exceptions: exception.Runs{}},
		Reports: []string{}, Errors: append([]string{}, s.errors...)}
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
	if uint64(len(s.reports)) < max(m.Shards, 1) {
		m.Skipped = append(m.Skipped, "all of the shards that have no usable report")
	}
	m.Virtual = seconds(int64(virtual))
	m.Groups = groupFailures(m.Failures)
	return m
}

func (m *mergedSummary) add(r *shardReport) {
	m.Reports = append(m.Reports, r.path)
	m.Seconds = max(m.Seconds, r.Seconds)
	m.Seeds += r.Seeds
	m.Focused += r.Focused
	m.Twice += r.Twice
	m.Stats.Add(r.Stats)
	m.Searches += r.Searches
	m.Undecided += r.Undecided
	for name, count := range r.Faults {
		m.Faults[name] += count
	}
	for name, count := range r.Marks {
		m.Marks[name] += count
	}
	for name, count := range r.Exceptions {
		m.Exceptions[name] += count
	}
	for _, miss := range r.Misses {
		m.Misses = append(m.Misses, fmt.Sprintf("shard %d/%d: %s", r.index, r.shards, miss))
	}
	for _, skipped := range r.Skipped {
		m.Skipped = append(m.Skipped, fmt.Sprintf("shard %d/%d: %s", r.index, r.shards, skipped))
	}
	for _, o := range r.Failures {
		o.Page = r.locate(o.Page)
		o.Schedule = r.locate(o.Schedule)
		m.Failures = append(m.Failures, o)
	}
}

// report writes the report files, prints the result, and returns the error that determines the exit
// status. The files are also written for an incomplete result, so that they replace earlier ones.
func (m *mergedSummary) report(cmd *cobra.Command, files reportFiles) error {
	if err := files.write(m, junitOf(&m.sweepResults, m.failedCases())); err != nil {
		return err
	}
	for _, text := range m.Errors {
		fmt.Fprintf(cmd.ErrOrStderr(), "arakoon-sim: %s\n", text)
	}
	if asJSON(cmd) {
		if err := printJSON(cmd.OutOrStdout(), m); err != nil {
			return err
		}
	} else {
		m.print(cmd.OutOrStdout())
	}
	switch {
	case len(m.Groups) > 0:
		return m.exitForFailures()
	case len(m.Errors) > 0:
		return exitError(exitCodeUnwrapped)
	case len(m.Misses) > 0:
		return exitError(exitCoverage)
	default:
		return nil
	}
}

// print writes the result as text. As for the fuzz command, the last line contains the totals or,
// if a seed failed, a command that replays a failure.
func (m *mergedSummary) print(out io.Writer) {
	switch {
	case len(m.Errors) > 0:
		fmt.Fprintln(out, "INCOMPLETE  Reports are missing, incomplete or stale, so the following totals are not a valid result.")
	case len(m.Failures) == 0:
		fmt.Fprintf(out, "No failures in %d runs and %d short focused runs.\n", m.Seeds, m.Focused)
	}
	m.printTargets(out)
	m.printChecks(out)
	fmt.Fprintf(out, "merge profile=%s commit=%s shards=%d/%d seeds=%d focused=%d twice=%d events=%d virtual=%ss failures=%d groups=%d uncovered=%s errors=%d\n",
		m.Profile, m.Commit, len(m.Reports), m.Shards, m.Seeds, m.Focused, m.Twice, m.Stats.Events, m.Virtual,
		len(m.Failures), len(m.Groups), m.uncovered(), len(m.Errors))
	for i := range m.Groups {
		fmt.Fprintln(out)
		m.Groups[i].print(out)
	}
}

// failedCases returns one JUnit test case for each group of failures and for each error.
func (m *mergedSummary) failedCases() []junitCase {
	var cases []junitCase
	for _, g := range m.Groups {
		cases = append(cases, junitCase{Class: classOf(g.Check).String(), Name: g.Check + ": " + g.Pattern,
			Failure: &junitFailure{Kind: g.Check,
				Message: g.Check + ": " + firstLine(g.Text),
				Text: fmt.Sprintf("%s\nfailed runs (%d): %s\n%s", g.Text, g.Count, strings.Join(g.Runs, " "),
					g.Replay)}})
	}
	for _, text := range m.Errors {
		cases = append(cases, junitCase{Name: "reports: " + firstLine(text),
			Failure: &junitFailure{Kind: "incomplete", Message: firstLine(text), Text: text}})
	}
	return cases
}
