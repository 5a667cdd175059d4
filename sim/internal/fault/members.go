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
	if w.Opts.MemberCalls {
		reserve(w, config.FaultAdd, n, span)
		return
	}
	if in := firstMatch(w, n, isNonMember); in != nil {
		submitChange(w, config.FaultAdd, in.NewMemberChange(core.MemberOpAdd, nil), span)
	}
}

// reserve requests a reservation for a non-member, which is a voter if the class of the fault is not FaultPromote.
func reserve(w *cluster.World, class config.Fault, n *cluster.Node, span int64) {
	if in := firstMatch(w, n, (*cluster.Node).MayEmpty); in != nil && w.Nemesis.PendingChange == nil {
		o := in.NewReservation(class != config.FaultPromote)
		o.StartAfter = span / 2
		submitChange(w, class, o, span)
	}
}

// replace requests that a voter be replaced by a non-voter. etcd's API has no such request, so it only adds the voter.
func replace(w *cluster.World, n *cluster.Node, span int64) {
	if w.Opts.MemberCalls {
		reserve(w, config.FaultReplace, n, span)
		return
	}
	if in := firstMatch(w, n, func(n *cluster.Node) bool { return !isVoter(n) }); in != nil {
		submitChange(w, config.FaultReplace, in.NewMemberChange(core.MemberOpReplace, firstMatch(w, n, isVoter)), span)
	}
}

// remove requests the removal of a member, which may still be joining. The cluster always keeps at
// least its initial number of voters minus one.
func remove(w *cluster.World, n *cluster.Node, span int64) {
	spare := isVoter(n) && w.Voters().Len() >= w.Opts.Voters().Len()
	switch {
	case w.Opts.MemberCalls:
		if n.Place() != nil && (spare || !isVoter(n)) {
			submitChange(w, config.FaultRemove, n.NewMemberCall(core.MemberOpRemove), span)
		}
	case isLearner(n) || spare:
		submitChange(w, config.FaultRemove, n.NewMemberChange(core.MemberOpRemove, nil), span)
	}
}

// promote requests a vote for a learner or for a node whose disk was replaced. If there is no such
// node, it adds a learner instead.
func promote(w *cluster.World, n *cluster.Node, span int64) {
	in := firstMatch(w, n, func(n *cluster.Node) bool { return isLearner(n) && !n.Place().WantsVote || n.Retired() })
	switch {
	case in != nil && w.Opts.MemberCalls && !in.Retired():
		submitChange(w, config.FaultPromote, in.NewMemberCall(core.MemberOpPromote), span)
	case in != nil:
		submitChange(w, config.FaultPromote, in.NewMemberChange(core.MemberOpPromote, nil), span)
	case w.Opts.MemberCalls:
		reserve(w, config.FaultPromote, n, span)
	default:
		if in := firstMatch(w, n, isNonMember); in != nil {
			submitChange(w, config.FaultPromote, in.NewMemberChange(core.MemberOpAddLearner, nil), span)
		}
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
