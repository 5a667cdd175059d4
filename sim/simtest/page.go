package simtest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

const pageHeading = "Timeline of this run: "

// writePage writes an HTML timeline of the run to the directory in -simtest.dir.
func (s *suite) writePage(t *testing.T, r *run) {
	data := page.Data{Title: fmt.Sprintf("%s, seed %d", s.name, r.seed), Replay: s.testCommand() + " " + r.replayArguments(), Lease: int64(s.cfg.Lease),
		Also: []page.Failure{}, Decisions: []page.Decision{}, Timeline: r.cluster.Timeline(), Program: true}
	data.Timeline.Calls = r.pageCalls()
	for _, e := range r.faults() {
		data.Decisions = append(data.Decisions, page.Decision{At: e.At, Text: e.Text})
	}
	if t.Failed() {
		cause := cmp.Or(r.Cause, unknownCause)
		data.Failure = &page.Failure{Check: "failed", At: r.failedAt(), Text: cause, Explanation: s.name + " failed."}
	}
	text, err := page.Render(&data, "")
	file, _ := filepath.Abs(filepath.Join(*dirFlag, "simtest-"+s.fileName(r.seed)+".html"))
	err = cmp.Or(err, os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, text, 0o644))
	if err != nil {
		t.Error("simtest: cannot write the timeline:", err)
		return
	}
	fmt.Fprintln(t.Output(), pageHeading+file)
}

// writePageInChild is like writePage for a minimized run, which must be repeated to record it.
func (s *suite) writePageInChild(t *testing.T, r *run, faults []string) {
	tr := s.newTrial(r.seed)
	tr.ExpectsStall = r.Stalled
	output := tr.run(context.Background(), faultsArgument(faults))
	_, file, written := strings.Cut(output, pageHeading)
	if !written {
		t.Error("simtest: the minimized run wrote no timeline:", output)
		return
	}
	file, _, _ = strings.Cut(file, "\n")
	fmt.Fprintln(t.Output(), pageHeading+file)
}

var outcomeNames = [...]string{history.Unknown: "unknown", history.Answered: "ok", history.Refused: "refused",
	history.Streamed: "ok"}

// pageCalls converts the calls of the run for the HTML timeline.
func (r *run) pageCalls() []timeline.Call {
	calls := []timeline.Call{}
	involved := map[*history.Call]bool{}
	for _, c := range r.involvedCalls() {
		involved[c] = true
	}
	shown := r.Calls
	if r.Stalled {
		shown = history.Fold(shown) // a busy loop makes more calls than a browser can show
	}
	for _, c := range shown {
		call := timeline.Call{Client: c.Client, Begin: c.Begin, End: cmp.Or(c.End, -1), Nodes: []int{}, Text: c.String(), Outcome: outcomeNames[c.Outcome],
			Number: c.Number, Source: host.Source(c.Stack), Result: result(c, c.IsSlow()), Involved: involved[c],
			Watch: c.Watch != nil, LeaseEnd: c.LeaseEnd}
		if r.Stalled && c.Repeats > 0 {
			call.Result += " (" + repetitions(c) + ")"
		}
		if node := slices.Index(r.cluster.Nodes(), c.Node); node >= 0 {
			call.Nodes = []int{node}
		}
		for _, m := range c.Marks {
			call.Marks = append(call.Marks, timeline.Mark{Kind: m.Kind, Text: m.Text})
		}
		for _, n := range c.Notes {
			call.Notes = append(call.Notes, timeline.Note(n))
		}
		calls = append(calls, call)
	}
	return calls
}
