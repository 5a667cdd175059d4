package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// Request is one client's update. Update is encoded once and never changed.
type Request struct {
	Update []byte
	Err    error // the result of Admit for Update
	Tag    any
	// NeedsVersion is the lowest version of the cluster in which every node can execute Update.
	NeedsVersion byte
	Functions    []string // the user functions that Update calls

	queuedAt core.Time // time of the first Flush that left it in the queue; 0 before
}

// Admit validates an update. It may be called on any goroutine, and should be: it reads the
// whole update, and a large one would keep the owner of the Replica from renewing the lease.
func (r *Replica) Admit(update []byte) error { return r.sm.Admit(update) }

// queue holds the updates that wait for a free slot in the master's pipeline, oldest first.
type queue struct {
	requests []Request
	bytes    int // total size of their updates
	// refusing is set once an update was refused since the last Flush. Later updates are then
	// refused too, even smaller ones that would fit: hosts promise that no request is executed
	// behind a refusal on the same connection.
	refusing bool
}

// push appends a request, or returns false if the queue refuses it.
func (q *queue) push(req Request, l *Limits) bool {
	q.refusing = q.refusing || len(q.requests) >= l.Updates || q.bytes+len(req.Update) > l.Bytes
	if q.refusing {
		return false
	}
	q.requests = append(q.requests, req)
	q.bytes += len(req.Update)
	return true
}

// stamp sets queuedAt of the requests that arrived since the last Flush.
func (q *queue) stamp(now core.Time) {
	for k := len(q.requests) - 1; k >= 0 && q.requests[k].queuedAt == 0; k-- {
		q.requests[k].queuedAt = now
	}
}

// proposal is a proposed value: a batch of updates whose clients wait for answers.
type proposal struct {
	core.Proposed
	tags       []any     // of the requests, in the order of the batch
	proposedAt core.Time // when it was proposed first
}

// proposals indexes the unanswered proposals by request id and by instance.
type proposals struct {
	lastID     core.RequestID // the newest id given out, to a proposal or to an operator's order
	firstID    core.RequestID // no proposal has a lower id
	byID       map[core.RequestID]*proposal
	byInstance map[core.Instance]*proposal
}

func (ps *proposals) init() {
	ps.byID = map[core.RequestID]*proposal{}
	ps.byInstance = map[core.Instance]*proposal{}
}

// assignInstance records in which instance and ballot the node has proposed a value.
func (ps *proposals) assignInstance(p core.Proposed) {
	if prop := ps.byID[p.RequestID]; prop != nil {
		prop.Proposed = p
		ps.byInstance[p.Instance] = prop
	}
}

// remove removes and returns a proposal; nil if it is answered already.
func (ps *proposals) remove(id core.RequestID) *proposal {
	prop := ps.byID[id]
	if prop != nil {
		delete(ps.byID, id)
		delete(ps.byInstance, prop.Instance)
	}
	return prop
}

// oldest returns the proposal that has waited longest, nil if there is none.
func (ps *proposals) oldest() *proposal {
	for ; ps.firstID <= ps.lastID; ps.firstID++ {
		if prop := ps.byID[ps.firstID]; prop != nil {
			return prop
		}
	}
	return nil
}

// Submit takes in a client's update; its Answer comes out of a Flush.
func (r *Replica) Submit(req Request) {
	if r.cfg.ReadOnly {
		r.answer(Response{Tag: req.Tag, Err: ErrReadOnly})
		return
	}
	if !r.node.AcceptsRequests() {
		r.answer(Response{Tag: req.Tag, Err: ErrNotMaster})
		return
	}
	if req.Err != nil {
		r.answer(Response{Tag: req.Tag, Err: req.Err})
		return
	}
	if version, _ := r.node.Version(); version < req.NeedsVersion {
		r.answer(Response{Tag: req.Tag, Err: ErrOldVersion})
		return
	}
	if err := r.checkCalls(req.Functions); err != nil {
		r.answer(Response{Tag: req.Tag, Err: err})
		return
	}
	if r.space.low && r.sm.Grows(req.Update) {
		r.answer(Response{Tag: req.Tag, Err: ErrDiskFull})
		return
	}
	if !r.queue.push(req, &r.cfg.Limits) {
		r.answer(Response{Tag: req.Tag, Err: ErrBusy})
	}
}

// checkCalls says why an update that calls these functions must not enter the log now. A new master
// that can't tell yet is busy, so that clients try again by themselves.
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

