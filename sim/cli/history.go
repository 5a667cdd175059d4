package cli

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/pflag"
)

// The states of a group of failures, compared with the history. There is no state "fixed", because a change of the
// code can alter a run without fixing its bug.
const (
	statusNew           = "new"
	statusStillFailing  = "still failing"
	statusNotReproduced = "no longer reproduced"
)

// dropAfter is the number of consecutive sweeps that must fail to reproduce a failure before it leaves the history.
const dropAfter = 30

// listedCommits is the number of recent commits whose failure rate is reported.
const listedCommits = 10

// historyResults is the part of a report that comes from the history.
type historyResults struct {
	Entries       int           `json:"saved_failures"` // number of saved failures before this sweep
	NotReproduced []absentGroup `json:"not_reproduced"`
	Commits       []commitRate  `json:"commits"` // newest first, including this sweep
	Saved         bool          `json:"saved"`   // this sweep was written to the history
}

// An absentGroup is a saved failure that the sweep has replayed without reproducing it.
type absentGroup struct {
	ID      string   `json:"id"`
	Check   string   `json:"check"`
	Pattern string   `json:"pattern"`
	Last    sighting `json:"last_seen"`
	Missed  int      `json:"runs_not_reproduced"` // including this sweep
	Dropped bool     `json:"dropped"`
	Invalid bool     `json:"invalid"` // this binary cannot replay it
	File    string   `json:"file"`
}

// commitRate holds the totals of a commitRecord.
type commitRate struct {
	Commit string `json:"commit"`
	Flags  string `json:"flags"`
	Time   string `json:"time"`
	seedCounts
}

func historyFlag(flags *pflag.FlagSet, dir *string, use string) {
	flags.StringVar(dir, "history", "", "directory with the failures of earlier sweeps, "+use)
}

func (h *history) find(id string) *savedFailure {
	if k := slices.IndexFunc(h.failures, func(f *savedFailure) bool { return f.id() == id }); k >= 0 {
		return h.failures[k]
	}
	return nil
}

func (h *history) path(f *savedFailure) string { return filepath.Join(h.dir, f.name()) }

// add adds the sweep s, which consists of the given reports, to the history in memory. It sets the status of each
// group of s, and adds the history's results and errors to s.
func (h *history) add(s *sweepResults, reports []*summary, now time.Time) {
	s.History = &historyResults{Entries: len(h.failures), NotReproduced: []absentGroup{}, Commits: []commitRate{}}
	s.Errors = append(s.Errors, h.errors...)
	if len(reports) == 0 {
		return
	}
	repeated := h.addCounts(reports, now)
	seen := sighting{Date: now.UTC().Format(time.DateOnly), Commit: s.Commit, Report: reports[0].ID}
	for _, f := range h.failures {
		if !slices.ContainsFunc(s.Groups, func(g failureGroup) bool { return g.ID == f.id() }) {
			h.addAbsent(s, f, reports, repeated)
		}
	}
	for i := range s.Groups {
		h.addGroup(s, &s.Groups[i], reports, seen)
	}
	s.History.Commits = h.rates()
}

// addCounts adds the counts of the reports to the record of their commit. It reports whether an earlier merge
// has added one of them.
func (h *history) addCounts(reports []*summary, now time.Time) (repeated bool) {
	first := reports[0]
	c := &commitRecord{Version: reportVersion, Commit: first.Commit, Binary: first.Binary, Flags: first.runFlags(),
		Time: now.UTC().Format(time.RFC3339Nano), Reports: map[string]seedCounts{}}
	if k := slices.IndexFunc(h.commits, func(old *commitRecord) bool { return old.name() == c.name() }); k >= 0 {
		maps.Copy(c.Reports, h.commits[k].Reports)
		h.commits = slices.Delete(h.commits, k, k+1)
	}
	for _, r := range reports {
		_, found := c.Reports[r.ID]
		repeated = repeated || found
		c.Reports[r.ID] = r.seedCounts
	}
	h.commits = append(h.commits, c)
	return repeated
}

