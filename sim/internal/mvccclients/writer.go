package mvccclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// maxResponseBytes is a size limit that no response in the simulation reaches.
const maxResponseBytes = 1 << 20

// write sends a random query to a random node and then submits a random update.
func (c *client) write() {
	p := c.anyProcess()
	query := c.Query()
	c.read(p, func(r mvcc.Reader, at core.Instance) {
		c.Counts.Queries++
		c.report(p.node, c.checker.CheckQuery(at, query, mvcc.Query(r, query, maxResponseBytes)))
	})
	c.update(c.Update(), func(mvcc.Result) {})
}
