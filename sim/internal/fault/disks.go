package fault

import (
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// wipe replaces a node's disk by an empty one, if the cluster can stand it. What would have
// lasted long takes the whole machine: the next one has another address.
func wipe(w *cluster.World, n *cluster.Node, span int64) {
	if !w.Budget.MayLoseDisk(n) {
		return
	}
	w.Counts[config.FaultWipe]++
	takeDown(w, n, "to lose its disk")
	n.ReplaceDisk()
	if span > 2*int64(w.Opts.Lease) {
		n.Moves++
	}
}

// loseLog takes a node's log and leaves its store, if that says which cluster it is of: any other
// is refused until an operator moves it away, which is a wipe.
func loseLog(w *cluster.World, n *cluster.Node, _ int64) {
	if !n.DiskHealthy() || n.Diverged || w.Truth.Ghost.InForce(n.CheckpointCover()).Members.Instance == 0 || !w.Budget.MayLoseDisk(n) {
		return
	}
	w.Counts[config.FaultLogLost]++
	takeDown(w, n, "to lose its log")
	n.LoseLog()
}

// unmount lets a node start on an empty directory, and later on its own disk again. That has forgotten
// nothing; its vote may have gone to the other one meanwhile, which is lost in its turn.
func unmount(w *cluster.World, n *cluster.Node, span int64) {
	if !n.DiskHealthy() || n.Diverged || !w.Budget.MayLoseDisk(n) {
		return
	}
	w.Counts[config.FaultUnmounted]++
	takeDown(w, n, "to start without its disk")
	own := n.DurableImage()
	holds := n.Ledger.Clone()
	n.ReplaceDisk()
	exchanged := n.DiskChanges
	w.Later(span*3/2, func() {
		if n.DiskChanges == exchanged && (w.Budget.MayLoseDisk(n) || w.Budget.Unavailable() == n.Self() && !w.Nemesis.Swapped().Has(n.Seat)) {
			takeDown(w, n, "to get its own disk back")
			n.SetDisk(own, holds)
		}
	})
}

// takeDown ends the process of a node, if it has one, for a quarter of a lease period.
func takeDown(w *cluster.World, n *cluster.Node, why string) {
	if n.Up {
		n.Deaths++
		n.DieAs(why, false)
		w.Push(cluster.Event{At: w.Now + int64(w.Opts.Lease)/4, Kind: cluster.EvStart, Node: n.Id()})
	}
}
