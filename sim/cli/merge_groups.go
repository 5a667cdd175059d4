package cli

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// maxListed is the maximum number of runs or shards that one line of output lists.
const maxListed = 10

// A failureGroup holds the failures of one check that have similar messages. They probably have the
// same cause.
type failureGroup struct {
	ID      string `json:"id"`
	Check   string `json:"check"`
	Class   string `json:"class"`
	Pattern string `json:"pattern"` // see messagePattern
	// Status is statusNew or statusStillFailing, and First is the first occurrence. Both need a history.
	Status   string    `json:"status,omitempty"`
	First    *sighting `json:"first_seen,omitempty"`
	File     string    `json:"file,omitempty"`  // path of the entry in the history, once it has a schedule
	Count    int       `json:"count"`           // number of Runs
	Runs     []string  `json:"runs"`            // IDs of the fresh runs, starting with the smallest reproduction
	Replayed bool      `json:"saved_run_fails"` // the replay of a saved failure belongs to the group
	// SeedReplay replays a run of the group from its seed. It is empty if only a saved schedule has failed.
	SeedReplay string `json:"replay_seed,omitempty"`

	// The remaining fields describe the smallest reproduction.
	Text     string `json:"text"`
	Replay   string `json:"replay"`
	Schedule string `json:"schedule,omitempty"`
	Page     string `json:"page,omitempty"`
	Events   uint64 `json:"events"` // number of events that Replay simulates, or 0 if it is unknown

	example outcome // the run of SeedReplay, or else the smallest reproduction
}

// groupID returns the name under which the history keeps a group.
func groupID(check, pattern string) string { return check + "-" + shortHash(pattern) }

// groupFailures groups failures by check and message pattern. The groups are sorted by exit code,
// which puts safety violations first, and then by decreasing size.
func groupFailures(failures []outcome) []failureGroup {
	groups := []failureGroup{}
	for _, o := range slices.SortedFunc(slices.Values(failures), compareReproductions) {
		pattern := cmp.Or(o.Pattern, messagePattern(o.Text))
		i := slices.IndexFunc(groups, func(g failureGroup) bool { return g.Check == o.Check && g.Pattern == pattern })
		if i < 0 {
			i = len(groups)
			groups = append(groups, newFailureGroup(o, pattern))
		}
		groups[i].add(o)
	}
	slices.SortFunc(groups, func(a, b failureGroup) int {
		return cmp.Or(cmp.Compare(exitForCheck(a.Check), exitForCheck(b.Check)), cmp.Compare(b.Count, a.Count),
			cmp.Compare(a.Check, b.Check), cmp.Compare(a.Pattern, b.Pattern))
	})
	return groups
}

// newFailureGroup returns an empty group that is reproduced by o.
func newFailureGroup(o outcome, pattern string) failureGroup {
	g := failureGroup{ID: groupID(o.Check, pattern), Check: o.Check, Class: classOf(o.Check).String(), Pattern: pattern,
		Runs: []string{}, Text: o.Text, Replay: o.Replay, Page: o.Page, Events: o.Stats.Events, example: o}
	if o.Schedule != "" {
		g.Replay = program + " replay " + o.Schedule
		g.Schedule = o.Schedule
		g.Events = o.ScheduleEvents
	}
	return g
}

func (g *failureGroup) add(o outcome) {
	if o.Saved != savedSchedule && g.SeedReplay == "" {
		g.SeedReplay = o.Replay
		g.example = o
	}
	if o.Saved != "" {
		g.Replayed = true
		return
	}
	g.Count++
	g.Runs = append(g.Runs, o.Run)
}

// occurrences describes the runs of the group.
func (g *failureGroup) occurrences() string {
	switch {
	case !g.Replayed:
		return counted(g.Count, "run")
	case g.Count == 0:
		return "the saved run"
	default:
		return "the saved run and " + counted(g.Count, "fresh run")
	}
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
	// innermostData matches a list, or a structure with its type, that contains no other.
	innermostData = regexp.MustCompile(`[\w.]*\{[^{}]*\}|\[[^\[\]]*\]`)
	// panicSite matches a stack trace from the call of panic to the first function outside the
	// runtime, and captures the name of that function without the directory of its package.
	panicSite = regexp.MustCompile(`(?m)^panic\(.*\n.*\n(?:runtime\..*\n.*\n)*(?:\S*/)?(\S+)\(`)
)

// messagePattern reduces a failure message to the part that is the same for all runs that fail in
// the same way. That is its first line up to a semicolon, after which checks list the state of the
// nodes, with placeholders for numbers, quoted strings, lists and structures. For a panic, it adds
// the function that raised it, because unrelated bugs cause the same runtime errors.
func messagePattern(text string) string {
	pattern := quotedString.ReplaceAllString(firstLine(text), `"…"`)
	for innermostData.MatchString(pattern) {
		pattern = innermostData.ReplaceAllString(pattern, "…")
	}
	pattern, _, _ = strings.Cut(pattern, "; ")
	pattern, _, _ = strings.Cut(pattern, "{") // a key with a line break has cut the line short
	pattern = anyNumber.ReplaceAllString(pattern, "#")
	pattern = printable(pattern)
	if site := panicSite.FindStringSubmatch(text); site != nil {
		pattern += " in " + site[1]
	}
	return pattern
}

// print writes the group as text. Its last line is the command that replays the failure.
func (g *failureGroup) print(out io.Writer, inject string) {
	runs := strings.Join(g.Runs[:min(g.Count, maxListed)], " ")
	if g.Count > maxListed {
		runs += " ..."
	}
	fmt.Fprintf(out, "FAILED  %s  %s  %s\n", g.Check, g.occurrences(), g.Pattern)
	if g.Count > 0 {
		fmt.Fprintf(out, "  runs: %s\n", runs)
	}
	fmt.Fprintf(out, "  for example: %s\n", printable(firstLine(g.Text)))
	printHarmSearch(out, g.Check, inject)
	shows := "the full trace"
	if g.Schedule != "" {
		shows = fmt.Sprintf("smallest reproduction: %d events", g.Events)
	}
	printHints(out, hint{g.Replay, shows})
}

// printable replaces control characters and invalid UTF-8, which come from binary keys.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

func inSameGroup(a, b *cluster.Failure) bool {
	return a.Check == b.Check && messagePattern(a.Text) == messagePattern(b.Text)
}
