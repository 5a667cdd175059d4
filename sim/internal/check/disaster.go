package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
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

// checkSetAside checks a request to reopen the node. A node may set its files aside only if a recovery has kept
// all of their updates. No fault of its own disk is a reason, because a node repairs its files in place.
func (n *node) checkSetAside(request *replica.Reopen) *oracle.Violation {
	if !request.SetAside {
		return nil
	}
	found := oracle.CheckSetAside(n.Seat, false)
	for _, successor := range n.W.SuccessorsOf(n.Truth) {
		if found != nil && n.Replaced() {
			found = oracle.CheckJoin(n.Seat, n.Unmerged(successor, true))
		}
	}
	return found
}

// checkStop checks that a node whose log records a stop had a reason for it.
func (n *node) checkStop() *oracle.Violation {
	if !n.Ledger.Obsolete {
		return nil
	}
	return n.Ledger.CheckStop(len(n.W.SuccessorsOf(n.Truth)) > 0, n.W.HasRivalClusters())
}

// checkFounded checks the first campaign in a recovered cluster that must wait for its former voters.
func (n *node) checkFounded(e *core.Event) *oracle.Violation {
	if e.Action != core.ActStart || !n.Truth.MustAwaitVoters {
		return nil
	}
	n.Truth.MustAwaitVoters = false
	g := n.Truth.Log.Genesis
	joined := 0
	for _, other := range n.W.Nodes {
		if own := other.Ledger.Genesis; own != nil && own.Cluster == g.Cluster && slices.Contains(g.Returning, other.Name()) {
			joined++
		}
	}
	return oracle.CheckFounded(g, joined)
}
