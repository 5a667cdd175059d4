package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/check"
)

// These limits keep a summary readable, and far below the megabyte that GitHub displays.
const (
	maxSummaryGroups = 25   // groups in one section
	maxSummaryText   = 1500 // bytes of one failure message
)

// A markdown builds the summary of a sweep for the page of a CI job.
type markdown struct {
	strings.Builder
	s     *sweepResults
	files *reportFiles
}

// markdownOf returns the summary of s. Its sections are ordered by how urgently they need a reader.
func markdownOf(s *sweepResults, files *reportFiles) string {
	m := &markdown{s: s, files: files}
	m.line("## Simulation: %s\n", m.verdict())
	if s.Profile == "" { // no report is usable
		m.errors()
		return m.String()
	}
	m.line("Commit `%s`, `%s`: %s and %s in %s of CPU time.\n", s.Commit, s.runFlags(), counted(s.Seeds, "seed"),
		counted(s.Focused, "focused run"), cpuDuration(s.CPUSeconds))
	if s.History != nil && s.History.Entries == 0 && len(s.History.Commits) <= 1 {
		m.line("The history has no saved failures and no other commits.\n")
	}
	m.groups("New failures", s.groupsWith(statusNew))
	m.groups("Failures", s.groupsWith(""))
	m.groups("Still failing", s.groupsWith(statusStillFailing))
	m.errors()
	m.notReproduced()
	m.canaries()
	m.rates()
	m.targets()
	return m.String()
}

func (m *markdown) line(format string, args ...any) { fmt.Fprintf(m, format+"\n", args...) }

// block writes text verbatim. Indentation needs no escaping, whatever the text contains.
func (m *markdown) block(text string) {
	for line := range strings.Lines(text) {
		m.line("    %s", strings.TrimSuffix(line, "\n"))
	}
	m.line("")
}

func (m *markdown) verdict() string {
	s := m.s
	var parts []string
	switch {
	case s.History != nil && len(s.Groups)+len(s.History.NotReproduced) > 0:
		parts = append(parts, s.historyTotals())
	case len(s.Groups) > 0:
		parts = append(parts, counted(len(s.Groups), "group")+" of failures")
	case len(s.Errors) == 0:
		parts = append(parts, "no failures")
	}
	if len(s.Errors) > 0 {
		parts = append(parts, "the result is incomplete")
	}
	if s.missedCanary() {
		parts = append(parts, "the canary was not found")
	}
	if len(s.Misses) > 0 {
		parts = append(parts, counted(len(s.Misses), "coverage target")+" missed")
	}
	return strings.Join(parts, "; ")
}

func (m *markdown) groups(heading string, groups []failureGroup) {
	if len(groups) == 0 {
		return
	}
	m.line("### %s\n", heading)
	for i := range min(len(groups), maxSummaryGroups) {
		m.group(&groups[i])
	}
	if more := len(groups) - maxSummaryGroups; more > 0 {
		m.line("The JSON report lists %s.\n", counted(more, "more group"))
	}
}

func (m *markdown) group(g *failureGroup) {
	m.line("#### `%s` (%s): %s\n", g.Check, g.Class, g.occurrences())
	text := printable(firstLine(g.Text))
	if len(text) > maxSummaryText {
		text = strings.ToValidUTF8(text[:maxSummaryText], "") + " ..."
	}
	m.block(text)
	m.line("%s\n", explainCheck(g.Check))
	if g.Status == statusStillFailing {
		m.line("It was first seen on %s, at commit `%s`.\n", g.First.Date, g.First.Commit)
	}
	m.line("Replay it at commit `%s`:\n", m.s.Commit)
	var commands []hint
	if g.SeedReplay != "" {
		commands = append(commands, hint{g.SeedReplay, "the whole run, which needs no files"})
	}
	switch {
	case g.Schedule != "":
		commands = append(commands, hint{g.Replay, fmt.Sprintf("the smallest reproduction, with %d events", g.Events)})
	case g.SeedReplay == "":
		commands = append(commands, hint{g.Replay, "the saved schedule"})
	}
	if check.Named(g.Check).Internal() {
		commands = append(commands, hint{harmSearch(m.s.Inject), "search for harm that a client can observe"})
	}
	if g.File != "" && m.s.History.Saved {
		commands = append(commands, hint{program + " shrink " + g.File + ` --test NAME --cause "TEXT"`,
			"turn it into a regression test"})
	}
	var lines strings.Builder
	for _, c := range commands {
		fmt.Fprintf(&lines, "# %s\n%s\n", c.shows, c.what)
	}
	m.block(lines.String())
	if g.Page != "" {
		m.line("Timeline: [%s](<%s>)\n", g.Page, m.link(g.Page))
	} else {
		m.line("No timeline was written. For one, replace `replay` by `show --html page.html`.\n")
	}
	if check.Named(g.Check).Internal() {
		m.line("This check is internal. If the protocol was changed on purpose, follow `%s`.\n", protocolProcedure)
	}
}

