package replica

import "github.com/openvstorage/arakoon-go/core"

// leaderTasks drives the timer-based work that the master performs for its state machine, such as
// expiring client leases. See core.LeaderTasks.
type leaderTasks struct {
	activityBase
	core.LeaderTasks
	leading    bool             // true if this node held the read lease at the last check
	ballot     core.Ballot      // ballot in which the read lease was last acquired
	proposalID core.RequestID   // ID of the last proposal made by the state machine's timers
	held       map[queryID]bool // the IDs of the queries in unconfirmed and in queries
	// unconfirmed holds the queries that wait for a confirmation by the voters, oldest first. The field
	// previewed counts the queries at its front that have already been evaluated.
	unconfirmed []receivedQuery
	previewed   int
	// queries holds the confirmed queries that have no result yet, in the order of their confirmation.
	queries []receivedQuery
	// asked is the number of queries at the front of the queue that have already been evaluated
	// against the current state.
	asked int
}

func (d *leaderTasks) init(now core.Time) {
	d.LeaderTasks = d.r.sm.LeaderTasks()
	d.held = map[queryID]bool{}
	d.observeApplied(now)
}

// observeApplied notifies the leader tasks of newly applied entries.
func (d *leaderTasks) observeApplied(now core.Time) {
	assert(!d.r.applier.busy(), "the leader tasks observe the state only between two apply jobs")
	d.Observe(now)
	d.asked = 0
}

// checkLeadership notifies the state machine when this node acquires the read lease as master.
// Regaining an expired lease in the same ballot also counts, because clients could not be served in
// the meantime.
func (d *leaderTasks) checkLeadership(now core.Time) {
	leads := now < d.r.node.LeaseEnd() && d.r.readable() && !d.r.is(swappingStore) && !d.r.cfg.ReadOnly
	if leads && (!d.leading || d.ballot != d.r.node.Ballot()) {
		d.ballot = d.r.node.Ballot()
		d.asked = 0
		d.Lead(now, d.ballot)
	}
	d.leading = leads
}

// due returns the time at which the state machine next has timer-driven updates to
// propose, such as expiring client leases, or core.Never. At most one batch of these updates is in
// flight at a time.
func (d *leaderTasks) due(core.Time) core.Time {
	if !d.leading {
		return core.Never
	}
	due := d.Due()
	if due == core.Never || d.r.proposer.byID[d.proposalID] != nil ||
		!d.r.proposer.mayProposeBytes(core.StampBytes+core.MaxLeaderTaskBytes) {
		return core.Never
	}
	return due
}

// propose proposes the state machine's timer-driven updates that are due. No client
// waits for their results.
func (d *leaderTasks) propose(now core.Time) {
	d.checkLeadership(now)
	if now < d.due(now) {
		return
	}
	updates := d.Updates(now)
	if len(updates) == 0 {
		return
	}
	d.proposalID = d.r.proposer.add(now, &proposal{})
	d.r.step(now, core.Propose{RequestID: d.proposalID, Value: d.r.node.Batch(d.r.clock.logTime(now), updates)})
}

// tick evaluates the pending queries and then proposes the state machine's
// timer-driven updates that are due.
func (d *leaderTasks) tick(now core.Time) {
	d.checkLeadership(now)
	if d.leading {
		d.LimitHistory(d.r.node.HistoryLimit())
	}
	assert(len(d.held) == len(d.unconfirmed)+len(d.queries), "each held query is in exactly one queue")
	if len(d.held) > 0 {
		d.serveQueries(now)
	}
	d.propose(now)
}
