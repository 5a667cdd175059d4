package fault

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// rollBack takes an image of a voter's disk and restores it later, like a virtual machine snapshot.
// The restored disk is not corrupt, but it lacks the promises and votes made since the image was
// taken.
//
// Acknowledged updates may depend on the lost promises and votes, and the protocol cannot prevent
// the node from joining an election before a peer reports the rollback to it. The image is
// therefore restored only if other nodes hold all of the lost state, and only after every lease
// that the node granted has expired.
func rollBack(w *cluster.World, n *cluster.Node, span int64) {
	if !mayRollBack(w, n) {
		return
	}
	cause := w.Unapplied("the disk cannot be restored safely when the fault ends")
	image := n.TakeImage()
	w.Push(cluster.Event{At: w.Now + span, Kind: cluster.EvScript, Run: func() {
		if w.Healed || !n.Up || !mayRollBack(w, n) {
			return
		}
		n.Deaths++
		n.DieAs("disk is about to be rolled back", false)
		w.Push(cluster.Event{At: w.Now + leaseExpiryPeriods*int64(w.Opts.Lease), Kind: cluster.EvScript, Run: func() {
			if !n.Up && !w.Healed && !image.DiskReplaced() && mayRollBack(w, n) && w.Budget.MayLoseDisk(n) &&
				stateHeldByPeers(w, n, image.Ledger) {
				restoreImage(n, image)
				w.TookEffect(cause)
			}
			n.Start()
		}})
	}})
}

// leaseExpiryPeriods is the number of lease periods after which every lease grant has expired. A
// grant can last two periods when the nodes are configured with different lease periods.
const leaseExpiryPeriods = 3

// mayRollBack reports whether the node is a voter with a healthy disk.
func mayRollBack(w *cluster.World, n *cluster.Node) bool {
	return w.Truth.Log.Prefix > 0 && n.Ledger.Votes() && n.DiskHealthy()
}

// restoreImage replaces the node's disk with an older image.
func restoreImage(n *cluster.Node, image cluster.Image) {
	w := n.W
	was := image.Ledger
	w.Counts[config.FaultRollback]++
	w.Line(trace.Disk, n.Id(), "disk rolled back to instance %d from instance %d", was.Last, n.Ledger.Last)
	n.Forgot = core.Acknowledged{B: n.Ledger.Hard.Promised, Through: n.Ledger.Last}
	was.EverDamaged = true
	was.RolledBack = true
	was.HeldAtRollback = nil
	n.InstallImage(image)
	n.Exempt(cluster.ExemptRolledBack)
}

// stateHeldByPeers reports whether it is safe to roll n back to an earlier state, which the
// parameter was describes. It is safe if every quorum contains another node that holds the promises
// and votes that n has made since then.
func stateHeldByPeers(w *cluster.World, n *cluster.Node, was *oracle.Ledger) bool {
	promised := n.Ledger.Hard.Promised
	if was.Hard.Promised != promised && w.Opts.AllowsStaleMessages() {
		// A rollback is unsafe here. The network may redeliver an Accept that the node had
		// rejected, before the node learns of the rollback from a peer.
		return false
	}
	if !everyMajorityHas(w, n, n.Ledger.Hard.Commit+1, func(o *oracle.Ledger) bool { return !o.Hard.Promised.Less(promised) }) {
		return false
	}
	for i := range core.Instance(len(n.Ledger.Accepted)) {
		for _, h := range n.Ledger.Accepted[i] {
			if !was.Holds(i, h.Ballot) && !everyMajorityHas(w, n, i, func(o *oracle.Ledger) bool { return o.InStore >= i || o.Holds(i, h.Ballot) }) {
				return false
			}
		}
	}
	return true
}

// everyMajorityHas reports whether every majority of the voters of instance i contains a node other
// than n whose durable state satisfies the given predicate.
func everyMajorityHas(w *cluster.World, n *cluster.Node, i core.Instance, has func(*oracle.Ledger) bool) bool {
	c := w.Truth.Log.Configuration(i)
	without := c.Seats
	for _, o := range w.Except(n) {
		if o.Exemption == cluster.NotExempt && o.Ledger.VotesAt(i) && has(o.Ledger) {
			without &^= o.Self()
		}
	}
	return !c.Majority(without)
}
