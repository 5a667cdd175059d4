package fault

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// An operator changes members, one order at a time, and whatever else is going on. Only disks are
// looked at first: whether enough nodes are alive and in reach is for the master to judge.

// add gives a vote to a node that is no member.
func add(w *cluster.World, n *cluster.Node, span int64) {
	if in := firstMatch(w, n, isNonMember); in != nil {
		submitChange(w, config.FaultAdd, in.NewMemberChange(core.MemberOpAdd, nil), span)
	}
}

// replace gives a voter's place to a node that has none.
func replace(w *cluster.World, n *cluster.Node, span int64) {
	if in := firstMatch(w, n, func(n *cluster.Node) bool { return !isVoter(n) }); in != nil {
		submitChange(w, config.FaultReplace, in.NewMemberChange(core.MemberOpReplace, firstMatch(w, n, isVoter)), span)
	}
}

// remove takes a member away, also one that is still joining. A cluster stays within one voter of its first size.
func remove(w *cluster.World, n *cluster.Node, span int64) {
	if isLearner(n) || isVoter(n) && w.Voters().Len() >= w.Opts.Voters().Len() {
		submitChange(w, config.FaultRemove, n.NewMemberChange(core.MemberOpRemove, nil), span)
	}
}

// promote gives a vote to a learner, or to a disk that was replaced; where there is none it adds a learner.
func promote(w *cluster.World, n *cluster.Node, span int64) {
	if in := firstMatch(w, n, func(n *cluster.Node) bool { return isLearner(n) || n.Retired() }); in != nil {
		submitChange(w, config.FaultPromote, in.NewMemberChange(core.MemberOpPromote, nil), span)
	} else if in := firstMatch(w, n, isNonMember); in != nil {
		submitChange(w, config.FaultPromote, in.NewMemberChange(core.MemberOpAddLearner, nil), span)
	}
}

// order gives one, if the operator is free or cancels by it what is under way. After a short span
// somebody switches the old machine on again.
func submitChange(w *cluster.World, class config.Fault, o *cluster.MemberChange, span int64) {
	pending := w.Nemesis.PendingChange
	cancels := pending != nil && pending.Op != o.Op && o.Op == core.MemberOpRemove && w.Truth.Ghost.Members().Joining == o.Node.Name
	if pending != nil && !cancels || !w.Budget.MayChangeMembers(o) {
		return
	}
	if span < int64(w.Opts.Lease) {
		o.PowerOnAfter = 4 * span
	}
	w.Counts[class]++
	w.ChangeMembers(o)
}

// first returns the first node that fits, from n on and around; nil if none does.
func firstMatch(w *cluster.World, n *cluster.Node, fits func(*cluster.Node) bool) *cluster.Node {
	for k := range w.Nodes {
		if o := w.NodeAfter(n, k); fits(o) {
			return o
		}
	}
	return nil
}

func isVoter(n *cluster.Node) bool { return n.W.Truth.Ghost.Newest().Seats.Has(n.Seat) }

func isLearner(n *cluster.Node) bool {
	return !isVoter(n) && slices.ContainsFunc(n.W.Truth.Ghost.Members().Learners, func(m core.Member) bool { return m.Name == n.Name() })
}

func isNonMember(n *cluster.Node) bool { return !isVoter(n) && !isLearner(n) }
