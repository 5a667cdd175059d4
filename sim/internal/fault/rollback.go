package fault

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// rollBack takes an image of a voter's disk, as a snapshot of a virtual machine does, and
// brings it back later: every byte is in order, and promises and votes are forgotten. What
// others acknowledged meanwhile may rest on them, and nothing protects against an election
// before somebody reminds the node; so it is only done where the others know all that is
// forgotten, and after every lease that it granted is over.
func rollBack(w *cluster.World, n *cluster.Node, span int64) {
	if !mayRollBack(w, n) {
		return
	}
	image := n.DurableImage()
	was := n.Ledger.Clone()
	astray := n.Diverged
	exchanged := n.DiskChanges
	w.Push(cluster.Event{At: w.Now + span, Kind: cluster.EvScript, Run: func() {
		if w.Healed || !n.Up || !mayRollBack(w, n) {
			return
		}
		n.Deaths++
		n.DieAs("to be rolled back", false)
		w.Push(cluster.Event{At: w.Now + leaseExpiryPeriods*int64(w.Opts.Lease), Kind: cluster.EvScript, Run: func() {
			if !n.Up && !w.Healed && n.DiskChanges == exchanged && mayRollBack(w, n) && w.Budget.MayLoseDisk(n) && stateHeldByPeers(w, n, was) {
				restoreImage(n, image, was)
				n.Diverged = astray
			}
			n.Start()
		}})
	}})
}

// leaseExpiryPeriods is after how many lease periods no grant counts any more: one is given for
// twice the period where periods are uneven.
const leaseExpiryPeriods = 3

// mayRollBack says whether the node is a voter with a disk in order.
func mayRollBack(w *cluster.World, n *cluster.Node) bool {
	return w.Truth.Ghost.Prefix > 0 && n.Ledger.Votes() && n.DiskHealthy()
}

// becomes gives the node an older image of its disk.
func restoreImage(n *cluster.Node, image *simdisk.Mem, was *oracle.Ledger) {
	w := n.W
	w.Counts[config.FaultRollback]++
	w.Line(trace.Disk, n.Id(), "has the disk that it had when it held instance %d, of %d", was.Last, n.Ledger.Last)
	n.Forgot = core.Acknowledged{B: n.Ledger.Hard.Promised, Through: n.Ledger.Last}
	was.Damaged = true
	was.RolledBack = true
	was.HeldAtRollback = nil
	n.SetDisk(image, was)
	n.Exempt(cluster.ExemptRolledBack)
}

// stateHeldByPeers reports whether all that a node has promised and accepted since its ledger
// was like that is known to so many others that each quorum has one of them.
func stateHeldByPeers(w *cluster.World, n *cluster.Node, was *oracle.Ledger) bool {
	promised := n.Ledger.Hard.Promised
	if was.Hard.Promised != promised && w.Opts.AllowsStaleMessages() {
		return false // an Accept that it had refused may come again before anybody reminds it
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

// known reports whether each majority of the voters of instance i has another one than n whose disk knows something.
func everyMajorityHas(w *cluster.World, n *cluster.Node, i core.Instance, has func(*oracle.Ledger) bool) bool {
	c := w.Truth.Ghost.Configuration(i)
	without := c.Seats
	for _, o := range w.Except(n) {
		if o.Exemption == cluster.NotExempt && o.Ledger.VotesAt(i) && has(o.Ledger) {
			without &^= o.Self()
		}
	}
	return !c.Majority(without)
}
