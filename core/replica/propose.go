package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
)

// Request is a client update passed to Submit or Forward. Update holds the encoded update and must
// not be modified afterwards.
type Request struct {
	Update []byte
	Err    error // validation error that Admit returned for Update, or nil
	Tag    any
	// NeedsVersion is the minimum cluster protocol version required to execute Update.
	NeedsVersion byte
	Functions    []string // names of the user functions that Update calls
	// Demand identifies the client and estimates the cost of the update.
	Demand core.Demand

	queuedAt core.Time // time from which the wait counts, or 0 until the next Flush sets it
	ticket   admission.Ticket
	// session and sequence identify a forwarded update in the master's queue. Such an update has no
	// Tag, because its origin responds to the client.
	session  *session
	sequence uint64
}

// Admit validates an update. It is safe for concurrent use and should not be called on the
// goroutine that owns the Replica, because validating a large update could delay lease renewal.
func (r *Replica) Admit(update []byte) error { return r.sm.Admit(update) }

// proposal is a proposed batch of updates whose clients are waiting for responses.
type proposal struct {
	core.Proposed
	clients    []client           // requests from Submit, in batch order
	tickets    []admission.Ticket // one for each update of a client batch
	proposedAt core.Time          // time at which the batch was first proposed
}

// client is a request from Submit, and the position of its update in a batch.
type client struct {
	tag   any
	index int
}

// proposals indexes the pending proposals by request ID and by instance.
type proposals struct {
	lastID     core.RequestID // last ID assigned to a proposal or an admin request
	firstID    core.RequestID // lower bound on the IDs of pending proposals
	byID       map[core.RequestID]*proposal
	byInstance map[core.Instance]*proposal
}

func (ps *proposals) init() {
	ps.byID = map[core.RequestID]*proposal{}
	ps.byInstance = map[core.Instance]*proposal{}
}

// assignInstance records the instance and ballot in which the Node proposed a value.
func (ps *proposals) assignInstance(p core.Proposed) {
	if prop := ps.byID[p.RequestID]; prop != nil {
		prop.Proposed = p
		ps.byInstance[p.Instance] = prop
	}
}

// endProposal removes and returns the proposal with the given ID, and frees its part of the window.
// It returns nil if the proposal has already been completed.
func (r *Replica) endProposal(id core.RequestID) *proposal {
	prop := r.proposals.byID[id]
	if prop == nil {
		return nil
	}
	delete(r.proposals.byID, id)
	delete(r.proposals.byInstance, prop.Instance)
	for _, t := range prop.tickets {
		r.queue.scheduler.Done(t)
	}
	return prop
}

// oldest returns the oldest pending proposal, or nil if there is none.
func (ps *proposals) oldest() *proposal {
	for ; ps.firstID <= ps.lastID; ps.firstID++ {
		if prop := ps.byID[ps.firstID]; prop != nil {
			return prop
		}
	}
	return nil
}

// Submit queues a client update for replication. A later Flush returns its Response. Only the
// master accepts the update. Updates with the same Demand.Conn are executed in order.
func (r *Replica) Submit(req Request) {
	if err := r.enqueue(req); err != nil {
		r.respond(Response{Tag: req.Tag, Err: err})
	}
}

// enqueue adds an update to the master's queue, or returns the reason why it is refused.
func (r *Replica) enqueue(req Request) error {
	if r.cfg.ReadOnly {
		return ErrReadOnly
	}
	if !r.node.AcceptsRequests() || r.Reopening() {
		return ErrNotMaster
	}
	if req.Err != nil {
		return req.Err
	}
	if version, _ := r.node.Version(); version < req.NeedsVersion {
		return ErrOldVersion
	}
	if err := r.checkCalls(req.Functions); err != nil {
		return err
	}
	if r.space.low && r.sm.Grows(req.Update) {
		return r.diskFullError()
	}
	if !r.queue.push(req, &r.cfg.Limits) {
		return ErrBusy
	}
	return nil
}

// checkCalls returns an error if an update that calls the given user functions must not be proposed
// now. If a new master has not yet learned which functions its peers support, the error wraps
// ErrBusy so that clients retry automatically.
func (r *Replica) checkCalls(functions []string) error {
	for _, name := range functions {
		switch err := r.node.CheckCall(name); {
		case errors.Is(err, core.ErrFunctionsUnknown):
			return fmt.Errorf("%w: %w", ErrBusy, err)
		case err != nil:
			return err
		}
	}
	return nil
}

// propose batches the queued updates into values and proposes them as long as the master's pipeline
// has free slots. It never waits for a batch to fill up.
func (r *Replica) propose(now core.Time) {
	r.queue.scheduler.Discount = r.discount(now)
	r.queue.admitWaiting(now)
	for len(r.queue.requests) > 0 && r.mayPropose() && !r.leaderTasks.HoldsUpdates() {
		k, bytes := r.queue.batch(r.log.StepBytes(core.MaxBatchBytes))
		stamp := r.logTime(now)
		size := core.BatchBytes(k, bytes)
		runs := forwardedRuns(r.queue.requests[:k])
		if len(runs) > 0 {
			size += core.ForwardedBytes(len(runs))
		} else if stamp != 0 {
			size += core.StampBytes
		}
		if !r.node.Fits(size) {
			return
		}
		prop, value := r.nextProposal(k, bytes, stamp, runs)
		prop.proposedAt = now
		r.proposals.byID[prop.RequestID] = prop
		r.counts.batches++
		r.counts.updates += uint64(k)
		r.step(now, core.Propose{RequestID: prop.RequestID, Value: value})
		if len(runs) > 0 {
			r.sessions.lastBatch = max(r.sessions.lastBatch, prop.Instance)
		}
	}
}

