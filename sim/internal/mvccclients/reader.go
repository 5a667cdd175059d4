package mvccclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// reader performs linearizable reads on a random node, in the same way as the etcd API server. It
// obtains a read index from a node that believes it holds the lease, and waits until the serving
// node has applied that index.
type reader struct {
	*client
	at    process       // serving process, or zero if no read is in progress
	index core.Instance // read index to wait for
	seen  core.Instance // highest index visible on any node when the read started
}

func (r *reader) step() {
	if r.at.node == nil && !r.begin() {
		return
	}
	switch n := r.at.node; {
	case !r.available(r.at):
		r.at = process{}
	case n.Replica.Reads().Applied() >= r.index:
		r.report(n, oracle.CheckFreshness(n.Replica.Reads().Applied(), r.seen))
		r.finish()
	}
}

// begin starts a read and reports whether any node returned a read index. It asks all nodes and
// uses the lowest index, because a follower could have contacted any of them.
func (r *reader) begin() (begun bool) {
	r.seen = 0
	for _, n := range r.w.Nodes {
		if !r.available(process{n, n.Life}) {
			continue
		}
		r.seen = max(r.seen, n.Replica.Reads().Applied())
		if index, leased := n.Replica.Reads().ReadIndex(n.ClockFn); leased && (!begun || index < r.index) {
			r.index = index
			r.at = r.anyProcess()
			begun = true
		}
	}
	return begun
}

func (r *reader) finish() {
	query := r.Query()
	r.read(r.at, func(space mvcc.Reader, at core.Instance) {
		if r.at.node.Seat != r.w.Truth.Leases.Holder {
			r.Counts.FollowerReads++
		}
		r.report(r.at.node, r.checker.CheckQuery(at, query, mvcc.Query(space, query, maxResponseBytes)))
	})
	r.at = process{}
}
