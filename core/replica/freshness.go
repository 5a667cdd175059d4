package replica

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// Freshness describes how current a node's published state is. Watchers use it to detect a node
// that has fallen behind the cluster. A Freshness is immutable, and each Flush may publish a new
// one.
type Freshness struct {
	Cluster core.Incarnation
	Applied core.Instance // last applied and published instance
	// Commit is the commit index. While this node holds the lease, no node has applied a higher
	// instance.
	Commit core.Instance
	// Last is the last accepted instance. While this node holds the lease, no higher instance has
	// been chosen.
	Last core.Instance
	// Until is the time at which the published state becomes stale. It advances when the node
	// receives a message from a master and applies the entries chosen up to that point. It is 0
	// while the state is not readable.
	Until core.Time
	// Mismatches counts the digest mismatches that have made the state suspect. If it increases,
	// data read earlier may have been wrong.
	Mismatches  uint64
	LeasePeriod time.Duration
}

// Freshness returns the Freshness published by the most recent Flush. It never returns nil.
func (r *ReadView) Freshness() *Freshness {
	if f := r.freshness.Load(); f != nil {
		return f
	}
	return &Freshness{}
}

// freshness tracks the time until which the node's state is considered current.
type freshness struct {
	until       core.Time
	target      core.Instance // commit index that must be applied before until advances
	targetUntil core.Time     // value that until takes once target is applied
}

// observe extends the freshness deadline based on a contact with the master, but only once every
// entry that was chosen at the time of that contact has been applied. As a result, a node that
// applies too slowly becomes stale in the same way as a partitioned node.
func (f *freshness) observe(n *core.Node, applied core.Instance) {
	heard := n.HighestKnownCommit()
	if applied < min(f.target, heard) {
		return
	}
	f.until = max(f.until, f.targetUntil)
	f.target = heard
	f.targetUntil = n.MasterUntil()
	if applied >= heard {
		f.until = max(f.until, f.targetUntil)
	}
}

// publishFreshness publishes the current Freshness. It extends the deadline by half a lease period,
// which is usually enough for an election, so that a master failure does not force the watchers on
// other nodes to reconnect.
func (r *Replica) publishFreshness() {
	r.freshness.observe(r.node, r.applier.applied)
	f := Freshness{Cluster: r.node.Cluster(), Applied: r.applier.applied, Commit: r.node.Commit(), Last: r.node.Last(), Mismatches: r.counts.doubts, LeasePeriod: r.cfg.Core.LeasePeriod}
	if until := r.freshness.until; until > 0 && r.readable() {
		f.Until = max(until, until.Add(f.LeasePeriod/2))
	}
	if old := r.reads.freshness.Load(); old == nil || *old != f {
		r.reads.freshness.Store(new(f))
	}
}
