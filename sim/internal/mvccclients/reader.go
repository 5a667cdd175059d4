package mvccclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// readLinearizable performs a linearizable read on a random node, in the same way as the etcd API
// server. Package cluster checks that the view is not stale.
func (c *client) readLinearizable() {
	query := c.Query()
	r := &cluster.Request{Op: workload.Operation{Query: command.KeyCount{}}}
	r.Inspect = func(view *kvstore.View, at core.Instance) {
		n := c.w.Nodes[r.Node]
		space := view.MVCC()
		if space == nil || !c.available(process{n, n.Life}) {
			return
		}
		if r.AtFollower {
			c.Counts.FollowerReads++
		}
		c.report(n, c.checker.CheckQuery(at, query, mvcc.Query(space, query, maxResponseBytes)))
	}
	c.send(r, func(*cluster.Request) {})
}