// propose batches the queued updates into values and proposes them while the master's pipeline
// has free slots. It never waits for a batch to fill.
func (r *Replica) propose(now core.Time) {
	for len(r.queue.requests) > 0 && r.mayPropose() {
		k, bytes := r.queue.batch(r.log.StepBytes(core.MaxBatchBytes))
		if !r.node.Fits(core.BatchBytes(k, bytes)) {
			return
		}
		prop, value := r.nextProposal(k, bytes)
		prop.proposedAt = now
		r.proposals.byID[prop.RequestID] = prop
		r.counts.batches++
		r.counts.updates += uint64(len(prop.tags))
		r.step(now, core.Propose{RequestID: prop.RequestID, Value: value})
	}
}

// mayPropose reports whether pipeline, memory and log can take another batch.
func (r *Replica) mayPropose() bool { return r.node.FreeSlots() > 0 && !r.memoryFull && !r.congested() }

// failLateQueue refuses all queued updates once the oldest has waited for a lease period, so
// that their clients can retry. The younger ones are refused too, since none may overtake it.
func (r *Replica) failLateQueue(now core.Time) {
	r.queue.stamp(now)
	if now >= r.queueDue() {
		r.failQueue(ErrBusy)
	}
}

// queueDue is when failLateQueue has something to answer.
func (r *Replica) queueDue() core.Time {
	if len(r.queue.requests) == 0 {
		return core.Never
	}
	return r.queue.requests[0].queuedAt.Add(r.cfg.Core.LeasePeriod)
}

// failLateProposals gives ErrOutcomeUnknown to updates proposed one and a half lease periods ago.
// They are chosen, or the master would have stepped down. But a new master whose memory is
// full executes a backlog slowly, and without this bound their clients would wait for all of it.
func (r *Replica) failLateProposals(now core.Time) {
	for now >= r.proposalsDue() {
		r.failProposal(r.proposals.remove(r.proposals.oldest().RequestID), ErrOutcomeUnknown)
	}
}

// failCovered fails the proposals whose instances an installed snapshot covers: this node
// never applies those instances, so it has no results for them.
func (r *Replica) failCovered(through core.Instance) {
	for t := r.proposals.firstID; t <= r.proposals.lastID; t++ {
		if prop := r.proposals.byID[t]; prop != nil && prop.Instance != 0 && prop.Instance <= through {
			r.failProposal(r.proposals.remove(t), ErrOutcomeUnknown)
		}
	}
}

// proposalsDue is when failLateProposals has something to answer.
func (r *Replica) proposalsDue() core.Time {
	prop := r.proposals.oldest()
	if prop == nil {
		return core.Never
	}
	return prop.proposedAt.Add(r.cfg.Core.LeasePeriod * 3 / 2)
}

// failQueue answers every update that was not proposed.
func (r *Replica) failQueue(err error) {
	for _, req := range r.queue.requests {
		r.answer(Response{Tag: req.Tag, Err: err})
	}
	clear(r.queue.requests)
	r.queue.requests = r.queue.requests[:0]
	r.queue.bytes = 0
}

// batch returns how many updates at the head of the queue form the next value, and their size.
// The first update is included even if it exceeds maxBytes.
func (q *queue) batch(maxBytes int) (k, bytes int) {
	for ; k < min(len(q.requests), core.MaxBatchUpdates); k++ {
		n := len(q.requests[k].Update)
		if k > 0 && bytes+n > maxBytes {
			break
		}
		bytes += n
	}
	return k, bytes
}

// nextProposal removes the first k updates from the queue and encodes them as one value.
func (r *Replica) nextProposal(k, bytes int) (*proposal, core.Value) {
	updates := make([][]byte, k)
	tags := make([]any, k)
	for j, req := range r.queue.requests[:k] {
		updates[j], tags[j] = req.Update, req.Tag
	}
	r.queue.bytes -= bytes
	left := copy(r.queue.requests, r.queue.requests[k:])
	clear(r.queue.requests[left:])
	r.queue.requests = r.queue.requests[:left]
	r.proposals.lastID++
	return &proposal{Proposed: core.Proposed{RequestID: r.proposals.lastID}, tags: tags}, r.node.Batch(updates)
}

// failUnlessAccepting refuses the queued updates and linearizable reads once the node accepts no
// more requests. None of them was proposed, so clients can safely send them elsewhere.
func (r *Replica) failUnlessAccepting() {
	if r.node.AcceptsRequests() {
		return
	}
	r.failQueue(ErrNotMaster)
	r.failLeaseReads(ErrNotMaster)
}

// failProposal answers every request of a proposal with an error. The proposal may be nil.
func (r *Replica) failProposal(prop *proposal, err error) {
	if prop == nil {
		return
	}
	for _, tag := range prop.tags {
		r.answer(Response{Tag: tag, Err: err})
	}
}

func failureError(reason core.FailureReason) error {
	if reason == core.NotMaster {
		return ErrNotMaster
	}
	return ErrOutcomeUnknown
}
