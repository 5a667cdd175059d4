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

// eventLog is a human-readable record of the faults and cluster events of a run, for use in failure
// reports.
type eventLog struct {
	lines  []page.Decision
	faults []page.Decision        // the subset of lines that describe injected faults
	cause  atomic.Pointer[string] // message of the first failure detected by this package
	// failedAt is the virtual time of the first failure, or 0 if the test did not fail while the
	// simulation was running.
	failedAt int64
}

// logEvent appends an event with the current virtual time to the event log.
func (c *Cluster) logEvent(format string, args ...any) {
	c.events.lines = append(c.events.lines, page.Decision{At: c.world.Now, Text: fmt.Sprintf(format, args...)})
}

// logFault is like logEvent, but also marks the event as an injected fault.
func (c *Cluster) logFault(format string, args ...any) {
	c.logEvent(format, args...)
	c.events.faults = append(c.events.faults, c.events.lines[len(c.events.lines)-1])
}

// fail prints cause and marks the test as failed. It does nothing if cause is empty.
func (c *Cluster) fail(t *testing.T, cause string) {
	if cause != "" {
		c.events.cause.CompareAndSwap(nil, &cause)
		fmt.Fprintln(t.Output(), cause)
		t.Fail()
	}
}

func (s *eventLog) noteFailure(t *testing.T, now int64) {
	if s.failedAt == 0 && t.Failed() {
		s.failedAt = now
	}
}

// failedAt returns the virtual time of the failure. For a linearizability violation, this is the
// time at which the offending operation returned.
func (c *Cluster) failedAt() int64 {
	if c.history.verdict.Verdict == model.Violation {
		_, later := c.history.verdict.Contradiction()
		return later.Return
	}
	return cmp.Or(c.events.failedAt, c.world.Now)
}

func stamp(ns int64) string { return fmt.Sprintf("%.4f s", float64(ns)/1e9) }

const (
	// maxReportEvents is the maximum number of events in a failure report. It does not apply to a
	// replay with -simtest.seed.
	maxReportEvents = 12
	replayHeading   = "To replay this seed (append -simtest.page for an HTML timeline):"
)

// report prints the events that preceded a failure, and the command that replays the seed.
func (s *suite) report(t *testing.T, c *Cluster) {
	out := t.Output()
	at := c.failedAt()
	lines := until(c.events.lines, at)
	unacknowledged := until(c.history.unacknowledged(), at)
	fmt.Fprintf(out, "\nSeed %d failed at %s of virtual time. Events before the failure:\n", c.seed, stamp(at))
	if all := len(lines) + len(unacknowledged); all > maxReportEvents && *seedFlag == 0 {
		fmt.Fprintf(out, "  (%d omitted, replay the seed to see all events)\n", all-maxReportEvents)
		unacknowledged = last(unacknowledged, max(maxReportEvents/3, maxReportEvents-len(lines)))
		lines = last(lines, maxReportEvents-len(unacknowledged))
	}
	lines = slices.Concat(lines, unacknowledged)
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

// unacknowledged returns an event for each update that was executed although its client never
// received the result. Such updates are the most common cause of application failures.
func (h *history) unacknowledged() (lines []page.Decision) {
	counts := h.unacknowledgedExecutions()
	for _, r := range h.requests {
		if r.op.Update == nil || !r.op.Unknown {
			continue
		}
		if encoded := string(command.Encode(r.op.Update)); counts[encoded] > 0 {
			counts[encoded]--
			lines = append(lines, page.Decision{At: r.op.Call, Text: fmt.Sprintf("client %d: sent %v, which was executed but never acknowledged", r.op.Client, r)})
		}
	}
	return lines
}

// replayCommand returns the go test command that runs one seed of this test, with the same -race
// and -tags flags as the current binary.
func (s *suite) replayCommand(seed uint64) string {
	flags := ""
	pkg := "."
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

// pattern returns a -run pattern that matches exactly the named test.
func pattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

var unsafeInFileName = regexp.MustCompile(`[^\w.-]+`)

// fileName returns a file name, without an extension, that identifies this test and seed.
func (s *suite) fileName(seed uint64) string {
	return fmt.Sprintf("%s-%d", unsafeInFileName.ReplaceAllString(s.name, "_"), seed)
}

// writeTimeline writes an HTML timeline of the run to the test's working directory.
func (s *suite) writeTimeline(t *testing.T, c *Cluster) {
	c.timeline.Calls = c.history.calls()
	data := page.Data{Title: fmt.Sprintf("%s, seed %d", s.name, c.seed), Replay: s.replayCommand(c.seed), Lease: int64(c.cfg.Lease),
		Also: []page.Failure{}, Decisions: append([]page.Decision{}, c.events.faults...), Timeline: c.timeline}
	if t.Failed() {
		cause := cmp.Or(c.events.cause.Load(), new("See the output of go test for the cause."))
		data.Failure = &page.Failure{Check: "failed", At: c.failedAt(), Text: *cause, Explanation: s.name + " failed."}
	}
	text, err := page.Render(&data, "")
	file, _ := filepath.Abs("simtest-" + s.fileName(c.seed) + ".html")
	if err = cmp.Or(err, os.WriteFile(file, text, 0o644)); err != nil {
		t.Error("simtest: cannot write the timeline:", err)
		return
	}
	fmt.Fprintf(t.Output(), "Timeline of this run: %s\n", file)
}

// calls converts the recorded updates and reads into entries for the HTML timeline.
func (h *history) calls() []timeline.Call {
	calls := []timeline.Call{}
	for _, r := range h.requests {
		if r.op.Update == nil && r.op.Query == nil {
			continue
		}
		call := timeline.Call{Client: r.op.Client, Begin: r.op.Call, End: cmp.Or(r.op.Return, r.op.Call), Nodes: []int{int(r.node.Seat)},
			Text: describeOp(&r.op), Outcome: "ok"}
		if r.op.Unknown {
			call.Outcome = "unknown"
		} else if r.op.Refused {
			call.Outcome = "refused"
		}
		calls = append(calls, call)
	}
	return calls
}
