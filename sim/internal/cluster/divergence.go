package cluster

import (
	"bytes"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file injects state divergence: one node applies an update differently from the others, as it
// would after a bit flip in memory or with non-deterministic code. The node's log remains correct,
// so the cluster must detect the divergence by comparing digests and repair the node with a
// snapshot. No protocol can prevent the node from returning wrong data until then, so the simulator
// hides its responses from clients until the verdict. A peer that installs the node's snapshot in that time diverges too.

// drawDivergence randomly selects the node, if any, that will misapply its next update.
func (m *Nemesis) drawDivergence(slot uint32) {
	w := m.W
	c := w.Choose(choice.Identity{N: slot}, choice.DecideDiverge, choice.Odds{PPM: w.Opts.Diverge, Outcomes: len(w.Nodes)})
	if c == 0 {
		return
	}
	cause := w.noEffect(choice.Identity{N: slot}, choice.DecideDiverge,
		"it needs the option period, room in the fault budget, and a later Set")
	if w.Opts.Period == 0 {
		// Nodes compare digests only at checkpoints. Without periodic checkpoints, an idle cluster
		// would never detect the divergence.
		return
	}
	if n := w.Nodes[c-1]; w.mayDiverge(n) {
		n.WillDiverge = true
		m.divergences[n.Seat] = cause
	}
}

// mayDiverge reports whether the remaining nodes could identify the correct state and rebuild n if
// n diverged now.
func (w *World) mayDiverge(n *Node) bool {
	return !w.Healed && n.Ledger.Votes() && !n.Ledger.EverDamaged && w.Budget.Diverged() == 0 &&
		w.Budget.Recoverable(w.Budget.Unavailable().With(n.Seat), n, LosesNothing)
}

// maybeDiverge returns the value that the node's store applies in place of the chosen value v. If
// the node is due to diverge and the first update is a Set, one byte of the written value is
// changed. The size stays the same, so that all nodes still checkpoint and compare digests at the
// same instances.
func (n *Node) maybeDiverge(i core.Instance, v core.Value) core.Value {
	if !n.WillDiverge || i > n.Truth.Log.Prefix || n.Truth.Log.Slots[i].Fenced {
		return v
	}
	updates, err := v.Updates()
	if err != nil || len(updates) == 0 {
		return v
	}
	u, _ := command.Decode(updates[0])
	_, u = command.Caller(u)
	set, ok := u.(command.Set)
	if !ok || len(set.Value) == 0 || !n.W.mayDiverge(n) {
		return v
	}
	n.WillDiverge = false
	n.Diverged = true
	n.hasDiverged = true
	n.W.Counts[config.FaultDiverge]++
	n.W.TookEffect(n.W.Nemesis.divergences[n.Seat])
	n.W.Line(trace.Disk, n.Id(), "diverges: applies instance %d incorrectly", i)
	wrong := slices.Clone(updates[0]) // the value is the last field of the update
	// Use a different mask each time, because two nodes with the same error could form a majority.
	wrong[len(wrong)-len(set.Value)] ^= byte(1 + n.W.Counts[config.FaultDiverge]%255)
	return bytes.Replace(v, updates[0], wrong, 1)
}

// noteExport records the manifest of a snapshot that contains the node's diverged state. The manifest of
// an earlier checkpoint, which is still correct, has the hash chain of the chosen values.
func (n *Node) noteExport(e core.Export) {
	if !n.Diverged {
		return
	}
	if chain := n.Truth.Reference.Chain(e.Instance()); !bytes.Contains(e.Manifest(), chain[:]) {
		n.W.divergedManifests = append(n.W.divergedManifests, string(e.Manifest()))
	}
}

// InheritDivergence records that the node is about to replace its store with a diverged snapshot. The run ends if
// no voter has a correct store anymore.
func (n *Node) InheritDivergence() {
	w := n.W
	n.Diverged = true
	n.hasDiverged = true
	w.Line(trace.Disk, n.Id(), "diverges: installs the snapshot of a diverged store")
	if w.Exceptions.Waive(exception.DivergedMajority, w.allVotersDiverged()) {
		w.endWithTooFewCorrectStores()
	}
}

// noteOutvoted records that the node is about to give up its store, because the voters agree on another state.
// A learner does so even with a correct store if an operator has removed the last correct voter. It can then only
// copy the diverged state, so the run ends.
func (n *Node) noteOutvoted() {
	w := n.W
	if !n.Diverged && w.Exceptions.Waive(exception.DivergedMajority, w.allVotersDiverged()) {
		n.Diverged = true
		w.Line(trace.Disk, n.Id(), "diverges: gives up a correct store")
		w.endWithTooFewCorrectStores()
	}
}

func (w *World) endWithTooFewCorrectStores() {
	w.TraceCluster(trace.World, -1, "the run ends, because too few correct stores are left")
	w.Done = true
}

func (w *World) allVotersDiverged() bool { return w.Voters()&^w.Budget.Diverged() == 0 }

// DisputeUndecidable reports whether a store has diverged, and too few correct stores count in the comparison
// of digests to outvote it. A permanently faulty node may be unable to take part. The cluster must then wait
// for an operator. The dispute also remains if the diverged store is lost together with its node's vote, because
// the peers cannot know that it was the wrong one. The same holds if a permanently faulty node has replaced its
// diverged store, because it may be unable to withdraw its digest.
func (w *World) DisputeUndecidable() bool {
	out := w.Budget.Unavailable()
	lost := out != 0 && w.Counts[config.FaultDiverge] > 0 ||
		slices.ContainsFunc(w.Nodes, func(n *Node) bool { return n.hasDiverged && n.Excluded })
	disputed := w.Budget.Diverged() != 0
	for _, n := range w.Nodes {
		disputed = disputed || lost && n.IsRunning() && n.Status().Verdict == core.VerdictUnverified
		if n.Excluded || n.Machine != nil && n.Machine.UnverifiedCopy() {
			out = out.With(n.Seat)
		}
	}
	return disputed && !w.Budget.Viable(out)
}

// RecheckDivergence updates n.Diverged after a restart. The recovered store may be correct again,
// because it may be an older checkpoint or a snapshot that was installed just before the crash. The
// check compares the store's hash chain, which is available even if some pages are unreadable.
func (n *Node) RecheckDivergence() {
	if !n.Diverged || n.Replica.Status(n.Clk.At(n.W.Now)).Rebuilding {
		return
	}
	v := n.Machine.Newest()
	defer v.Release()
	i := v.Applied()
	n.Diverged = i > n.Truth.Log.Prefix || v.Chain() != n.Truth.Reference.Chain(i)
}
