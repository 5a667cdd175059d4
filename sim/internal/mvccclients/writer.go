package mvccclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// maxResponseBytes is a size limit that no response in the simulation reaches.
const maxResponseBytes = 1 << 20

// write sends a random query and a paged list to a random node and then submits a random update.
func (c *client) write() {
	p := c.anyProcess()
	query := c.Query()
	c.read(p, func(r mvcc.Reader, at core.Instance) {
		c.Counts.Queries++
		c.report(p.node, c.checker.CheckQuery(at, query, mvcc.Query(r, query, maxResponseBytes)))
		c.listPast(p, r, at)
	})
	c.update(c.Update(), func(mvcc.Result) {})
}

// listPast reads all keys page by page, at a random revision that has not been compacted.
func (c *client) listPast(p process, r mvcc.Reader, at core.Instance) {
	n, err := mvcc.ReadCounters(r)
	if err != nil {
		return // the preceding query has reported the error
	}
	oldest := max(n.Compacted, 1)
	page := mvcc.Range{Span: mvcc.Span{Key: "\x00", End: mvcc.NoEnd}, Limit: 3, Revision: oldest + int64(c.Below(int(n.Revision-oldest)+1))}
	for {
		result := mvcc.Query(r, page, maxResponseBytes)
		c.Counts.Queries++
		c.report(p.node, c.checker.CheckQuery(at, page, result))
		if !result.More {
			return
		}
		page.Span.Key = result.Entries[len(result.Entries)-1].Key + "\x00"
	}
}
