package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file supplies the only-quiet-yields check with the branches of the nodes that meet.

// serviceState describes a process just before it handles a message. It is zero while the run has one branch.
type serviceState struct {
	active  bool // the process has not stopped
	serving bool // it holds the master lease
}

func (n *node) noteService() {
	if len(n.W.Truths) > 1 {
		n.service.active = !n.Replica.Node().Obsolete()
		n.service.serving = n.Replica.Reads().Leased(n.ClockFn)
	}
}

// checkStoppedBy checks the reason of a process that has stopped while it handled env. A notice is checked when it
// is sent.
func (n *node) checkStoppedBy(env *core.Envelope) *oracle.Violation {
	other := n.W.BranchOfSender(env)
	if !n.service.active || other == nil || n.Ledger.Genesis == nil {
		return nil
	}
	switch ancestry := n.Status().Ancestry; {
	case ancestry.Yielded:
		return oracle.CheckYield(n.Seat, n.acknowledgedOnlyHere(other))
	case !ancestry.Obsolete || env.Msg.Kind() == core.KindObsolete:
		return nil
	case other.SameCluster(n.Truth):
		harmless := n.service.serving && n.showsNoUpdates(env, other) && n.acknowledgedOnlyHere(other) != 0
		return oracle.Earlier(oracle.CheckServingStopped(env, harmless), oracle.CheckStopsOthers(env, n.knowsOfNoUpdates(env, other)))
	default:
		isSuccessor := other.Log.Genesis.Ancestor(n.Ledger.Genesis.Cluster) != nil
		return oracle.CheckServingStopped(env, n.service.serving && isSuccessor && !n.mayBeReplaced())
	}
}

// acknowledgedOnlyHere returns the instance of an acknowledged update that the node holds and other lacks, or 0.
//
// Of two clusters that were recovered from the same one, the operator has given up what only one recovery has kept.
func (n *node) acknowledgedOnlyHere(other *cluster.Truth) core.Instance {
	after := core.Instance(0)
	if own := n.Ledger.Genesis; !other.SameCluster(n.Truth) && own.Ancestor(other.Log.Genesis.Cluster) == nil {
		after = own.Start
	}
	return n.Ledger.AcknowledgedOnlyHere(other.Log, after, n.Position())
}

// showsNoUpdates reports whether env proves that its sender has no update since its branch diverged from this
// node's. The argument other is the sender's branch. Such a proof requires a barrier at the point where the branches
// diverge. A sender that refuses this node as removed never yields to it.
func (n *node) showsNoUpdates(env *core.Envelope, other *cluster.Truth) bool {
	first := other.SharedWith(n.Truth) + 1
	if first <= 1 || first > env.Branch.Commit || env.Msg.Kind() == core.KindRemoval {
		return false
	}
	return other.Log.Value(first).Kind() == core.KindBarrier && env.QuietFrom != 0 && env.QuietFrom <= first
}

// knowsOfNoUpdates is the converse of showsNoUpdates. The node's log must still hold all of its entries since the branches
// parted.
func (n *node) knowsOfNoUpdates(env *core.Envelope, other *cluster.Truth) bool {
	s := n.Status()
	first := other.SharedWith(n.Truth) + 1
	inLog := s.Log.Base <= first && n.archiving.installedThrough < first && s.Last == s.Commit && !n.Damaged
	if first <= 1 || first > min(s.Commit, env.Branch.Commit) || env.QuietFrom == 0 || !inLog {
		return false
	}
	for i := first; i <= s.Commit; i++ {
		if n.Truth.Log.Value(i).IsBatch() {
			return false
		}
	}
	return n.Truth.Log.Value(first).Kind() == core.KindBarrier
}

// mayBeReplaced reports whether a cluster that was recovered from this node's may have updates that this one lacks. That is
// certainly false as long as it has not served, unless a rollback or a further recovery lies between the two.
func (n *node) mayBeReplaced() bool {
	return slices.ContainsFunc(n.W.SuccessorsOf(n.Truth), func(t *cluster.Truth) bool {
		hasServed := !t.Log.Forming() && t.Log.Prefix > t.Log.Genesis.Start
		return hasServed || n.Truth.Log.HasStaleVotes() || len(n.W.SuccessorsOf(t)) > 0
	})
}

// checkQuietClaim checks that a message does not deny a chosen update which is in the log of its sender. Such a node
// would yield if it met another branch now, which few runs arrange.
//
// It examines only kinds that are sent at once. A message that waits for a sync can precede an entry of that sync.
func (n *node) checkQuietClaim(env *core.Envelope) *oracle.Violation {
	kind := env.Msg.Kind()
	mayBeGone := n.Ledger.EverDamaged || n.W.Counts[config.FaultRollbackMost] > 0 // a later ballot may replace a chosen entry
	if env.QuietFrom == 0 || kind != core.KindPreVote && kind != core.KindReport || mayBeGone {
		return nil
	}
	g := n.Truth.Log
	for i := min(n.Ledger.Last, g.Prefix); i >= env.QuietFrom; i-- {
		if n.Ledger.HeldChosen(i, g) && g.Value(i).IsBatch() {
			return oracle.Violated("only-quiet-yields", "n%d claims to hold no update from instance %d, but holds the chosen one "+
				"of instance %d", n.Seat, env.QuietFrom, i)
		}
	}
	return nil
}

// checkSentWhenStopped checks a message at the moment it is sent.
func (n *node) checkSentWhenStopped(env *core.Envelope) *oracle.Violation {
	notice, isNotice := env.Msg.(*core.Obsolete)
	if len(n.W.Truths) == 1 || !isNotice && !n.Replaced() {
		return nil
	}
	recipient := n.W.Nodes[env.To].Ledger
	toOwnCluster := recipient.Incarnation == env.ToInc && recipient.Genesis != nil && recipient.Genesis.Cluster == env.Cluster
	spreads := isNotice && !notice.ReportsConflict() && toOwnCluster
	return oracle.CheckSentWhenStopped(env, n.Status().Ancestry.Yielded, spreads, spreads && !n.mayBeReplaced())
}
