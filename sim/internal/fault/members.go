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
	if in := first(w, n, isStranger); in != nil {
		order(w, config.FaultAdd, in.Order(core.MemberOpAdd, nil), span)
	}
}

// replace gives a voter's place to a node that has none.
func replace(w *cluster.World, n *cluster.Node, span int64) {
	if in := first(w, n, func(n *cluster.Node) bool { return !isVoter(n) }); in != nil {
		order(w, config.FaultReplace, in.Order(core.MemberOpReplace, first(w, n, isVoter)), span)
	}
}

// remove takes a member away, also one that is still joining. A cluster stays within one voter of its first size.
func remove(w *cluster.World, n *cluster.Node, span int64) {
	if isLearner(n) || isVoter(n) && w.Voters().Len() >= w.Opts.Voters().Len() {
		order(w, config.FaultRemove, n.Order(core.MemberOpRemove, nil), span)
	}
}

// promote gives a vote to a learner, or to a disk that was replaced; where there is none it adds a learner.
func promote(w *cluster.World, n *cluster.Node, span int64) {
	if in := first(w, n, func(n *cluster.Node) bool { return isLearner(n) || n.Retired() }); in != nil {
		order(w, config.FaultPromote, in.Order(core.MemberOpPromote, nil), span)
	} else if in := first(w, n, isStranger); in != nil {
		order(w, config.FaultPromote, in.Order(core.MemberOpAddLearner, nil), span)
	}
}

// order gives one, if the operator is free or cancels by it what is under way. After a short span
// somebody switches the old machine on again.
func order(w *cluster.World, class config.Fault, o *cluster.MemberOrder, span int64) {
	under := w.Nemesis.Ordered
	cancels := under != nil && under.Op != o.Op && o.Op == core.MemberOpRemove && w.Truth.Ghost.Members().Joining == o.Node.Name
	if under != nil && !cancels || !w.Budget.MayOrder(o) {
		return
	}
	if span < int64(w.Opts.Lease) {
		o.Back = 4 * span
	}
	w.Counts[class]++
	w.ChangeMembers(o)
}

// first returns the first node that fits, from n on and around; nil if none does.
func first(w *cluster.World, n *cluster.Node, fits func(*cluster.Node) bool) *cluster.Node {
	for k := range w.Nodes {
		if o := w.Behind(n, k); fits(o) {
			return o
		}
	}
	return nil
}

func isVoter(n *cluster.Node) bool { return n.W.Truth.Ghost.Newest().Seats.Has(n.Seat) }

func isLearner(n *cluster.Node) bool {
	return !isVoter(n) && slices.ContainsFunc(n.W.Truth.Ghost.Members().Learners, func(m core.Member) bool { return m.Name == n.Name() })
}

func isStranger(n *cluster.Node) bool { return !isVoter(n) && !isLearner(n) }
