package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// Request is a client update passed to Submit or Forward. Update holds the encoded update and must
// not be modified afterwards.
type Request struct {
	Update []byte
	Err    error // validation error that Validate returned for Update, or nil
	Tag    any
	// NeedsVersion is the minimum cluster protocol version required to execute Update.
	NeedsVersion byte
	Functions    []string // names of the user functions that Update calls
	// Demand identifies the client and estimates the cost of the update. Submit ignores its deadline.
	Demand core.Demand

	queuedAt core.Time // time from which the wait counts, or 0 until the next Flush sets it
	ticket   admission.Ticket
	// session and sequence identify a forwarded update in the master's queue. Such an update has no
	// Tag, because its origin responds to the client.
	session    *session
	sequence   uint64
	receivedAt core.Time // set only for a forwarded update
}

// Validate checks an update from a client of this node, and returns ErrSizeLimit or the error of the state machine.
// It is safe for concurrent use and should not be called on the goroutine that owns the Replica, because validating a
// large update could delay lease renewal.
func (r *Replica) Validate(update []byte) error {
	if err := r.sm.Validate(update); err != nil {
		return err
	}
	return r.sizeLimiter.check(update)
}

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

// proposer batches the queued updates into proposals, and tracks those until they are applied.
type proposer struct {
	activityBase
	queue queue // updates waiting for a free slot in the pipeline

	lastID  core.RequestID // last ID assigned to a proposal or an admin request
	firstID core.RequestID // lower bound on the IDs of pending proposals
	// byID and byInstance index the pending proposals.
	byID       map[core.RequestID]*proposal
	byInstance map[core.Instance]*proposal

	batches, updates uint64 // numbers proposed since startup
}

func (p *proposer) init(core.Time) {
	p.byID = map[core.RequestID]*proposal{}
	p.byInstance = map[core.Instance]*proposal{}
	p.queue.init(&p.r.cfg.Limits)
}

// tick proposes the queued updates and fails the late ones. The state machine's timer-driven updates
// and client updates take turns at being proposed first, so that neither can starve the other.
func (p *proposer) tick(now core.Time) {
	p.setPause(now)
	if p.r.leaderTasks.proposalID != p.lastID {
		p.r.leaderTasks.propose(now)
	}
	p.propose(now)
	if now >= p.shedDue(now) {
		p.queue.scheduler.Shed(now, func(req Request) core.Time { return req.receivedAt },
			func(req Request) { p.r.sessions.setStatus(&req, ErrBusy) })
	}
	p.failLateQueue(now)
	p.failLateProposals(now)
}

func (p *proposer) due(now core.Time) core.Time {
	admitAt := max(now, min(p.pauseDue(), p.shedDue(now)))
	if p.queue.scheduler.Ready() { // the end of this Flush has made more work possible
		admitAt = now
	}
	return min(admitAt, p.queueDue(), p.proposalsDue())
}

// shedDue returns the time at which to refuse the updates that cannot meet their deadlines, or core.Never.
// The updates of a master that does not serve yet are still waiting for the election.
func (p *proposer) shedDue(now core.Time) core.Time {
	if now >= p.r.node.LeaseEnd() {
		return core.Never
	}
	return p.queue.scheduler.ShedDue()
}

func (p *proposer) describe(_ core.Time, s *Status) {
	s.Queued = p.queue.len()
	s.Batches = p.batches
	s.Updates = p.updates
}

// newID allocates the ID of a proposal or an admin request.
func (p *proposer) newID() core.RequestID {
	p.lastID++
	return p.lastID
}

// add makes prop a pending proposal, and returns the ID that it assigns.
func (p *proposer) add(now core.Time, prop *proposal) core.RequestID {
	prop.RequestID = p.newID()
	prop.proposedAt = now
	p.byID[prop.RequestID] = prop
	return prop.RequestID
}

// assignInstance records the instance and ballot in which the Node proposed a value.
func (p *proposer) assignInstance(proposed core.Proposed) {
	if prop := p.byID[proposed.RequestID]; prop != nil {
		assert(prop.Instance == 0 || prop.Instance == proposed.Instance, "a proposal keeps its instance")
		prop.Proposed = proposed
		p.byInstance[proposed.Instance] = prop
	}
}

// end removes and returns the proposal with the given ID, and frees its part of the window.
// It returns nil if the proposal has already been completed.
func (p *proposer) end(id core.RequestID) *proposal {
	prop := p.byID[id]
	if prop == nil {
		return nil
	}
	delete(p.byID, id)
	delete(p.byInstance, prop.Instance)
	for _, t := range prop.tickets {
		p.queue.scheduler.Done(t)
	}
	return prop
}

