package sim

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// checkChosenBeforeApplied verifies that a running node does not report an applied index above its
// commit index.
func checkChosenBeforeApplied(n *cluster.Node) *oracle.Violation {
	if !n.Up || n.Replica == nil {
		return nil
	}
	s := n.Replica.Status(n.Clk.At(n.W.Now))
	return checkAppliedIndex(n.Seat, s.Applied, s.Commit)
}

func checkAppliedIndex(seat core.Seat, applied, commit core.Instance) *oracle.Violation {
	if applied > commit {
		return oracle.Violated("chosen-before-applied", "n%d has applied instance %d, but its commit index is %d", seat, applied, commit)
	}
	return nil
}
