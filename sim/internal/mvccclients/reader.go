package mvccclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// reader reads linearizably at any node, as the port for etcd's clients does: it gets a read index from a
// node that believes to hold the lease, and waits until its own node has applied that.
type reader struct {
	*client
	at    process       // its node; zero: no read is under way
	index core.Instance // that it waits for
	seen  core.Instance // what clients could have been told when the read began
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

// begin asks all nodes for a read index, and takes the lowest: which node a follower asks is a matter of luck.
func (r *reader) begin() (begun bool) {
	r.seen = 0
	for _, n := range r.w.Nodes {
		if !r.available(process{n, n.Life}) {
			continue
		}
		r.seen = max(r.seen, n.Replica.Reads().Applied())
		if index, leased := n.Replica.Reads().ReadIndex(n.ClockFn); leased && (!begun || index < r.index) {
			r.index, r.at, begun = index, r.anyProcess(), true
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
