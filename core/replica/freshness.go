package replica

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// Freshness says whether a node's published state follows the cluster's, for watchers. Each Flush may
// replace it; it never changes.
type Freshness struct {
	Cluster core.Incarnation
	Applied core.Instance // published
	Commit  core.Instance // chosen; while this node holds the lease, no node has applied more
	Last    core.Instance // accepted; on a master, no higher instance is chosen
	// Until is when the node no longer counts as following the cluster, unless it hears a master meanwhile
	// and applies what that has got chosen. It is 0 while the state may not be read.
	Until       core.Time
	Doubts      uint64 // how often digests have put the state in doubt: what was read before may be wrong
	LeasePeriod time.Duration
}

// Freshness returns that of the last Flush.
func (r *ReadView) Freshness() *Freshness {
	if f := r.freshness.Load(); f != nil {
		return f
	}
	return &Freshness{}
}

// freshness tracks until when a node follows the cluster.
type freshness struct {
	until     core.Time
	goal      core.Instance // what was known to be chosen at some moment
	goalUntil core.Time     // until when the master of that moment counted
}

// observe lets the newest master that was heard count, once all that was chosen by then is applied. So a
// node that is cut off and one that can't keep up are treated alike.
func (f *freshness) observe(n *core.Node, applied core.Instance) {
	heard := n.HeardCommit()
	if applied < min(f.goal, heard) {
		return
	}
	f.until = max(f.until, f.goalUntil)
	f.goal, f.goalUntil = heard, n.MasterUntil()
	if applied >= heard {
		f.until = max(f.until, f.goalUntil)
	}
}

// publishFreshness adds half a lease period to the time, in which an election ends as a rule: the
// watchers of the other nodes need not move because the master has died.
func (r *Replica) publishFreshness() {
	r.freshness.observe(r.node, r.applier.applied)
	f := Freshness{Cluster: r.node.Cluster(), Applied: r.applier.applied, Commit: r.node.Commit(), Last: r.node.Last(), Doubts: r.counts.doubts, LeasePeriod: r.cfg.Core.LeasePeriod}
	if until := r.freshness.until; until > 0 && r.readable() {
		f.Until = max(until, until.Add(f.LeasePeriod/2))
	}
	if old := r.reads.freshness.Load(); old == nil || *old != f {
		r.reads.freshness.Store(new(f))
	}
}
