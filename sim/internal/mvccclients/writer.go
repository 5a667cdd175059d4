package mvccclients

import (
	"fmt"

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
		c.checkQuery(p.node, at, query, mvcc.Query(r, query, maxResponseBytes))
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
	revision := oldest + int64(c.Below(int(n.Revision-oldest)+1))
	limit := 2 + revision%4 + int64(c.w.Opts.MVCCKeys)/2
	page := mvcc.Range{Span: mvcc.Span{Key: "\x00", End: mvcc.NoEnd}, Limit: limit, Revision: revision}
	for {
		result := mvcc.Query(r, page, maxResponseBytes)
		c.checkQuery(p.node, at, page, result)
		if !result.More {
			return
		}
		page.Span.Key = result.Entries[len(result.Entries)-1].Key + "\x00"
	}
}

// fill writes or deletes many of the additional keys (Options.MVCCKeys) in one revision. They lie within
// the spans that the other clients use.
func (c *client) fill() {
	key := func(k int) string { return fmt.Sprintf("b%03d", k%c.w.Opts.MVCCKeys) }
	first := c.Below(c.w.Opts.MVCCKeys)
	var txn mvcc.Txn
	if c.Below(4) == 0 {
		txn.Then = []mvcc.Request{mvcc.DeleteRange{Span: mvcc.Span{Key: key(first / 8), End: "c"}, Previous: c.Below(2) == 0}}
	} else {
		for k := range min(c.w.Opts.MVCCKeys, mvcc.DefaultOperations>>c.Below(3)) {
			// The keys descend, so that the order of the events differs from that of the keys.
			txn.Then = append(txn.Then, mvcc.Put{Key: key(first + c.w.Opts.MVCCKeys - k), Value: fmt.Append(nil, c.Revision)})
		}
	}
	c.update(txn, func(mvcc.Result) { c.sleep(64) })
}
