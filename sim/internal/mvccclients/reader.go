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
		c.checkQuery(n, at, query, mvcc.Query(space, query, maxResponseBytes))
	}
	c.send(r, func(*cluster.Request) {})
}

// poll reads from a random node like a client of the native port, which polls for events. Some of its
// queries have a budget. A query that exceeds it must fail instead of returning part of its result.
func (c *client) poll() {
	c.sleep(8)
	p := c.anyProcess()
	c.readView(p, func(view *kvstore.View) {
		query := c.anyQuery()
		if c.Below(2) == 0 {
			c.queryAs(p.node, view, command.Anonymous, query)
			return
		}
		meter := &budget{left: 1 << c.Below(14)}
		result := mvcc.QueryMetered(view.MVCC(), query, maxResponseBytes, meter)
		if meter.left >= 0 || result.Refusal != mvcc.ErrTooMuchWork {
			c.checkQuery(p.node, view.Applied(), query, result)
		}
	})
}

func (c *client) anyQuery() mvcc.Request {
	if c.Below(3) == 0 {
		return c.Events()
	}
	return c.Query()
}

// queryAs checks a user's query on a view of node n.
func (c *client) queryAs(n *cluster.Node, view *kvstore.View, user string, query mvcc.Request) {
	op := workload.Operation{Query: command.MVCCQuery{Request: mvcc.Encode(query)}}.As(user)
	c.Counts.Queries++
	if result := view.Query(op.Query); !c.excusesResult(n, result) {
		c.report(n, c.checker.CheckQueryAs(view.Applied(), user, query, result))
	}
}

// excusesResult is like the method excuses, but for the response to a command.MVCCQuery.
func (c *client) excusesResult(n *cluster.Node, response command.QueryResult) bool {
	result, _ := mvcc.DecodeResult(response.Value) // a malformed result has no refusal
	return n.ExcusesFailedRead(response.Code) || c.excuses(n, result.Refusal)
}

// budget is an mvcc.Meter that stops a query once its work and memory exceed a limit.
type budget struct{ left int64 }

// Work implements mvcc.Meter.
func (b *budget) Work(n int64) bool {
	b.left -= n
	return b.left >= 0
}

// Hold implements mvcc.Meter.
func (b *budget) Hold(keyBytes, valueBytes int) bool { return b.Work(int64(keyBytes + valueBytes)) }

// Drop implements mvcc.Meter.
func (*budget) Drop(int, int) {}
