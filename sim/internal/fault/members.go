package fault

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file simulates an operator who changes the membership, one request at a time and
// concurrently with other faults. The simulator only checks beforehand that enough intact disks
// remain. The master must decide whether enough nodes are running and reachable.

// add requests that a non-member be added as a voter.
func add(w *cluster.World, n *cluster.Node, span int64) {
	if in := firstMatch(w, n, isNonMember); in != nil {
		submitChange(w, config.FaultAdd, in.NewMemberChange(core.MemberOpAdd, nil), span)
	}
}

// replace requests that a voter be replaced by a non-voter.
func replace(w *cluster.World, n *cluster.Node, span int64) {
	if in := firstMatch(w, n, func(n *cluster.Node) bool { return !isVoter(n) }); in != nil {
		submitChange(w, config.FaultReplace, in.NewMemberChange(core.MemberOpReplace, firstMatch(w, n, isVoter)), span)
	}
}

// remove requests the removal of a member, which may still be joining. The cluster always keeps at
// least its initial number of voters minus one.
func remove(w *cluster.World, n *cluster.Node, span int64) {
	if isLearner(n) || isVoter(n) && w.Voters().Len() >= w.Opts.Voters().Len() {
		submitChange(w, config.FaultRemove, n.NewMemberChange(core.MemberOpRemove, nil), span)
	}
}

// promote requests a vote for a learner or for a node whose disk was replaced. If there is no such
// node, it adds a learner instead.
func promote(w *cluster.World, n *cluster.Node, span int64) {
	if in := firstMatch(w, n, func(n *cluster.Node) bool { return isLearner(n) || n.Retired() }); in != nil {
		submitChange(w, config.FaultPromote, in.NewMemberChange(core.MemberOpPromote, nil), span)
	} else if in := firstMatch(w, n, isNonMember); in != nil {
		submitChange(w, config.FaultPromote, in.NewMemberChange(core.MemberOpAddLearner, nil), span)
	}
}

// submitChange submits a membership change if no other change is pending, or if the new change
// cancels the pending one. If span is shorter than a lease period, the removed machine is later
// powered on again.
func submitChange(w *cluster.World, class config.Fault, o *cluster.MemberChange, span int64) {
	pending := w.Nemesis.PendingChange
	cancels := pending != nil && pending.Op != o.Op && o.Op == core.MemberOpRemove &&
		w.Truth.Log.Members().Joining == o.Node.Name
	if pending != nil && !cancels || !w.Budget.MayChangeMembers(o) {
		return
	}
	if span < int64(w.Opts.Lease) {
		o.PowerOnAfter = 4 * span
	}
	w.Counts[class]++
	w.ChangeMembers(o)
}

// firstMatch returns the first node that satisfies fits, starting at n and wrapping around. It
// returns nil if there is none.
func firstMatch(w *cluster.World, n *cluster.Node, fits func(*cluster.Node) bool) *cluster.Node {
	for k := range w.Nodes {
		if o := w.NodeAfter(n, k); fits(o) {
			return o
		}
	}
	return nil
}

func isVoter(n *cluster.Node) bool { return n.W.Truth.Log.Newest().Seats.Has(n.Seat) }

func isLearner(n *cluster.Node) bool {
	return !isVoter(n) && slices.ContainsFunc(n.W.Truth.Log.Members().Learners,
		func(m core.Member) bool { return m.Name == n.Name() })
}

func isNonMember(n *cluster.Node) bool { return !isVoter(n) && !isLearner(n) }
