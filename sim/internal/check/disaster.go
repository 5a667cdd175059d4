package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the checks one-history and true-conflict, which concern runs with a disaster.

// checkOneBranch checks that the value that the node commits or applies at instance i does not come
// from another branch. isValue reports whether its argument is that value.
func (n *node) checkOneBranch(i core.Instance, isValue func(core.Value) bool) (found *oracle.Violation) {
	for _, other := range n.W.Truths {
		if other != n.Truth {
			found = oracle.Earlier(found, oracle.CheckOneBranch(n.Seat, n.Truth.Log, other.Log, i, isValue))
		}
	}
	return found
}

// checkSetAside checks a request to reopen the node. A node may set its files aside only if they conflict
// with a branch that has had a serving master, or if a recovery has kept all of their updates. No fault of
// its own disk is a reason, because a node repairs its files in place.
func (n *node) checkSetAside(request *replica.Reopen) *oracle.Violation {
	if !request.SetAside {
		return nil
	}
	if successor := n.W.SuccessorOf(n.Truth); successor != nil && n.Replaced() {
		return oracle.CheckJoin(n.Seat, n.Unmerged(successor, true))
	}
	n.W.Coverage.Hit(cluster.MarkSuperseded)
	conflict := slices.ContainsFunc(n.W.Truths, func(t *cluster.Truth) bool {
		return t.Served && n.Truth.SameCluster(t) && n.Ledger.ConflictsWith(t.Log, n.Position())
	})
	reported := request.Incident != nil && request.Incident.Kind == replica.IncidentWritesLost
	return oracle.CheckSetAside(n.Seat, conflict, reported)
}
