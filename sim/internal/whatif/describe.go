package whatif

import (
	"fmt"
	"math"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// maxPageLines is the number of trace lines that a page contains by default.
const maxPageLines = 60_000

// PageStart returns the time at which the page of a run begins, which is 0 unless the run is long. The last
// lines are kept because they lead up to the failure.
func PageStart(t *timeline.Timeline) int64 {
	if k := len(t.Entries) - maxPageLines; k > 0 {
		return t.Entries[k].At
	}
	return 0
}

// Describe returns the arguments of [page.Render] for a run. The caller must set Commit and Replay.
func Describe(title string, t *timeline.Timeline, r *cluster.Result) (data *page.Data, history string, err error) {
	data = &page.Data{Title: title, Options: r.Options.Diff(config.FaultFree()), Lease: int64(r.Options.Lease),
		Also: []page.Failure{}, Timeline: t, Decisions: []page.Decision{}}
	if f := r.Failure; f != nil {
		data.Failure = new(pageFailure(f))
		data.Title += ": " + f.Check
		data.Disputed = t.Disputed(f.Instances)
	}
	for _, f := range r.Also {
		data.Also = append(data.Also, pageFailure(&f))
	}
	for _, f := range new(replay.Recorded(r)).Faults() {
		data.Decisions = append(data.Decisions, page.Decision{At: f.At, Text: f.Text})
	}
	// Visualize the client history. The output stays empty if the Porcupine checker finds the
	// history linearizable, which means that the check failed for another reason.
	var picture strings.Builder
	if r.Failure != nil && r.Failure.Check == "linearizable" {
		data.Failed, err = t.VisualizeHistory(&picture)
	}
	return data, picture.String(), err
}

func pageFailure(f *cluster.Failure) page.Failure {
	return page.Failure{Check: f.Check, At: f.At, Text: f.Text, Explanation: check.Explain(f.Check)}
}

// firstDifference returns the first line in which two traces differ, or nil if they are equal.
func firstDifference(was, now []trace.Event) *page.Difference {
	k := 0
	for k < len(was) && k < len(now) && was[k] == now[k] {
		k++
	}
	if k == len(was) && k == len(now) {
		return nil
	}
	wasAt, wasText := traceLine(was, k)
	nowAt, nowText := traceLine(now, k)
	return &page.Difference{At: min(wasAt, nowAt), Was: wasText, Now: nowText}
}

func traceLine(events []trace.Event, k int) (at int64, text string) {
	if k == len(events) {
		return math.MaxInt64, "the run ends"
	}
	e := events[k]
	text, _, _ = strings.Cut(e.Text, "\n")
	if e.Node >= 0 {
		text = fmt.Sprintf("n%d %s", e.Node, text)
	}
	return e.At, cluster.FormatTime(e.At) + " " + text
}
