package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Failure describes a failed check.
type Failure struct {
	Check     string
	At        int64 // simulated time, in nanoseconds
	Text      string
	Instances []core.Instance `json:",omitempty"` // instances mentioned in Text
}

func (f *Failure) String() string {
	return fmt.Sprintf("%s at %s: %s", f.Check, FormatTime(f.At), f.Text)
}

// maxEventsAfterFailure limits how many events a run may process after its first failure.
const maxEventsAfterFailure = 200_000

// ContinueAfterFailure makes the run continue after a check has failed. Result.Also then lists the
// other checks that fail, which shows which checks detect a given bug.
func (w *World) ContinueAfterFailure() { w.ContinueOnFailure = true }

// over reports whether the run has ended.
func (w *World) over() bool {
	return w.Done || w.Limit > 0 && w.Stats.Events >= w.Limit || w.Failure != nil && (!w.ContinueOnFailure || w.Stats.Events > w.failedAt+maxEventsAfterFailure)
}

// Fail records a failure of the named check. The first failure becomes the result of the run and
// ends it, unless ContinueAfterFailure was called. In that case the first failure of each other
// check is recorded too.
func (w *World) Fail(check, format string, args ...any) {
	w.fail(oracle.Violated(check, format, args...))
}

func (w *World) fail(v *oracle.Violation) {
	if w.Ignores != nil && w.Ignores(v.Check) {
		w.FirstIgnored = cmp.Or(w.FirstIgnored, v.Check)
		return
	}
	f := Failure{Check: v.Check, At: w.Now, Text: v.Text, Instances: v.Instances}
	summary, _, _ := strings.Cut(f.String(), "\n")
	switch {
	case w.Failure == nil:
		w.Failure = &f
		w.failedAt = w.Stats.Events
		w.TraceCluster(trace.Failure, -1, "FAIL %s", summary)
	case w.ContinueOnFailure && !w.fired(v.Check):
		w.also = append(w.also, f)
		w.TraceCluster(trace.Failure, -1, "ALSO %s", summary)
	}
}

// FailAndEnd is like Fail, but always ends the run.
func (w *World) FailAndEnd(check, format string, args ...any) {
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

// Report fails the run with the violation v. It does nothing if v is nil or w.Muted is set.
func (w *World) Report(v *oracle.Violation) {
	if v != nil && !w.Muted {
		w.fail(v)
	}
}

// Unless returns v, unless applies is true and v comes from one of the checks of the exception e. In that
// case it counts a use of e and returns nil.
func (w *World) Unless(v *oracle.Violation, e *exception.Exception, applies bool) *oracle.Violation {
	if v == nil || w.Exceptions.Waive(e, applies && slices.Contains(e.Checks, v.Check)) {
		return nil
	}
	return v
}

// ReportUnless reports the result of Unless.
func (w *World) ReportUnless(v *oracle.Violation, e *exception.Exception, applies bool) {
	w.Report(w.Unless(v, e, applies))
}

// Found returns the first failure of the run as a violation, or nil if there is none.
func (w *World) Found() *oracle.Violation {
	if w.Failure == nil {
		return nil
	}
	return oracle.Violated(w.Failure.Check, "%s", w.Failure.Text)
}

// Truth is the ground truth of one branch of the cluster. It combines the durable state of the
// disks with the records that the checks accumulate, and does not depend on the internal state of
// any node. A run has a single branch unless it includes a disaster.
type Truth struct {
	origin
	Log          *oracle.ChosenLog
	Sends        *oracle.DurableBeforeSend
	Commits      *oracle.Commits
	Applies      *oracle.Applies
	Members      oracle.Members
	Leases       oracle.Leases
	Serving      oracle.Serving
	ClientLeases oracle.ClientLeases
	Locality     oracle.Locality
	LogTimes     oracle.LogTimes
	HandOvers    *oracle.HandOvers
	StepDowns    oracle.StepDownBackoff
	Preferred    oracle.PreferredBackoff
	Reference    *oracle.Reference
	LiveData     *oracle.LiveData
	Digests      oracle.Digests
	Cache        *tree.Cache // page cache shared by the stores opened on disk images

	// MustAwaitVoters is true from a recovery until its first election, unless the operator has waived the wait.
	MustAwaitVoters bool
	// MayServeAlone is true once the operator has waived the wait of this recovered cluster.
	MayServeAlone bool

	Submissions oracle.Submissions
	Orders      oracle.ConnectionOrder
	Steps       *oracle.Steps // common to the branches of one cluster

}

// NewTruth returns the ground truth for a cluster with empty disks.
func NewTruth(opts *config.Options, ledgers []*oracle.Ledger) *Truth {
	return newTruth(opts, ledgers, oracle.NewChosenLog(opts.Voters()))
}

func newTruth(opts *config.Options, ledgers []*oracle.Ledger, g *oracle.ChosenLog) *Truth {
	t := &Truth{Members: oracle.Members{Ledgers: ledgers}, Leases: oracle.Leases{Holder: core.NoSeat}, Cache: tree.NewCache(0),
		Submissions: oracle.NewSubmissions(), Orders: oracle.NewConnectionOrder(), Steps: oracle.NewSteps(opts, g.Exceptions)}
	t.setChosenLog(g, opts)
	t.Commits = oracle.NewCommits(len(ledgers), t.Log)
	t.Applies = oracle.NewApplies(len(ledgers), t.Log)
	t.forgetBallots(ledgers)
	return t
}

// setChosenLog creates the checks whose state follows from the chosen values of g.
func (t *Truth) setChosenLog(g *oracle.ChosenLog, opts *config.Options) {
	t.Log = g
	t.Members.Log = g
	t.Locality = oracle.Locality{Log: g, Opts: opts}
	t.Reference = &oracle.Reference{Log: g, Rare: opts.Rare.Replicated()}
	t.LiveData = oracle.NewLiveData(g)
	t.Digests = oracle.Digests{Reference: t.Reference}
}

// forgetBallots resets the checks that record the messages of each ballot.
func (t *Truth) forgetBallots(ledgers []*oracle.Ledger) {
	t.Sends = oracle.NewDurableBeforeSend(ledgers, t.Log).KeepRequests(t.Sends)
	t.HandOvers = oracle.NewHandOvers()
}