// oldest returns the oldest pending proposal, or nil if there is none.
func (p *proposer) oldest() *proposal {
	for ; p.firstID <= p.lastID; p.firstID++ {
		if prop := p.byID[p.firstID]; prop != nil {
			return prop
		}
	}
	assert(len(p.byID) == 0, "no pending proposal has an ID below firstID")
	assert(len(p.byInstance) == 0, "only pending proposals are indexed by instance")
	return nil
}

// Submit queues a client update for replication. A later Flush returns its Response. Only the
// master accepts the update. Updates with the same Demand.Conn are executed in order.
func (r *Replica) Submit(req Request) {
	if err := r.proposer.enqueue(req); err != nil {
		r.respond(Response{Tag: req.Tag, Err: err})
	}
}

// enqueue adds an update to the master's queue, or returns the reason why it is refused.
func (p *proposer) enqueue(req Request) error {
	if p.r.cfg.ReadOnly {
		return ErrReadOnly
	}
	if !p.r.node.AcceptsRequests() || p.r.Reopening() {
		return ErrNotMaster
	}
	if req.Err != nil {
		return req.Err
	}
	if version, _ := p.r.node.Version(); version < req.NeedsVersion {
		return ErrOldVersion
	}
	if err := p.checkCalls(req.Functions); err != nil {
		return err
	}
	if p.r.space.low && p.r.sm.Grows(req.Update) {
		return p.r.space.diskFullError()
	}
	if !p.queue.push(req, &p.r.cfg.Limits) {
		return ErrBusy
	}
	return nil
}

