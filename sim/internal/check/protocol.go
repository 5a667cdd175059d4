package check

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file passes the messages and the protocol actions of a node to the checks in package oracle.

// checkMessage checks a message at the moment it is sent.
func (n *node) checkMessage(env *core.Envelope) {
	w := n.W
	w.Report(n.Truth.Steps.WithUnsynced(n.Seat, n.Truth.Sends.Sent(env, n)))
	w.Report(n.Truth.Members.Sent(env))
	w.Report(n.Truth.Log.CheckRecipient(env))
	w.Report(n.checker.checkRecipient(env))
	w.Report(n.checkSentWhenStopped(env))
	w.Report(n.checkQuietClaim(env))

	w.Report(n.Truth.Commits.Sent(env))
	w.Report(n.Truth.HandOvers.Sent(env))
	w.Report(n.checker.checkDiscardMessage(env))
	w.Report(checkMessageSize(env, w.Opts.FlightBytes()))
	if m, ok := env.Msg.(*core.HeartbeatReply); ok {
		w.Report(n.Truth.Steps.CheckReply(env.From, m, n.Truth.Sends.First[m.B]))
		stable := cmp.Or(w.Opts.Tenths(w.Opts.StableFor), 2*n.Period())
		w.Report(n.Truth.Preferred.CheckReply(env.From, n.Clk.At(w.Now), stable, m))
	}
}

// checkAction checks a spec action other than a step of a read or of a repair. The event includes the
// node's state after the action.
func (n *node) checkAction(e *core.Event) {
	w := n.W
	now := n.Clk.At(w.Now)
	if n.Replaced() {
		w.Report(oracle.CheckReplaced(n.Seat, e.Action))
	}
	n.checkKeptApart(e)
	w.Report(n.checkFounded(e))
	if e.Action == core.ActTake {
		w.Report(n.checkOneBranch(e.Instance, func(v core.Value) bool { return v.Hash() == e.ValueHash }))
	}
	w.Report(n.Truth.Commits.Observed(n.Seat, e.Commit))
	n.checkStep(e)
	w.Report(n.Truth.HandOvers.Traced(n.Seat, n.Life, e))
	w.Report(n.Truth.StepDowns.Traced(n.Seat, n.Life, now, n.Period(), w.Opts.Eligible(n.Voters()).Len() == 1, e))
	n.Truth.Preferred.Traced(n.Seat, n.Life, now, e)
	if e.Action == core.ActStepDown && n.askedToResign() {
		n.Truth.Preferred.Resigned(n.Seat)
	}
}

// askedToResign reports whether the node is executing an operator's request to give up leadership.
func (n *node) askedToResign() bool {
	return slices.ContainsFunc(n.Waiting, func(r *cluster.Request) bool { return r.Resigns || r.Stops })
}

// checkStep executes the event in the proved specification. It then evaluates the invariants of the
// proof if they are due.
func (n *node) checkStep(e *core.Event) {
	w := n.W
	steps := n.Truth.Steps
	if steps.Ended {
		return
	}
	if e.Action == core.ActStart && n.Ledger.Genesis != nil {
		steps.Founded(n.Ledger.Genesis)
	}
	w.Report(steps.CheckStep(n.Seat, n.Ledger.Incarnation, n.Clk.At(w.Now), e))
	if !n.invariantsDue() {
		return
	}
	for _, m := range w.Nodes {
		steps.Observe(m.Seat, m.Truth.Steps == steps && m.Up && m.Replica != nil, m.Clk.At(w.Now))
	}
	w.Report(steps.CheckInvariants(n.Seat, e))
}

// invariantsDue reports whether to evaluate the invariants after the latest step. They are sampled, except in the
// replay of a run without handwritten steps.
func (n *node) invariantsDue() bool {
	switch {
	case !n.W.Replay:
		return n.Truth.Steps.InvariantsDue()
	case n.W.Director != nil:
		return n.Truth.Steps.InvariantsDueInScenario()
	default:
		return true
	}
}

// checkRestart checks the protocol state that a new process has recovered from its disk, and returns
// its commit index.
func (n *node) checkRestart() core.Instance {
	n.Truth.Commits.Restarted(n.Seat)
	found := n.Replica.Restarted()
	status := n.Replica.Status(n.ClockFn())
	disk := oracle.StartedFrom{ID: status.Incarnation, Collapsed: max(status.Log.Base, 1) - 1, Damaged: n.Damaged,
		RolledBack: n.Ledger.RolledBack}
	// A node without a log has no vote, and its store may come from a cluster that has been replaced since.
	disk.Foreign = n.Ledger.Genesis == nil && len(n.W.Truths) > 1
	disk.Checkpoint, _ = n.Machine.Checkpoints()
	n.W.Report(n.Truth.Steps.Restarted(n.Seat, disk, n.Clk.At(n.W.Now), found))
	return found[0].Commit
}