// link returns the address of a file, as --link specifies it or relative to the summary.
func (m *markdown) link(path string) string {
	if m.files.link != "" {
		return strings.ReplaceAll(m.files.link, "{path}", filepath.ToSlash(path))
	}
	dir, dirErr := filepath.Abs(filepath.Dir(m.files.markdown))
	target, targetErr := filepath.Abs(path)
	if relative, err := filepath.Rel(dir, target); dirErr == nil && targetErr == nil && err == nil {
		path = relative
	}
	return filepath.ToSlash(path)
}

func (m *markdown) errors() {
	if len(m.s.Errors) > 0 {
		m.line("### Why the result is incomplete\n")
		m.block(strings.Join(m.s.Errors, "\n"))
	}
}

func (m *markdown) notReproduced() {
	if m.s.History == nil || len(m.s.History.NotReproduced) == 0 {
		return
	}
	m.line("### No longer reproduced\n")
	m.line("A change of the code can alter a run without removing its bug. A group is dropped after %d such runs.\n",
		dropAfter)
	m.line("| Saved failure | Message | Last seen | Runs since |\n|---|---|---|--:|")
	for _, g := range m.s.History.NotReproduced {
		runs := fmt.Sprint(g.Missed)
		if g.Invalid {
			runs += ", cannot be replayed by this build"
		}
		if g.Dropped {
			runs += ", dropped"
		}
		m.line("| `%s` | %s | %s, `%s` | %s |", g.File, tableCell(g.Pattern), g.Last.Date, g.Last.Commit, runs)
	}
	m.line("")
}

func (m *markdown) canaries() {
	if len(m.s.Canaries) > 0 {
		m.line("### Canary\n")
	}
	for _, c := range m.s.Canaries {
		m.line("%s\n", c)
	}
}

func (m *markdown) rates() {
	rates := []commitRate{{Commit: m.s.Commit, Flags: m.s.runFlags(), seedCounts: m.s.seedCounts}}
	if m.s.History != nil {
		rates = m.s.History.Commits
	}
	m.line("### Failure rate\n")
	m.line("| Commit | Flags | Seeds | Failed seeds | Rate | CPU time |\n|---|---|--:|--:|--:|--:|")
	for _, r := range rates {
		rate := "0"
		if r.FailedSeeds > 0 {
			rate = fmt.Sprintf("1 in %.1f", float64(r.Seeds)/float64(r.FailedSeeds))
		}
		m.line("| `%s` | `%s` | %d | %d | %s | %s |", r.Commit, r.Flags, r.Seeds, r.FailedSeeds,
			strings.TrimSuffix(rate, ".0"), cpuDuration(r.CPUSeconds))
	}
	m.line("")
}

func (m *markdown) targets() {
	s := m.s
	m.line("### Coverage targets\n")
	for _, miss := range s.Misses {
		m.line("* **Missed:** %s", miss)
	}
	for _, skipped := range s.Skipped {
		m.line("* Skipped: %s", skipped)
	}
	if len(s.Targets) == 0 {
		return
	}
	met := 0
	for _, t := range s.Targets {
		if t.Got >= t.Want {
			met++
		}
	}
	m.line("\n<details><summary>%d of %d targets are met</summary>\n", met, len(s.Targets))
	m.line("| Target | Count | Minimum | Meaning |\n|---|--:|--:|---|")
	for _, t := range s.Targets {
		m.line("| %s | %d | %d | %s |", t.Name, t.Got, t.Want, tableCell(t.Meaning))
	}
	m.line("\n</details>")
}

// tableCell escapes the characters that would end a cell or start markup.
var tableCell = strings.NewReplacer(`\`, `\\`, "|", `\|`, "<", `\<`, "`", "\\`", "*", `\*`, "_", `\_`, "[", `\[`).Replace

func cpuDuration(seconds float64) time.Duration {
	return time.Duration(seconds * float64(time.Second)).Round(time.Second)
}

// counted returns a number followed by a noun in the singular or the plural.
func counted[N int | uint64](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