// checkCalls returns an error if an update that calls the given user functions must not be proposed
// now. If a new master has not yet learned which functions its peers support, the error wraps
// ErrBusy so that clients retry automatically.
func (p *proposer) checkCalls(functions []string) error {
	for _, name := range functions {
		switch err := p.r.node.CheckCall(name); {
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
func (p *proposer) propose(now core.Time) {
	p.queue.scheduler.Discount = p.discount(now)
	p.queue.admitWaiting(now)
	for len(p.queue.requests) > 0 && p.mayPropose() && !p.r.leaderTasks.HoldsUpdates() {
		k, bytes := p.queue.batch(p.r.limit(rare.BatchUpdates, core.MaxBatchUpdates), p.r.log.StepBytes(core.MaxBatchBytes))
		assert(k > 0, "a batch includes the first update")
		stamp := p.r.clock.logTime(now)
		size := core.BatchBytes(k, bytes)
		runs := forwardedRuns(p.queue.requests[:k])
		if len(runs) > 0 {
			size += core.ForwardedBytes(len(runs))
		} else if stamp != 0 {
			size += core.StampBytes
		}
		if !p.r.node.Fits(size) {
			return
		}
		prop, updates := p.nextProposal(k, bytes)
		p.batches++
		p.updates += uint64(k)
		value := p.encode(stamp, runs, updates)
		assert(len(value) == size, "a batch has the size for which the pipeline has capacity")
		p.r.step(now, core.Propose{RequestID: p.add(now, prop), Value: value})
		p.r.leaderTasks.Proposed(prop.Instance, updates)
		if len(runs) > 0 {
			p.r.sessions.noteBatch(prop.Instance)
		}
	}
}

// mayPropose reports whether the pipeline, the state machine and the log have capacity for another
// batch.
func (p *proposer) mayPropose() bool {
	return p.r.node.FreeSlots() > 0 && !p.r.memoryFull() && !p.r.congested()
}

// mayProposeBytes is like mayPropose for a value of the given size.
func (p *proposer) mayProposeBytes(size int) bool { return p.mayPropose() && p.r.node.Fits(size) }

// failLateQueue fails all queued updates with ErrBusy once the master has made no progress with them
// for the disk timeout, so that their clients can retry. Newer updates fail too, because they must
// not overtake the oldest one. An update that only waits for its turn does not time out.
func (p *proposer) failLateQueue(now core.Time) {
	p.queue.stamp(now)
	if now >= p.queueDue() {
		p.failQueue(ErrBusy)
	}
}

// queueDue returns the time at which the queued updates time out, or core.Never if the queue is
// empty.
func (p *proposer) queueDue() core.Time {
	if p.queue.len() == 0 {
		return core.Never
	}
	return p.queue.stalledSince().Add(p.r.node.DiskTimeout())
}

// failLateProposals fails proposals that are older than one and a half disk timeouts with
// ErrOutcomeUnknown. Such a proposal is usually chosen but not yet applied, for example because a
// new master with full memory is slowly applying a backlog. The timeout saves clients from waiting
// for the entire backlog.
func (p *proposer) failLateProposals(now core.Time) {
	for now >= p.proposalsDue() {
		p.fail(p.end(p.oldest().RequestID), ErrOutcomeUnknown)
	}
}

// failCovered fails the proposals whose instances are covered by an installed snapshot. This node
// never applies those instances, so it has no results for them.
func (p *proposer) failCovered(through core.Instance) {
	for t := p.firstID; t <= p.lastID; t++ {
		if prop := p.byID[t]; prop != nil && prop.Instance != 0 && prop.Instance <= through {
			p.fail(p.end(t), ErrOutcomeUnknown)
		}
	}
}

// proposalsDue returns the time at which the oldest proposal times out, or core.Never if there is
// none.
func (p *proposer) proposalsDue() core.Time {
	prop := p.oldest()
	if prop == nil {
		return core.Never
	}
	return prop.proposedAt.Add(p.r.node.DiskTimeout() * 3 / 2)
}

// failQueue fails all queued updates with err. None of them has been proposed.
func (p *proposer) failQueue(err error) {
	p.queue.removeFunc(func(req Request) bool {
		if req.session != nil {
			p.r.sessions.setStatus(&req, err)
		} else {
			p.r.respond(Response{Tag: req.Tag, Err: err})
		}
		return true
	})
}

// failAll fails all queued and proposed updates, because the Replica is about to be reopened.
func (p *proposer) failAll() {
	p.failQueue(ErrNotMaster)
	for prop := p.oldest(); prop != nil; prop = p.oldest() {
		p.fail(p.end(prop.RequestID), ErrOutcomeUnknown)
	}
}

// batch returns the number and total size of the updates at the head of the queue that form the
// next value. The first update is always included, even if it exceeds maxBytes.
//
// A batch also ends when its undiscounted cost reaches the window, because the state machine limits
// the size of the results of one instance.
func (q *queue) batch(maxUpdates, maxBytes int) (k, bytes int) {
	var cost int64
	for ; k < min(len(q.requests), maxUpdates) && cost < q.scheduler.Window; k++ {
		n := len(q.requests[k].Update)
		if k > 0 && bytes+n > maxBytes {
			break
		}
		bytes += n
		cost += int64(q.requests[k].Demand.Cost)
	}
	return k, bytes
}

// nextProposal removes the first k updates from the queue, whose total size is bytes.
func (p *proposer) nextProposal(k, bytes int) (*proposal, [][]byte) {
	updates := make([][]byte, k)
	tickets := make([]admission.Ticket, k)
	var clients []client
	if p.queue.requests[0].session == nil {
		clients = make([]client, 0, k)
	}
	for j := range k {
		req := &p.queue.requests[j]
		updates[j] = req.Update
		tickets[j] = req.ticket
		if req.session == nil {
			clients = append(clients, client{tag: req.Tag, index: j})
		} else {
			assert(req.session.ballot == p.r.node.Ballot(),
				"an update is proposed only in the ballot for which it was forwarded")
			req.session.noteProposed(req.sequence)
		}
	}
	p.queue.bytes -= bytes
	p.queue.requests = slices.Delete(p.queue.requests, 0, k)
	return &proposal{clients: clients, tickets: tickets}, updates
}

func (p *proposer) encode(stamp core.WallTime, runs []core.ForwardedRun, updates [][]byte) core.Value {
	if len(runs) > 0 {
		return core.ForwardedValue(p.r.sessions.ballot, stamp, runs, updates)
	}
	return p.r.node.Batch(stamp, updates)
}

// failUnlessAccepting fails all queued updates and linearizable reads with ErrNotMaster if the node
// no longer accepts requests. None of them has been proposed, so clients can safely retry on
// another node.
func (r *Replica) failUnlessAccepting(core.Time) {
	if r.node.AcceptsRequests() {
		return
	}
	r.proposer.failQueue(ErrNotMaster)
	r.reader.failAll(&r.reader.masterReads, ErrNotMaster)
}

// fail fails every request in a proposal with err. It does nothing if prop is nil.
func (p *proposer) fail(prop *proposal, err error) {
	if prop == nil {
		return
	}
	for _, c := range prop.clients {
		p.r.respond(Response{Tag: c.tag, Err: err})
	}
}

func failureError(reason core.FailureReason) error {
	if reason == core.NotMaster {
		return ErrNotMaster
	}
	return ErrOutcomeUnknown
}

// respondToApplied responds to the clients whose updates were proposed in the given instance, and
// removes their results from e.
//
// If the chosen entry has a different ballot than the proposal, the clients receive
// ErrOutcomeUnknown even if the values are identical. A client of another master may have sent the
// same update, and reporting success to both clients would acknowledge two updates when only one
// was executed.
func (p *proposer) respondToApplied(now core.Time, e *appliedInstance) {
	prop := p.byInstance[e.instance]
	if prop == nil {
		return
	}
	if prop.Ballot == e.ballot {
		p.noteApplied(now, prop, e.work)
	}
	p.end(prop.RequestID)
	if e.results == nil || prop.Ballot != e.ballot {
		p.fail(prop, ErrOutcomeUnknown)
		return
	}
	for _, c := range prop.clients {
		response := e.response(c.index)
		response.Tag = c.tag
		p.r.respond(response)
		e.results[c.index] = nil
	}
}
