package replica

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// This file forwards queries for the master's core.LeaderTasks, such as lease keep-alives. Queries
// are idempotent, so the origin simply repeats them until a master responds.

// queries holds the queries that this node has received through QueryLeader.
type queries struct {
	activityBase
	pending    []query // in ascending order of number
	lastNumber uint64
	sent       int       // number of pending queries, at the front, that master has been sent
	master     core.Seat // recipient of the most recent Query
	retryAt    core.Time // time at which to repeat the sent queries
	// activeUntil is the time until which further queries are expected.
	activeUntil core.Time
}

type query struct {
	core.QueryItem
	tag      any
	since    core.Time // arrival time, or 0 until the next Flush sets it
	answered bool
}

// QueryLeader submits a query that only the master's state machine can serve (see
// core.LeaderTasks). The node does not have to be the master, and the query survives a change of
// master. The query must be at most core.MaxQueryBytes long, and may be evaluated more than once.
//
// The master evaluates the query once it has been confirmed as master, in a state that includes every
// acknowledged update on which the result depends. Response.Result is the resulting []byte. The errors are
// ErrNoMaster, ErrNoView, ErrRemoved, ErrBusy and ErrReadOnly.
func (r *Replica) QueryLeader(encoded []byte, tag any) {
	q := &r.queries
	switch {
	case len(encoded) > core.MaxQueryBytes:
		assertf("query of %d bytes", len(encoded))
	case r.cfg.ReadOnly:
		r.respond(Response{Tag: tag, Err: ErrReadOnly})
	case len(q.pending) >= r.cfg.Limits.Reads:
		r.respond(Response{Tag: tag, Err: ErrBusy})
	default:
		q.lastNumber++
		q.pending = append(q.pending, query{QueryItem: core.QueryItem{Number: q.lastNumber, Bytes: encoded}, tag: tag})
	}
}

// tick fails the queries that cannot be served and sends the others to the master.
func (q *queries) tick(now core.Time) {
	if len(q.pending) == 0 {
		return
	}
	for k := len(q.pending) - 1; k >= 0 && q.pending[k].since == 0; k-- {
		q.pending[k].since = now
		q.activeUntil = now.Add(q.r.node.DiskTimeout())
	}
	if err := q.whyNoQueries(); err != nil {
		q.fail(core.Never, err)
	}
	q.fail(now.Add(-q.r.requestTimeout()), q.r.timeoutError(now))
	if now < q.sendDue() {
		return
	}
	if master := q.r.destination(); q.sent == 0 || master != q.master || now >= q.retryAt {
		q.sent = 0
		q.master = master
		q.retryAt = now.Add(q.r.retryInterval())
	}
	m := &core.Query{Origin: q.r.cfg.Core.ProcessID}
	for ; q.sent < min(len(q.pending), core.MaxQueries); q.sent++ {
		m.Items = append(m.Items, q.pending[q.sent].QueryItem)
	}
	q.r.sendRequest(now, q.master, m)
}

// whyNoQueries returns an error if queries should fail instead of waiting.
func (q *queries) whyNoQueries() error {
	switch {
	case q.r.node.Removed():
		return ErrRemoved
	case q.r.Leads() && !q.r.readable():
		return ErrNoView
	default:
		return nil
	}
}

func (q *queries) sendDue() core.Time {
	master := q.r.destination()
	switch {
	case len(q.pending) == 0 || master == core.NoSeat:
		return core.Never
	case q.sent < min(len(q.pending), core.MaxQueries) || master != q.master:
		return 0
	default:
		return q.retryAt
	}
}

// due returns the time at which tick must run next, or core.Never.
func (q *queries) due(now core.Time) core.Time {
	switch {
	case len(q.pending) == 0:
		return core.Never
	case q.whyNoQueries() != nil:
		return now
	default:
		return max(now, min(q.sendDue(), q.pending[0].since.Add(q.r.requestTimeout())))
	}
}

