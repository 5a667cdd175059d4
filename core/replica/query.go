package replica

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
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
	m := &core.Query{Origin: q.r.cfg.Core.ProcessID, Promised: q.r.node.CountedPromise()}
	for ; q.sent < q.sendable(); q.sent++ {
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

// sendable returns the number of pending queries that may be in flight.
func (q *queries) sendable() int {
	return min(len(q.pending), q.r.limit(rare.Queries, core.MaxQueries))
}

func (q *queries) sendDue() core.Time {
	master := q.r.destination()
	switch {
	case len(q.pending) == 0 || master == core.NoSeat:
		return core.Never
	case q.sent < q.sendable() || master != q.master:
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
	assert(q.sent <= len(q.pending), "only pending queries count as sent")
	sent := q.pending[:q.sent]
	end := 0 // position after the last answered query
	for _, item := range m.Items {
		k, found := slices.BinarySearchFunc(sent, item.Number, func(p query, number uint64) int { return cmp.Compare(p.Number, number) })
		if found && !sent[k].answered {
			sent[k].answered = true
			end = max(end, k+1)
			q.r.respond(Response{Tag: sent[k].tag, Result: item.Bytes})
		}
	}
	// Results arrive mostly in order. Closing the gaps from the front keeps the cost of a response
	// independent of the number of later queries.
	waiting := slices.DeleteFunc(q.pending[:end], func(p query) bool { return p.answered })
	answered := end - len(waiting)
	copy(q.pending[answered:], waiting)
	clear(q.pending[:answered])
	q.pending = q.pending[answered:]
	q.sent -= answered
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
//
// If the origin and this node form a quorum, the origin's promise confirms the queries. The origin read
// its promise after every query in the message had arrived there, and this node is still the master of that
// ballot. No higher ballot had therefore been elected when the clients sent the queries. A later master
// takes over after that time, and then gives every renewed lease its full TTL.
//
// This also holds for a message that was delayed or repeated, because each message carries the promise from
// the time of its own creation. The promise does not count for the queries of other messages, which may have
// arrived after the origin promised a higher ballot. A repeated query that this node already holds keeps its
// position in the queue, and its confirmation is not affected.
func (d *leaderTasks) onQuery(now core.Time, from origin, m *core.Query) {
	request := indexRequest{from: from, promised: m.Promised, awaits: d.r.indexReads.asked + 1}
	confirmed := now < d.r.node.LeaseEnd() && d.r.indexReads.confirmed(&request)
	for _, item := range m.Items {
		id := queryID{from: from, number: item.Number}
		if d.held[id] || len(d.held) >= d.r.cfg.Limits.Reads {
			continue
		}
		d.held[id] = true
		q := receivedQuery{queryID: id, bytes: item.Bytes, since: now, index: d.r.sessions.acknowledgedElsewhere()}
		if confirmed {
			d.queries = append(d.queries, q)
		} else {
			q.awaits = d.r.indexReads.awaitVoters()
			d.unconfirmed = append(d.unconfirmed, q)
		}
	}
}

// confirmQueries moves the queries that the voters have confirmed to d.queries. Without a confirmation, a
// deposed master would promise a lease holder time that the new master does not grant.
//
// It evaluates the other queries once and discards the results. The first keep-alive of a lease thus
// proposes its update while it waits for the voters. That is safe on a deposed master, because nothing is
// acknowledged, and a keep-alive can only delay the end of a lease.
func (d *leaderTasks) confirmQueries(now core.Time) {
	confirmed := 0
	for confirmed < len(d.unconfirmed) && d.r.node.Confirmed(d.unconfirmed[confirmed].awaits, 0) {
		confirmed++
	}
	for _, q := range d.unconfirmed[max(confirmed, d.previewed):] {
		d.Query(now, q.bytes)
	}
	d.queries = append(d.queries, d.unconfirmed[:confirmed]...)
	d.unconfirmed = slices.Delete(d.unconfirmed, 0, confirmed)
	d.previewed = len(d.unconfirmed)
}

// overdue reports whether the first query of a queue has timed out.
func (d *leaderTasks) overdue(now core.Time, queue []receivedQuery) bool {
	return len(queue) > 0 && now >= queue[0].since.Add(d.r.requestTimeout())
}

// serveQueries evaluates the queries that the master has not yet evaluated in its current state.
//
// A query is evaluated even if its result cannot be used yet. A keep-alive thus extends its lease
// while the master is behind with applying.
func (d *leaderTasks) serveQueries(now core.Time) {
	if !d.r.Leads() || d.overdue(now, d.unconfirmed) || d.overdue(now, d.queries) {
		d.unconfirmed = nil
		d.previewed = 0
		d.queries = nil
		d.asked = 0
		clear(d.held)
	}
	if !d.leading {
		return
	}
	d.confirmQueries(now)
	var to origin
	var items []core.QueryItem
	waiting := slices.DeleteFunc(d.queries[d.asked:], func(q receivedQuery) bool {
		result, dependsOn, ready := d.Query(now, q.bytes)
		if !ready || d.r.applier.applied < min(q.index, dependsOn) {
			return false
		}
		if q.from != to || len(items) == d.r.limit(rare.Queries, core.MaxQueries) {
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
	d.queries = d.queries[:d.asked]
}

func (d *leaderTasks) sendQueryResults(now core.Time, to origin, items []core.QueryItem) {
	if len(items) > 0 {
		d.r.sendResponse(now, to, &core.QueryReply{Origin: to.process, Items: items})
	}
}
