package check

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the part of durable-before-send that covers the detection of a rolled-back disk.

// checkReminder checks how the node reacts to a peer's Identity message. The message contains the
// ballot and entries that this node has acknowledged, so that the node can detect a rollback of its
// disk. The node must trust reports from its own voters and from nodes with a newer configuration.
// Acknowledgements made under an earlier member ID are ignored.
func (n *node) checkReminder(now core.Time, env *core.Envelope, m *core.Identity) *oracle.Violation {
	if m.Acked == (core.Acknowledged{}) || env.ToInc != n.Ledger.Incarnation || n.W.Nodes[env.From].Truth != n.Truth ||
		n.Replaced() {
		return nil
	}
	s := n.Replica.Status(now)
	c := n.Truth.Log.Configuration(s.Commit + 1)
	own := n.Ledger.MemberAt(s.Commit + 1)
	id := cmp.Or(m.AckedBy, own)
	if id == 0 || id < own || c.Voter(env.From).Incarnation != env.FromInc && env.Epoch <= c.From {
		return nil
	}
	held := core.Acknowledged{B: s.Promised, Through: s.Last}
	// Entries that corruption removed from this disk image are not evidence of a rollback.
	if n.Ledger.RolledBack && s.Vote == core.VoteDamaged {
		held.Through = max(held.Through, n.Ledger.Last)
	}
	return n.Truth.Sends.CheckAcknowledged(n.Seat, id, m.Acked, held)
}

// dropUnsyncedReminder stops the checks from expecting the node to remember a detected disk
// rollback. It is called when a process exits, and applies only if the log still has queued writes,
// because the record of the rollback may be among them.
func (n *node) dropUnsyncedReminder() {
	if n.Ledger.HeldAtRollback != nil && n.Replica != nil && n.Replica.Status(n.Clk.At(n.W.Now)).Log.Queued > 0 {
		n.Ledger.HeldAtRollback = nil
	}
}
