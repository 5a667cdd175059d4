package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// traced is called for each action of the TLA+ specification that the node's process performs.
func (n *Node) traced(e core.Event) {
	w := n.W
	if e.Action.IsRepair() { // these events only explain an ActTake or a message, which the trace already contains
		w.Checks.Traced(n, &e)
		return
	}
	n.joinIfCommitted(&e)
	w.Checks.Traced(n, &e)
	if e.Action.IsRead() {
		return
	}
	w.HashWord(uint64(e.Action)<<56 ^ uint64(e.Instance)<<8 ^ uint64(n.Seat) ^ e.ValueHash ^ uint64(e.Commit)<<32)
	w.Coverage.traced(n, &e)
	n.recordAction(&e)
	if w.Tracing() {
		w.Line(trace.Action, n.Id(), "%v b=%v i=%d promised=%v commit=%d %v",
			e.Action, e.Ballot, e.Instance, e.Promised, e.Commit, e.Role)
	}
	g := n.Truth.Log
	if g.Changing() && (e.Action == core.ActSwitch || e.Action == core.ActSetting) && e.Commit+1 >= g.Newest().At {
		n.maybeFaultMidChange()
	}
}

// recordAction updates the simulator's knowledge of the node.
func (n *Node) recordAction(e *core.Event) {
	w := n.W
	switch e.Action {
	case core.ActSync:
		n.Ledger.SyncReported = true
	case core.ActMaster:
		n.IsMaster = true
		for _, t := range w.Truths {
			if t.SameCluster(n.Truth) { // the nodes of any branch may follow this master
				t.Log.NoteElected(e.Ballot)
			}
		}
		w.Stats.Elections++
	case core.ActStepDown:
		n.IsMaster = false
	case core.ActInstall:
		n.recordInstall(e.Instance)
	default: // other actions need no bookkeeping here
	}
}

// recordInstall records that the node has replaced its store with the state after instance i. That
// state is a peer's snapshot, or the result of a repair from the node's own data.
func (n *Node) recordInstall(i core.Instance) {
	w := n.W
	n.Ledger.InStore = max(n.Ledger.InStore, i)
	if n.Machine.OwnData {
		n.RecheckDivergence()
	} else {
		w.Stats.Snapshots++
		if n.Diverged && !n.Machine.inherited {
			w.Coverage.Hit(MarkDivergenceRepaired)
			n.RepairedAt = w.Now
		}
		n.Diverged = n.Machine.inherited
		n.Storeless = false
	}
	w.Checks.Installed(n, i)
}
