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
	// while the state is not readable, and while Replica.Replaying reports true.
	Until core.Time
	// Mismatches is the number of times that this node's state digest has failed a comparison with
	// its peers. If it increases, data read earlier may have been wrong.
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
	activityBase
	until core.Time
	// target is the commit index that the node must apply before the freshness deadline is extended
	// again.
	target core.Instance
	// targetUntil is the next freshness deadline. It takes effect once the target instance has been
	// applied.
	targetUntil core.Time
}

// observe extends the time until which the node's state counts as current. A message from the
// master extends it only after the node has applied every entry that was chosen when the message
// arrived. A node that applies too slowly therefore becomes stale, just like a partitioned node.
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

// electionGrace returns how long a node without a master waits before it considers itself cut off.
// This is usually enough for an election, so watchers on followers do not have to reconnect when
// the master fails.
func (r *Replica) electionGrace() time.Duration {
	return max(r.cfg.Core.LeasePeriod/2, r.node.DiskTimeout()/3)
}

// freshUntil returns the time at which this node's state becomes stale, or 0 if the state is not
// readable or has never been current, and while the cluster is forming.
func (f *freshness) freshUntil() core.Time {
	until := f.until
	if until == 0 || !f.r.readable() || f.r.node.Forming() {
		return 0
	}
	return max(until, until.Add(f.r.electionGrace()))
}

// tick publishes the current Freshness.
func (f *freshness) tick(core.Time) {
	f.observe(f.r.node, f.r.applier.applied)
	next := Freshness{Cluster: f.r.node.Cluster(), Applied: f.r.applier.applied, Commit: f.r.node.Commit(),
		Last: f.r.node.Last(), Mismatches: f.r.divergence.doubts, LeasePeriod: f.r.cfg.Core.LeasePeriod}
	if !f.r.Replaying() {
		next.Until = f.freshUntil()
	}
	if old := f.r.reads.freshness.Load(); old == nil || *old != next {
		assert(old == nil || next.Until == 0 || next.Applied >= old.Applied,
			"a current state is not older than the previous one")
		f.r.reads.freshness.Store(new(next))
	}
}