// fail fails the queries that arrived by the given time.
func (q *queries) fail(arrivedBy core.Time, err error) {
	failed := 0
	for ; failed < len(q.pending) && q.pending[failed].since <= arrivedBy; failed++ {
		q.r.respond(Response{Tag: q.pending[failed].tag, Err: err})
	}
	q.pending = slices.Delete(q.pending, 0, failed)
	q.sent = max(0, q.sent-failed)
}

func (q *queries) onQueryReply(m *core.QueryReply) {
	if m.Origin != q.r.cfg.Core.ProcessID {
		return
	}
	sent := q.pending[:q.sent]
	for _, item := range m.Items {
		k, found := slices.BinarySearchFunc(sent, item.Number, func(p query, number uint64) int { return cmp.Compare(p.Number, number) })
		if found && !sent[k].answered {
			sent[k].answered = true
			q.sent--
			q.r.respond(Response{Tag: sent[k].tag, Result: item.Bytes})
		}
	}
	q.pending = slices.DeleteFunc(q.pending, func(p query) bool { return p.answered })
}

// receivedQuery is a query on the master. It waits until the node holds the lease and is confirmed as
// master, and until the updates that it depends on have been applied.
type receivedQuery struct {
	queryID
	bytes  []byte
	index  core.Instance // last instance that may have been acknowledged when the query arrived
	awaits uint64        // number of the request that the voters must confirm, or 0
	since  core.Time
}

type queryID struct {
	from   origin
	number uint64
}

// onQuery queues the queries that the master does not hold already. Queries that exceed the limit
// are dropped, and their origin repeats them.
func (d *leaderTasks) onQuery(now core.Time, from origin, m *core.Query) {
	for _, item := range m.Items {
		id := queryID{from: from, number: item.Number}
		if !d.held[id] && len(d.queries) < d.r.cfg.Limits.Reads {
			d.held[id] = true
			d.queries = append(d.queries, receivedQuery{queryID: id, bytes: item.Bytes, since: now,
				index: d.r.sessions.acknowledgedElsewhere(), awaits: d.r.indexReads.awaitVoters()})
		}
	}
}

// serveQueries evaluates the queries that the master has not yet evaluated in its current state.
//
// A query is evaluated even if its result cannot be used yet. A keep-alive thus extends its lease
// while the master is behind with applying.
func (d *leaderTasks) serveQueries(now core.Time) {
	if !d.r.Leads() || now >= d.queries[0].since.Add(d.r.requestTimeout()) {
		d.queries = nil
		d.asked = 0
		clear(d.held)
	}
	if !d.leading {
		return
	}
	// A deposed master would otherwise promise a lease holder time that the new master does not grant.
	confirmed := d.asked
	for confirmed < len(d.queries) && d.r.node.Confirmed(d.queries[confirmed].awaits, 0) {
		confirmed++
	}
	var to origin
	var items []core.QueryItem
	waiting := slices.DeleteFunc(d.queries[d.asked:confirmed], func(q receivedQuery) bool {
		result, dependsOn, ready := d.Query(now, q.bytes)
		if !ready || d.r.applier.applied < min(q.index, dependsOn) {
			return false
		}
		if q.from != to || len(items) == core.MaxQueries {
			d.sendQueryResults(now, to, items)
			to = q.from
			items = nil
		}
		items = append(items, core.QueryItem{Number: q.number, Bytes: result})
		delete(d.held, q.queryID)
		return true
	})
	d.sendQueryResults(now, to, items)
	d.asked += len(waiting)
	d.queries = slices.Delete(d.queries, d.asked, confirmed)
}

func (d *leaderTasks) sendQueryResults(now core.Time, to origin, items []core.QueryItem) {
	if len(items) > 0 {
		d.r.sendResponse(now, to, &core.QueryReply{Origin: to.process, Items: items})
	}
}
