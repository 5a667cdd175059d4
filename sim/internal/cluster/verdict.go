package cluster

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Failure says which check fired, when, and about what.
type Failure struct {
	Check     string
	At        int64 // true time, ns
	Text      string
	Instances []core.Instance `json:",omitempty"` // that the text speaks of
}

func (f *Failure) String() string {
	return fmt.Sprintf("%s at %s: %s", f.Check, FormatTime(f.At), f.Text)
}

// maxEventsAfterFailure bounds, in events, how long a run goes on after its first failure.
const maxEventsAfterFailure = 200_000

// ContinueAfterFailure lets the run go on after a failed check, so that its Result also lists what
// other checks would have found (Result.Also): that tells which check sees what.
func (w *World) ContinueAfterFailure() { w.ContinueOnFailure = true }

// over reports whether the run has come to its end.
func (w *World) over() bool {
	return w.Done || w.Limit > 0 && w.Stats.Events >= w.Limit || w.Failure != nil && (!w.ContinueOnFailure || w.Stats.Events > w.failedAt+maxEventsAfterFailure)
}

// Fail notes what a check found: the first decides what the run failed of, and ends
// it unless it goes on. Of each other check its first find counts.
func (w *World) Fail(check, format string, args ...any) {
	w.fail(oracle.Violated(check, format, args...))
}

func (w *World) fail(v *oracle.Violation) {
	f := Failure{Check: v.Check, At: w.Now, Text: v.Text, Instances: v.Instances}
	switch {
	case w.Failure == nil:
		w.Failure = &f
		w.failedAt = w.Stats.Events
		w.traceCluster(trace.Failure, -1, "FAIL %s", &f)
	case w.ContinueOnFailure && !w.fired(v.Check):
		w.also = append(w.also, f)
		w.traceCluster(trace.Failure, -1, "ALSO %s", &f)
	}
}

// failAndEnd is fail for what leaves no run to go on with.
func (w *World) failAndEnd(check, format string, args ...any) {
	w.Fail(check, format, args...)
	w.Done = true
}

func (w *World) fired(check string) bool {
	if w.Failure.Check == check {
		return true
	}
	for i := range w.also {
		if w.also[i].Check == check {
			return true
		}
	}
	return false
}

// Report fails the run with what a check found, if it found something.
func (w *World) Report(v *oracle.Violation) {
	if v != nil && !w.Muted {
		w.fail(v)
	}
}

// Found returns what a world failed of.
func (w *World) Found() *oracle.Violation {
	if w.Failure == nil {
		return nil
	}
	return oracle.Violated(w.Failure.Check, "%s", w.Failure.Text)
}

// Truth is what the disks of all nodes together say, and what checks remember of a run: nothing
// of it looks into a node.
type Truth struct {
	Ghost     *oracle.Ghost
	Sends     *oracle.DurableBeforeSend
	Proposals *oracle.Proposals
	Ballots   *oracle.Ballots
	Commits   *oracle.Commits
	Applies   *oracle.Applies
	Members   oracle.Members
	Leases    oracle.Leases
	Serving   oracle.Serving
	Locality  oracle.Locality
	HandOvers *oracle.HandOvers
	Abstains  oracle.StepDownBackoff
	Wishes    oracle.PreferredBackoff
	Reference *oracle.Reference
	Digests   oracle.Digests
	Cache     *tree.Cache // of the stores that images hold: everything is read once

	submissions oracle.Submissions
	orders      oracle.ConnectionOrder
	Steps       *oracle.Steps
}

// NewTruth begins with disks on which nothing is.
func NewTruth(opts *config.Options, ledgers []*oracle.Ledger) Truth {
	g := oracle.NewGhost(opts.Voters())
	r := &oracle.Reference{Ghost: g}
	return Truth{Ghost: g, Sends: oracle.NewDurableBeforeSend(ledgers, g), Proposals: oracle.NewProposals(ledgers, g), Ballots: oracle.NewBallots(),
		Commits: oracle.NewCommits(len(ledgers), g), Applies: oracle.NewApplies(len(ledgers), g), Leases: oracle.Leases{Holder: core.NoSeat},
		Locality: oracle.Locality{Ghost: g, Opts: opts}, Reference: r, Digests: oracle.Digests{Reference: r}, Cache: tree.NewCache(0),
		HandOvers: oracle.NewHandOvers(), Members: oracle.Members{Ghost: g, Ledgers: ledgers}, submissions: oracle.NewSubmissions(), orders: oracle.NewConnectionOrder(), Steps: oracle.NewSteps(opts)}
}