// addAbsent records that the sweep has not reproduced f.
func (h *history) addAbsent(s *sweepResults, f *savedFailure, reports []*summary, repeated bool) {
	var valid, replayed bool
	for _, r := range reports {
		if v, found := r.Replayed[f.id()]; found {
			valid = v
			replayed = true
		}
	}
	if !replayed {
		s.Errors = append(s.Errors, fmt.Sprintf("the saved failure %s was not replayed\n"+
			"  next: let fuzz run to its end, with the same --history", h.path(f)))
		return
	}
	if !repeated {
		f.Missed++
	}
	s.History.NotReproduced = append(s.History.NotReproduced, absentGroup{ID: f.id(), Check: f.Check,
		Pattern: f.Pattern, Last: f.Last, Missed: f.Missed, Dropped: f.Missed >= dropAfter, Invalid: !valid, File: h.path(f)})
}

// addGroup creates or renews the entry of a group that has failed.
func (h *history) addGroup(s *sweepResults, g *failureGroup, reports []*summary, seen sighting) {
	f := h.find(g.ID)
	if f == nil {
		f = &savedFailure{Version: reportVersion, Check: g.Check, Pattern: g.Pattern, First: seen}
		h.failures = append(h.failures, f)
	}
	g.Status = statusStillFailing
	if slices.ContainsFunc(reports, func(r *summary) bool { return r.ID == f.First.Report }) {
		g.Status = statusNew
	}
	g.First = &f.First
	f.Last = seen
	f.Missed = 0
	f.Run = g.example.Run
	f.Options = s.Options
	if g.example.Saved != "" {
		f.Options = g.example.SavedOptions
	}
	if g.Schedule == "" {
		return
	}
	text, err := os.ReadFile(g.Schedule)
	if err != nil {
		s.Errors = append(s.Errors, fmt.Sprintf("the schedule of %s cannot be saved: %v\n"+
			"  next: check the permissions of the file", g.ID, err))
		return
	}
	f.schedule = string(text)
	g.File = h.path(f)
}

// rates returns the totals of the most recent commits.
func (h *history) rates() (all []commitRate) {
	for _, c := range h.commits {
		rate := commitRate{Commit: c.Commit, Flags: c.Flags, Time: c.Time}
		for _, id := range slices.Sorted(maps.Keys(c.Reports)) {
			rate.add(c.Reports[id])
		}
		all = append(all, rate)
	}
	slices.SortFunc(all, func(a, b commitRate) int { return cmp.Compare(b.Time, a.Time) })
	return all[:min(len(all), listedCommits)]
}

// save writes the changes of add to the directory. The counts come last, because they mark the sweep as added.
func (h *history) save() error {
	if err := h.setAsideDamaged(); err != nil {
		return err
	}
	for _, f := range h.failures {
		var err error
		if f.Missed >= dropAfter {
			err = os.Remove(h.path(f))
		} else {
			err = h.writeEntry(f.name(), f, f.schedule)
		}
		if err != nil {
			return err
		}
	}
	latest := h.commits[len(h.commits)-1]
	return h.writeEntry(latest.name(), latest, "")
}

// groupsWith returns the groups that have the given status.
func (s *sweepResults) groupsWith(status string) []failureGroup {
	return slices.DeleteFunc(slices.Clone(s.Groups), func(g failureGroup) bool { return g.Status != status })
}

// historyTotals returns the number of groups in each state as text.
func (s *sweepResults) historyTotals() string {
	return fmt.Sprintf("%d %s, %d %s, %d %s", len(s.groupsWith(statusNew)), statusNew,
		len(s.groupsWith(statusStillFailing)), statusStillFailing, len(s.History.NotReproduced), statusNotReproduced)
}

// printHistory prints the status of each group, if there is a history.
func (s *sweepResults) printHistory(out io.Writer) {
	if s.History == nil {
		return
	}
	fmt.Fprintf(out, "Groups of failures: %s\n", s.historyTotals())
	for _, g := range append(s.groupsWith(statusNew), s.groupsWith(statusStillFailing)...) {
		fmt.Fprintf(out, "  %-20s  %s  %s\n", g.Status, g.ID, g.Pattern)
	}
	for _, g := range s.History.NotReproduced {
		fmt.Fprintf(out, "  %-20s  %s  %s\n", statusNotReproduced, g.ID, g.Pattern)
	}
}
