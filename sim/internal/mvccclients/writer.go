package mvccclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// maxResponseBytes is more than any answer has.
const maxResponseBytes = 1 << 20

// write asks any node a question, and sends an update.
func (c *client) write() {
	p := c.anyProcess()
	query := c.Query()
	c.read(p, func(r mvcc.Reader, at core.Instance) {
		c.Counts.Queries++
		c.report(p.node, c.checker.CheckQuery(at, query, mvcc.Query(r, query, maxResponseBytes)))
	})
	c.update(c.Update(), func(mvcc.Result) {})
}
