package cli

import (
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/page"
	"github.com/openvstorage/arakoon-go/sim/internal/replay"
	"github.com/openvstorage/arakoon-go/sim/internal/timeline"
)

// renderPage returns the HTML page for a run. name holds the command-line arguments that identify
// the run.
func renderPage(t *timeline.Timeline, r *cluster.Result, name string) ([]byte, error) {
	run, _, _ := strings.Cut(name, " ")
	data := page.Data{Title: run, Commit: commit(), Replay: program + " replay " + name, Options: r.Options.Diff(config.FaultFree()),
		Lease: int64(r.Options.Lease), Also: []page.Failure{}, Timeline: t, Decisions: []page.Decision{}}
	if f := r.Failure; f != nil {
		data.Failure = new(pageFailure(f))
		data.Title += ": " + f.Check
		data.Disputed = t.Disputed(f.Instances)
	}
	for _, f := range r.Also {
		data.Also = append(data.Also, pageFailure(&f))
	}
	rec := replay.Recorded(r)
	for i, words := range rec.Words() {
		data.Decisions = append(data.Decisions, page.Decision{At: rec.Decisions[i].Time, Text: words})
	}
	// Visualize the client history. The output stays empty if the Porcupine checker finds the
	// history linearizable, which means that the check failed for another reason.
	var history strings.Builder
	if r.Failure != nil && r.Failure.Check == "linearizable" {
		var err error
		if data.Failed, err = t.VisualizeHistory(&history); err != nil {
			return nil, err
		}
	}
	return page.Render(&data, history.String())
}

func pageFailure(f *cluster.Failure) page.Failure {
	return page.Failure{Check: f.Check, At: f.At, Text: f.Text, Explanation: explainCheck(f.Check)}
}
