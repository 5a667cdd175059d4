package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the part of the one-history check that concerns votes. Two nodes that have committed
// different values must not vote for each other, and must stop once a message proves it, unless the other one can yield.

// branchState is the state of that check for one process.
type branchState struct {
	// conflicting is the message that the process is handling, if it comes from such a node.
	conflicting *core.Envelope
	// evident is true if the process can know of that conflict.
	evident bool
	// mustStop is true if the process must stop because of that evidence. This requires that the process is a voter,
	// that it must trust the sender, and that the sender has committed an acknowledged update since the branches
	// diverged. It is false if the message does not describe the sender's updates.
	mustStop bool
}

// noteBranchOf prepares checkKeptApart for a message that the process is about to handle.
func (n *node) noteBranchOf(env *core.Envelope) {
	if len(n.W.Truths) == 1 {
		return
	}
	other := n.OtherBranch(env)
	if other == nil || n.Position() <= other.SharedWith(n.Truth) {
		return
	}
	s := n.Replica.Status(n.ClockFn())
	own := core.Branch{Commit: s.Commit, Lineage: s.Protocol.Setting.Lineage}
	if s.Commit > max(n.reads.recoveredCommit, n.archiving.installedThrough) { // the process has seen that value
		own.Sum = n.Truth.Log.Value(s.Commit).Sum()
	}
	theirs := oracle.Summary{Log: other.Log, Branch: env.Branch}
	n.branch.conflicting = env
	n.branch.evident = theirs.ProvesConflict(oracle.Summary{Log: n.Truth.Log, Branch: own})
	hasUpdates := env.QuietFrom != 0 && other.Log.AcknowledgedIn(other.SharedWith(n.Truth), env.Branch.Commit)
	n.branch.mustStop = hasUpdates && n.branch.evident && s.Voter && n.MustBelieve(env, &s) && s.Reopening == "" && !n.Closing
}

// checkStoppedByProof checks the process after it has handled a message.
func (n *node) checkStoppedByProof() {
	if n.branch.mustStop {
		n.W.Report(oracle.CheckStopped(n.branch.conflicting, n.Status().Ancestry.Obsolete))
	}
	n.branch = branchState{}
}

// checkKeptApart checks a step that the process takes while it handles a message.
func (n *node) checkKeptApart(e *core.Event) {
	if env := n.branch.conflicting; env != nil {
		n.W.ReportUnless(oracle.CheckKeptApart(env, e.Action), exception.ConflictNotEvident, !n.branch.evident)
	}
}
