package check

import (
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// checkChosenKept implements the check chosen-entry-kept. Once a node has durably stored a chosen
// entry, the entry must remain in its log until both checkpoints of the store cover it. Otherwise
// the quorum that chose the value could shrink unnoticed.
//
// The check parses the durable bytes itself instead of using package tlog.
func checkChosenKept(n *node) *oracle.Violation {
	if n.LateSyncError || n.Tap.Failed {
		return nil // the durable state is unknown after an I/O error
	}
	g := n.Truth.Log
	log := n.InLog()
	cover := max(n.CheckpointCover(), n.Ledger.Discardable)
	for i := cover + 1; i <= min(g.Prefix, n.Ledger.Last); i++ {
		if !log[i] && n.Ledger.HeldChosen(i, g) {
			v := oracle.Violated("chosen-entry-kept", "n%d accepted chosen instance %d, but its log no longer holds "+
				"the entry and its checkpoints only cover instances through %d", n.Seat, i, cover)
			return n.W.Unless(n.W.Unless(v, exception.LostRecords, n.Damaged), exception.DiscardedStore, n.Diverged)
		}
	}
	return nil
}