// mayPropose reports whether the pipeline, the state machine and the log have capacity for another
// batch.
func (r *Replica) mayPropose() bool { return r.node.FreeSlots() > 0 && !r.memoryFull && !r.congested() }

// failLateQueue fails all queued updates with ErrBusy once the master has made no progress with them
// for the disk timeout, so that their clients can retry. Newer updates fail too, because they must
// not overtake the oldest one. An update that only waits for its turn does not time out.
func (r *Replica) failLateQueue(now core.Time) {
	r.queue.stamp(now)
	if now >= r.queueDue() {
		r.failQueue(ErrBusy)
	}
}

// queueDue returns the time at which the queued updates time out, or core.Never if the queue is
// empty.
func (r *Replica) queueDue() core.Time {
	if r.queue.len() == 0 {
		return core.Never
	}
	return r.queue.stalledSince().Add(r.node.DiskTimeout())
}

// failLateProposals fails proposals that are older than one and a half disk timeouts with
// ErrOutcomeUnknown. Such a proposal is usually chosen but not yet applied, for example because a
// new master with full memory is slowly applying a backlog. The timeout saves clients from waiting
// for the entire backlog.
func (r *Replica) failLateProposals(now core.Time) {
	for now >= r.proposalsDue() {
		r.failProposal(r.endProposal(r.proposals.oldest().RequestID), ErrOutcomeUnknown)
	}
}

// failCovered fails the proposals whose instances are covered by an installed snapshot. This node
// never applies those instances, so it has no results for them.
func (r *Replica) failCovered(through core.Instance) {
	for t := r.proposals.firstID; t <= r.proposals.lastID; t++ {
		if prop := r.proposals.byID[t]; prop != nil && prop.Instance != 0 && prop.Instance <= through {
			r.failProposal(r.endProposal(t), ErrOutcomeUnknown)
		}
	}
}

// proposalsDue returns the time at which the oldest proposal times out, or core.Never if there is
// none.
func (r *Replica) proposalsDue() core.Time {
	prop := r.proposals.oldest()
	if prop == nil {
		return core.Never
	}
	return prop.proposedAt.Add(r.node.DiskTimeout() * 3 / 2)
}

// failQueue fails all queued updates with err. None of them has been proposed.
func (r *Replica) failQueue(err error) {
	r.queue.removeFunc(func(req Request) bool {
		if req.session != nil {
			r.setStatus(&req, err)
		} else {
			r.respond(Response{Tag: req.Tag, Err: err})
		}
		return true
	})
}

// batch returns the number and total size of the updates at the head of the queue that form the
// next value. The first update is always included, even if it exceeds maxBytes.
//
// A batch also ends when its undiscounted cost reaches the window, because the state machine limits
// the size of the results of one instance.
func (q *queue) batch(maxBytes int) (k, bytes int) {
	var cost int64
	for ; k < min(len(q.requests), core.MaxBatchUpdates) && cost < q.scheduler.Window; k++ {
		n := len(q.requests[k].Update)
		if k > 0 && bytes+n > maxBytes {
			break
		}
		bytes += n
		cost += int64(q.requests[k].Demand.Cost)
	}
	return k, bytes
}

// nextProposal removes the first k updates from the queue and encodes them as one value.
func (r *Replica) nextProposal(k, bytes int, stamp core.WallTime, runs []core.ForwardedRun) (*proposal, core.Value) {
	updates := make([][]byte, k)
	tickets := make([]admission.Ticket, k)
	var clients []client
	if len(runs) == 0 {
		clients = make([]client, 0, k)
	}
	for j := range k {
		req := &r.queue.requests[j]
		updates[j] = req.Update
		tickets[j] = req.ticket
		if req.session == nil {
			clients = append(clients, client{tag: req.Tag, index: j})
		}
	}
	r.queue.bytes -= bytes
	r.queue.requests = slices.Delete(r.queue.requests, 0, k)
	r.proposals.lastID++
	prop := &proposal{Proposed: core.Proposed{RequestID: r.proposals.lastID}, clients: clients, tickets: tickets}
	if len(runs) > 0 {
		return prop, core.ForwardedValue(r.sessions.ballot, stamp, runs, updates)
	}
	return prop, r.node.Batch(stamp, updates)
}

// failUnlessAccepting fails all queued updates and linearizable reads with ErrNotMaster if the node
// no longer accepts requests. None of them has been proposed, so clients can safely retry on
// another node.
func (r *Replica) failUnlessAccepting() {
	if r.node.AcceptsRequests() {
		return
	}
	r.failQueue(ErrNotMaster)
	r.failAllReads(&r.leaseReads, ErrNotMaster)
}

// failProposal fails every request in a proposal with err. It does nothing if prop is nil.
func (r *Replica) failProposal(prop *proposal, err error) {
	if prop == nil {
		return
	}
	for _, c := range prop.clients {
		r.respond(Response{Tag: c.tag, Err: err})
	}
}

func failureError(reason core.FailureReason) error {
	if reason == core.NotMaster {
		return ErrNotMaster
	}
	return ErrOutcomeUnknown
}
