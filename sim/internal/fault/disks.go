package fault

import (
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// wipe replaces a node's disk with an empty one, if the cluster can survive the loss. If span
// exceeds two lease periods, the whole machine is replaced, so the node also gets a new address.
func wipe(w *cluster.World, n *cluster.Node, span int64) {
	if !w.Budget.MayLoseDisk(n) {
		return
	}
	w.Counts[config.FaultWipe]++
	n.TakeDown("disk is wiped")
	n.ReplaceDisk()
	if span > 2*int64(w.Opts.Lease) {
		n.Moves = n.NewAddress()
	}
}

// loseLog deletes a node's log but keeps its store file. It does so only if the store records which
// cluster it belongs to. Otherwise the node would refuse to start until an operator moved the file
// away, which is equivalent to a wipe.
func loseLog(w *cluster.World, n *cluster.Node, _ int64) {
	if !n.DiskHealthy() || n.Diverged || n.Truth.Log.InForce(n.CheckpointCover()).Members.Instance == 0 ||
		!w.Budget.MayLoseDisk(n) {
		return
	}
	w.Counts[config.FaultLogLost]++
	n.TakeDown("log is deleted")
	n.LoseLog()
}

// unmount restarts a node on an empty directory, as if its disk were not mounted, and later gives
// it the original disk back. The original disk has lost nothing, but the node's vote may have been
// transferred to the temporary disk in the meantime. Removing the temporary disk therefore counts
// as a second disk loss.
func unmount(w *cluster.World, n *cluster.Node, span int64) {
	if !n.DiskHealthy() || n.Diverged || !w.Budget.MayLoseDisk(n) {
		return
	}
	w.Counts[config.FaultUnmounted]++
	n.TakeDown("disk is unmounted")
	own := n.TakeImage()
	n.ReplaceDisk()
	exchanged := n.DiskChanges
	w.Later(span*3/2, func() {
		if n.DiskChanges == exchanged && (w.Budget.MayLoseDisk(n) || w.Budget.Unavailable() == n.Self() && !w.Nemesis.Swapped().Has(n.Seat)) {
			n.TakeDown("original disk is mounted again")
			n.InstallImage(own)
		}
	})
}
