package replica

import "github.com/openvstorage/arakoon-go/core"

// leaderTasks drives the timer-based work that the master performs for its state machine, such as
// expiring client leases. See core.LeaderTasks.
type leaderTasks struct {
	core.LeaderTasks
	leading    bool             // true if this node held the read lease at the last check
	ballot     core.Ballot      // ballot in which the read lease was last acquired
	proposalID core.RequestID   // ID of the last proposal made by the state machine's timers
	queries    []receivedQuery  // pending queries from all nodes, oldest first
	held       map[queryID]bool // the IDs of the pending queries
	// asked is the number of queries at the front of the queue that have already been evaluated
	// against the current state.
	asked int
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
	if due == core.Never || r.proposals.byID[d.proposalID] != nil || !r.mayPropose() || !r.node.Fits(core.StampBytes+core.MaxLeaderTaskBytes) {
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
	r.step(now, core.Propose{RequestID: id, Value: r.node.Batch(r.logTime(now), updates)})
}

// proposeAlternately lets the state machine's timer-driven updates and client updates take turns at
// being proposed first, so that neither can starve the other.
func (r *Replica) proposeAlternately(now core.Time) {
	if r.leaderTasks.proposalID != r.proposals.lastID {
		r.proposeLeaderTasks(now)
	}
	r.propose(now)
}

// tickLeaderTasks evaluates the pending queries and then proposes the state machine's
// timer-driven updates that are due.
func (r *Replica) tickLeaderTasks(now core.Time) {
	r.checkLeadership(now)
	if r.leaderTasks.leading {
		r.leaderTasks.LimitHistory(r.node.HistoryLimit())
	}
	if len(r.leaderTasks.queries) > 0 {
		r.serveQueries(now)
	}
	r.proposeLeaderTasks(now)
}
