package replica

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// leaderTasks drives the timer-based work that the master performs for its state machine, such as
// expiring client leases. See core.LeaderTasks.
type leaderTasks struct {
	core.LeaderTasks
	leading    bool           // true if this node held the read lease at the last check
	ballot     core.Ballot    // ballot in which the read lease was last acquired
	proposalID core.RequestID // ID of the last proposal made by the state machine's timers
	queries    []leaderQuery  // pending queries, oldest first
	// asked is the number of queries at the front of the queue that have already been evaluated
	// against the current state.
	asked int
}

// leaderQuery is a pending QueryLeader request. It waits until the node holds the read lease, or
// until an update that it depends on has been applied.
type leaderQuery struct {
	query, tag any
	since      core.Time // arrival time, or 0 until the next Flush sets it
}

// QueryLeader submits a query that only the master's state machine can answer (see
// core.LeaderTasks). The master evaluates the query while it holds the read lease and returns the
// result in Response.Result. After ErrNotMaster, ErrBusy or ErrNoView, the query can safely be
// retried on any node. A read-only node responds with ErrReadOnly.
func (r *Replica) QueryLeader(query, tag any) {
	switch {
	case r.cfg.ReadOnly:
		r.respond(Response{Tag: tag, Err: ErrReadOnly})
	case len(r.leaderTasks.queries) >= r.cfg.Limits.Reads:
		r.respond(Response{Tag: tag, Err: ErrBusy})
	default:
		r.leaderTasks.queries = append(r.leaderTasks.queries, leaderQuery{query: query, tag: tag})
	}
}

// observeApplied notifies the leader tasks of newly applied entries. It must not be called while an
// apply job is running.
func (d *leaderTasks) observeApplied(now core.Time) {
	d.Observe(now)
	d.asked = 0
}

// checkLeadership notifies the state machine when this node acquires the read lease as master.
// Regaining an expired lease in the same ballot also counts, because clients could not be served in
// the meantime.
func (r *Replica) checkLeadership(now core.Time) {
	d := &r.leaderTasks
	leads := now < r.node.LeaseEnd() && r.readable() && !r.quiescing() && !r.cfg.ReadOnly
	if leads && (!d.leading || d.ballot != r.node.Ballot()) {
		d.ballot = r.node.Ballot()
		d.asked = 0
		d.Lead(now, d.ballot)
	}
	d.leading = leads
}

// leaderTasksDue returns the time at which the state machine next has timer-driven updates to
// propose, such as expiring client leases, or core.Never. At most one batch of these updates is in
// flight at a time.
func (r *Replica) leaderTasksDue() core.Time {
	d := &r.leaderTasks
	if !d.leading {
		return core.Never
	}
	due := d.Due()
	if due == core.Never || r.proposals.byID[d.proposalID] != nil || !r.mayPropose() || !r.node.Fits(core.MaxLeaderTaskBytes) {
		return core.Never
	}
	return due
}

// proposeLeaderTasks proposes the state machine's timer-driven updates that are due. No client
// waits for their results.
func (r *Replica) proposeLeaderTasks(now core.Time) {
	r.checkLeadership(now)
	if now < r.leaderTasksDue() {
		return
	}
	updates := r.leaderTasks.Updates(now)
	if len(updates) == 0 {
		return
	}
	r.proposals.lastID++
	id := r.proposals.lastID
	r.leaderTasks.proposalID = id
	r.proposals.byID[id] = &proposal{Proposed: core.Proposed{RequestID: id}, proposedAt: now}
	r.step(now, core.Propose{RequestID: id, Value: r.node.Batch(updates)})
}

// proposeAlternately lets the state machine's timer-driven updates and client updates take turns at
// being proposed first, so that neither can starve the other.
func (r *Replica) proposeAlternately(now core.Time) {
	if r.leaderTasks.proposalID != r.proposals.lastID {
		r.proposeLeaderTasks(now)
	}
	r.propose(now)
}

// tickLeaderTasks evaluates pending QueryLeader requests and then proposes the state machine's
// timer-driven updates that are due.
func (r *Replica) tickLeaderTasks(now core.Time) {
	r.checkLeadership(now)
	if len(r.leaderTasks.queries) > 0 {
		r.serveQueries(now)
	}
	r.proposeLeaderTasks(now)
}

func (r *Replica) serveQueries(now core.Time) {
	d := &r.leaderTasks
	for k := len(d.queries) - 1; k >= 0 && d.queries[k].since == 0; k-- {
		d.queries[k].since = now
	}
	switch {
	case !r.node.AcceptsRequests():
		r.failQueries(ErrNotMaster)
	case !r.readable():
		r.failQueries(ErrNoView)
	case d.leading:
		waiting := slices.DeleteFunc(d.queries[d.asked:], func(q leaderQuery) bool {
			result, ready := d.Query(now, q.query)
			if ready {
				r.respond(Response{Tag: q.tag, Result: result, Instance: r.applier.applied})
			}
			return ready
		})
		d.asked += len(waiting)
		d.queries = d.queries[:d.asked]
	}
	if now >= r.queriesDue() {
		r.failQueries(ErrBusy)
	}
}

// queriesDue returns the time at which the pending queries time out, or core.Never if there are
// none. As with linearizable reads, all queries share the deadline of the oldest one.
func (r *Replica) queriesDue() core.Time {
	if len(r.leaderTasks.queries) == 0 {
		return core.Never
	}
	return r.leaderTasks.queries[0].since.Add(readTimeoutLeases * r.cfg.Core.LeasePeriod)
}

func (r *Replica) failQueries(err error) {
	for _, q := range r.leaderTasks.queries {
		r.respond(Response{Tag: q.tag, Err: err})
	}
	r.leaderTasks.queries = nil
	r.leaderTasks.asked = 0
}
