package simtest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
)

// story is what has happened to the cluster and its clients, in words.
type story struct {
	lines    []page.Decision
	faults   []page.Decision        // those of lines that were injected
	cause    atomic.Pointer[string] // of the first failure that this package has found
	failedAt int64                  // when the test failed first; 0: it hasn't, or not before its end
}

// tell adds a line to the story.
func (c *Cluster) tell(format string, args ...any) {
	c.story.lines = append(c.story.lines, page.Decision{At: c.world.Now, Text: fmt.Sprintf(format, args...)})
}

// fault tells of an injected fault.
func (c *Cluster) fault(format string, args ...any) {
	c.tell(format, args...)
	c.story.faults = append(c.story.faults, c.story.lines[len(c.story.lines)-1])
}

// fail fails a test for a cause, unless that is empty.
func (c *Cluster) fail(t *testing.T, cause string) {
	if cause != "" {
		c.story.cause.CompareAndSwap(nil, &cause)
		fmt.Fprintln(t.Output(), cause)
		t.Fail()
	}
}

func (s *story) noteFailure(t *testing.T, now int64) {
	if s.failedAt == 0 && t.Failed() {
		s.failedAt = now
	}
}

// failedAt returns the time of the failure that a report is about.
func (c *Cluster) failedAt() int64 {
	if c.history.verdict.Verdict == model.Violation {
		_, later := c.history.verdict.Contradiction()
		return later.Return
	}
	return cmp.Or(c.story.failedAt, c.world.Now)
}

func stamp(ns int64) string { return fmt.Sprintf("%.4f s", float64(ns)/1e9) }

const (
	storyLines    = 12 // of a report; a replay has all
	replayHeading = "Replay it; with -simtest.page at the end you get a picture:"
)

// report says what the cluster did before a failure, and how to have that again.
func (s *suite) report(t *testing.T, c *Cluster) {
	out := t.Output()
	at := c.failedAt()
	lines := until(c.story.lines, at)
	unheard := until(c.history.unheard(), at)
	fmt.Fprintf(out, "\nSeed %d has failed at %s of virtual time. Before that:\n", c.seed, stamp(at))
	if all := len(lines) + len(unheard); all > storyLines && *seedFlag == 0 {
		fmt.Fprintf(out, "  (the replay shows %d lines more)\n", all-storyLines)
		unheard = last(unheard, max(storyLines/3, storyLines-len(lines)))
		lines = last(lines, storyLines-len(unheard))
	}
	lines = slices.Concat(lines, unheard)
	slices.SortStableFunc(lines, func(a, b page.Decision) int { return cmp.Compare(a.At, b.At) })
	for _, l := range lines {
		fmt.Fprintf(out, "  %11s  %s\n", stamp(l.At), l.Text)
	}
	fmt.Fprintf(out, "%s\n  %s\n", replayHeading, s.replayCommand(c.seed))
	s.keepFailure(c)
}

func until(lines []page.Decision, at int64) []page.Decision {
	return slices.DeleteFunc(slices.Clone(lines), func(l page.Decision) bool { return l.At > at })
}

func last(lines []page.Decision, n int) []page.Decision { return lines[max(len(lines)-n, 0):] }

// unheard tells of the updates that were executed without their clients hearing of it. Most failures
// begin with one.
func (h *history) unheard() (lines []page.Decision) {
	counts := h.unheardExecutions()
	for _, r := range h.requests {
		if r.op.Update == nil || !r.op.Unknown {
			continue
		}
		if encoded := string(command.Encode(r.op.Update)); counts[encoded] > 0 {
			counts[encoded]--
			lines = append(lines, page.Decision{At: r.op.Call, Text: fmt.Sprintf("client %d sends %v, and never learns that it is executed", r.op.Client, r)})
		}
	}
	return lines
}

// replayCommand returns the line that runs one seed of this test in a build like this one.
func (s *suite) replayCommand(seed uint64) string {
	flags, pkg := "", "."
	if info, ok := debug.ReadBuildInfo(); ok {
		if path, ok := strings.CutSuffix(info.Path, ".test"); ok && path != "command-line-arguments" {
			pkg = path
		}
		for _, setting := range info.Settings {
			if setting.Key == "-race" || setting.Key == "-tags" {
				flags += " " + strings.TrimSuffix(setting.Key+"="+setting.Value, "=true")
			}
		}
	}
	return fmt.Sprintf("go test%s -v -run '%s' %s -simtest.seed=%d", flags, strings.ReplaceAll(pattern(s.name), "'", `'\''`), pkg, seed)
}

// pattern returns the argument of -run that selects one test.
func pattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

var unfitForFiles = regexp.MustCompile(`[^\w.-]+`)

// fileName returns a name for a file about one seed of this test.
func (s *suite) fileName(seed uint64) string {
	return fmt.Sprintf("%s-%d", unfitForFiles.ReplaceAllString(s.name, "_"), seed)
}

// writePage draws the run into the folder of the test.
func (s *suite) writePage(t *testing.T, c *Cluster) {
	c.timeline.Calls = c.history.calls()
	data := page.Data{Title: fmt.Sprintf("%s, seed %d", s.name, c.seed), Replay: s.replayCommand(c.seed), Lease: int64(c.cfg.Lease),
		Also: []page.Failure{}, Decisions: append([]page.Decision{}, c.story.faults...), Timeline: c.timeline}
	if t.Failed() {
		cause := cmp.Or(c.story.cause.Load(), new("The output of go test says why."))
		data.Failure = &page.Failure{Check: "failed", At: c.failedAt(), Text: *cause, Explanation: s.name + " has failed."}
	}
	text, err := page.Render(&data, "")
	file, _ := filepath.Abs("simtest-" + s.fileName(c.seed) + ".html")
	if err = cmp.Or(err, os.WriteFile(file, text, 0o644)); err != nil {
		t.Error("simtest: no picture:", err)
		return
	}
	fmt.Fprintf(t.Output(), "The picture of this run: %s\n", file)
}

// calls returns the updates and reads for the picture.
func (h *history) calls() []timeline.Call {
	calls := []timeline.Call{}
	for _, r := range h.requests {
		if r.op.Update == nil && r.op.Query == nil {
			continue
		}
		call := timeline.Call{Client: r.op.Client, Begin: r.op.Call, End: cmp.Or(r.op.Return, r.op.Call), Nodes: []int{int(r.node.Seat)},
			Text: outcomeWords(&r.op), Outcome: "ok"}
		if r.op.Unknown {
			call.Outcome = "unknown"
		} else if r.op.Refused {
			call.Outcome = "refused"
		}
		calls = append(calls, call)
	}
	return calls
}
