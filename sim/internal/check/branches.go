package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the part of the one-history check that concerns votes. Two nodes that have committed
// different values must not vote for each other.

// branchState is the state of that check for one process.
type branchState struct {
	// conflicting is the message that the process is handling, if it comes from such a node.
	conflicting *core.Envelope
	// evident is true if the process can know of that conflict.
	evident bool
	reports [config.MaxNodes]conflictReport // by sender
}

// conflictReport records that a peer has reported a conflict.
type conflictReport struct {
	disk  core.Incarnation // the peer's disk
	until core.Time        // the process must remember the report until this time on its clock
}

// noteBranchOf prepares checkKeptApart for a message that the process is about to handle.
func (n *node) noteBranchOf(env *core.Envelope) {
	if len(n.W.Truths) == 1 {
		return
	}
	reported := n.noteConflictReport(env)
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
	n.branch.evident = reported || theirs.ProvesConflict(oracle.Summary{Log: n.Truth.Log, Branch: own})
}

// noteConflictReport reports whether the sender has reported a conflict within the last disk timeout, and
// has not withdrawn that report since.
func (n *node) noteConflictReport(env *core.Envelope) bool {
	r := &n.branch.reports[env.From]
	if r.disk != env.FromInc {
		*r = conflictReport{disk: env.FromInc}
	}
	switch m := env.Msg.(type) {
	case *core.Compare:
		if m.Conflict && env.ToInc == n.Ledger.Incarnation {
			r.until = n.ClockFn().Add(n.DiskTimeout())
		}
	case *core.CompareReply:
		if m.ConflictFrom == 0 || m.ConflictFrom > n.Position() {
			r.until = 0
		}
	default:
	}
	return n.ClockFn() < r.until
}

// checkKeptApart checks a step that the process takes while it handles a message.
func (n *node) checkKeptApart(e *core.Event) {
	if env := n.branch.conflicting; env != nil {
		n.W.ReportUnless(oracle.CheckKeptApart(env, e.Action), exception.ConflictNotEvident, !n.branch.evident)
	}
}
