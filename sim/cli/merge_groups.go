package cli

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// maxListed is the maximum number of runs or shards that one line of output lists.
const maxListed = 10

// A failureGroup holds the failures of one check that have similar messages. They probably have the
// same cause.
type failureGroup struct {
	Check   string   `json:"check"`
	Pattern string   `json:"pattern"` // see messagePattern
	Count   int      `json:"count"`
	Runs    []string `json:"runs"` // run IDs, starting with the smallest reproduction
	// The remaining fields describe the first of Runs.
	Text     string `json:"text"`
	Replay   string `json:"replay"`
	Schedule string `json:"schedule,omitempty"`
	Events   uint64 `json:"events"` // number of events that Replay simulates, or 0 if it is unknown
}

// groupFailures groups failures by check and message pattern. The groups are sorted by exit code,
// which puts safety violations first, and then by decreasing size.
func groupFailures(failures []outcome) []failureGroup {
	groups := []failureGroup{}
	for _, o := range slices.SortedFunc(slices.Values(failures), compareReproductions) {
		pattern := messagePattern(o.Text)
		i := slices.IndexFunc(groups, func(g failureGroup) bool { return g.Check == o.Check && g.Pattern == pattern })
		if i < 0 {
			i = len(groups)
			groups = append(groups, newFailureGroup(o, pattern))
		}
		groups[i].Count++
		groups[i].Runs = append(groups[i].Runs, o.Run)
	}
	slices.SortFunc(groups, func(a, b failureGroup) int {
		return cmp.Or(cmp.Compare(exitForCheck(a.Check), exitForCheck(b.Check)), cmp.Compare(b.Count, a.Count),
			cmp.Compare(a.Check, b.Check), cmp.Compare(a.Pattern, b.Pattern))
	})
	return groups
}

// newFailureGroup returns an empty group that is reproduced by o.
func newFailureGroup(o outcome, pattern string) failureGroup {
	g := failureGroup{Check: o.Check, Pattern: pattern, Text: o.Text, Replay: o.Replay, Events: o.Stats.Events}
	if o.Schedule != "" {
		g.Replay = program + " replay " + o.Schedule
		g.Schedule = o.Schedule
		g.Events = o.ScheduleEvents
	}
	return g
}

// compareReproductions orders failures by the size of their reproduction. Shrunk schedules come
// before seeds.
func compareReproductions(a, b outcome) int {
	switch {
	case a.Schedule != "" && b.Schedule != "":
		return cmp.Or(cmp.Compare(a.ScheduleEvents, b.ScheduleEvents), cmp.Compare(a.Seed, b.Seed))
	case a.Schedule != "":
		return -1
	case b.Schedule != "":
		return 1
	default:
		return cmp.Or(cmp.Compare(a.Stats.Events, b.Stats.Events), cmp.Compare(a.Seed, b.Seed))
	}
}

var (
	quotedString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
	// anyNumber matches addresses, hashes, durations and decimal numbers.
	anyNumber = regexp.MustCompile(`\b0x[0-9a-f]+|\b[0-9a-f]{8,}\b|(?:\d+(?:\.\d+)?(?:[nµm]?s|[mh]))+\b|\d+(?:\.\d+)*`)
	// panicSite matches a stack trace from the call of panic to the first function outside the
	// runtime, and captures the name of that function without the directory of its package.
	panicSite = regexp.MustCompile(`(?m)^panic\(.*\n.*\n(?:runtime\..*\n.*\n)*(?:\S*/)?(\S+)\(`)
)

// messagePattern reduces a failure message to the part that is the same for all runs that fail in
// the same way. That is its first line up to a semicolon, after which checks list the state of the
// nodes, with placeholders for numbers and quoted strings. For a panic, it adds the function that
// raised it, because unrelated bugs cause the same runtime errors.
func messagePattern(text string) string {
	pattern := quotedString.ReplaceAllString(firstLine(text), `"…"`)
	pattern, _, _ = strings.Cut(pattern, "; ")
	pattern = anyNumber.ReplaceAllString(pattern, "#")
	if site := panicSite.FindStringSubmatch(text); site != nil {
		pattern += " in " + site[1]
	}
	return pattern
}

// print writes the group as text. Its last line is the command that replays the failure.
func (g *failureGroup) print(out io.Writer) {
	runs := strings.Join(g.Runs[:min(g.Count, maxListed)], " ")
	if g.Count > maxListed {
		runs += " ..."
	}
	count := "1 run"
	if g.Count != 1 {
		count = fmt.Sprintf("%d runs", g.Count)
	}
	fmt.Fprintf(out, "FAILED  %s  %s  %s\n", g.Check, count, g.Pattern)
	fmt.Fprintf(out, "  runs: %s\n  %s: %s\n", runs, g.Runs[0], firstLine(g.Text))
	shows := "the full trace"
	if g.Schedule != "" {
		shows = fmt.Sprintf("smallest reproduction: %d events", g.Events)
	}
	printHints(out, hint{g.Replay, shows})
}
