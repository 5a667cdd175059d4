package fault

import (
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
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

// loseVote destroys the synced votes of a voter for instances that it does not know to be chosen, so that no intact
// batch of its log reveals them. The next elections take place without the master, which may hold the only other copy.
//
// At first only that voter receives the master's proposals, and its votes are dropped. The master is then isolated.
// The voter receives no further entries until its promises have added enough batches to its log.
func loseVote(w *cluster.World, master *cluster.Node, span int64) {
	if !w.MayCorrupt() {
		return
	}
	lease := int64(w.Opts.Lease)
	voter := w.NodeAfter(master, 1)
	w.CutFor(simnet.Between("lost-vote", master.Self(), w.Seats()&^master.Self()&^voter.Self()), lease/4)
	w.DropOutbound(voter, config.GroupVotes, w.Now+lease/4)
	w.Later(lease/4, func() {
		Isolate(w, master, maxLostVotePeriods*lease+span)
		pollLostVote(w, voter, w.Now+maxLostVotePeriods*lease)
	})
}

// maxLostVotePeriods is the maximum number of lease periods for which loseVote waits for the voter's promises.
const maxLostVotePeriods = 3

// pollLostVote drops all Accept messages until it has destroyed the voter's undecided votes, or the given deadline has
// passed. It polls ten times per lease period.
func pollLostVote(w *cluster.World, voter *cluster.Node, until int64) {
	if w.Now >= until || voter.DestroyUndecidedVotes() {
		return
	}
	interval := int64(w.Opts.Lease) / 10
	DropEverywhere(config.GroupAccepts)(w, voter, interval)
	w.Later(interval, func() { pollLostVote(w, voter, until) })
}
