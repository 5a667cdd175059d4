package sim

import (
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Check chosen-entry-kept: a vote for what was chosen never goes. Every chosen instance that a log ever
// held durably is there still, in the segments that count, or under both checkpoints of
// the store, whichever a start finds; so the quorum that chose it stays. It is read from
// the durable bytes, without the log's own reader. Nodes whose disk was hurt are the
// budget's, which counts them as it does the injections.
func checkChosenKept(n *cluster.Node) *oracle.Violation {
	if n.Damaged || n.Diverged || n.LateSyncError || n.Tap.Failed {
		return nil
	}
	g := n.W.Truth.Ghost
	log := n.InLog()
	cover := n.CheckpointCover()
	for i := cover + 1; i <= min(g.Prefix, n.Ledger.Last); i++ {
		if !log[i] && n.Ledger.HeldChosen(i, g) {
			return oracle.Violated("chosen-entry-kept", "n%d accepted instance %d, which is chosen, and its disk holds it no more; its checkpoints cover instances through %d only", n.Seat, i, cover)
		}
	}
	return nil
}
