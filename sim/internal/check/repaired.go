package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file ends the period in which the exceptions for a corrupt disk apply. A node's own report of a
// repair is not enough, because a node that overlooked the damage would make the same report.

// noteRepair clears Damaged if the node has finished its repair, and its disk passes the checks for an
// intact disk.
func (n *node) noteRepair() {
	if !n.Damaged || n.W.Failure != nil || !n.seemsRepaired() {
		return
	}
	// The checks below are expensive, so repeat them only after the node has run a job.
	if n.repairCheckedAt == n.JobN {
		return
	}
	n.repairCheckedAt = n.JobN
	n.SetDamaged(false)
	if checkRecovery(n) != nil || checkChosenKept(n) != nil || verifyLog(n.DurableImage()) != nil {
		n.SetDamaged(true)
		return
	}
	n.W.Line(trace.Disk, n.Id(), "disk is intact again")
}

// seemsRepaired reports whether the process has no damage left to find, to report or to repair.
func (n *node) seemsRepaired() bool {
	if !n.IsRunning() || len(n.Jobs)+len(n.Inbox)+n.PendingResults > 0 || n.Diverged || n.MayHideDamage() {
		return false
	}
	s := n.Replica.Status(n.ClockFn())
	return !s.Repair.Damaged() && !s.Rebuilding && s.Reopening == "" && s.Vote != core.VoteDamaged && len(s.Log.Damage) == 0
}
