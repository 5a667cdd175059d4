package replica

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
)

// queue holds the updates that the master has not proposed yet, from its own clients and from other
// nodes.
//
//	push --> scheduler: fair order, limited window --> requests: FIFO --> batches
type queue struct {
	scheduler admission.Scheduler[Request]
	// waitingSince is the time since which updates have been waiting in the scheduler without any
	// batch being applied. It is 0 until the next Flush sets it.
	waitingSince core.Time
	advances     uint64 // see Replica.QueueAdvances
	// pauseUntil is the end of the pause that proposer.noteApplied has last extended, at pausedAt.
	pausedAt, pauseUntil core.Time
	awaitCheckpointUntil core.Time // see proposer.costlyPauseEnd

	requests []Request // admitted updates that wait for a free slot in the pipeline, oldest first
	bytes    int       // total size of requests
	// refusing lists the connections for which an update from Submit has been refused since the
	// last Flush. Their later updates are refused too, even if they would fit. A request must not be
	// executed after an earlier one on the same connection was refused.
	refusing map[uint64]bool
}

// These constants define the result of proposer.discount.
const (
	discountStep = 500 * time.Millisecond
	maxDiscount  = 8
)

// discount returns the admission.Scheduler.Discount, which grows with the time for which the oldest
// proposal has been waiting for a quorum.
//
// The master completes at most one window per round trip. If a sync takes seconds, a fixed window would
// limit it to about a hundred transactions per second while its CPU is idle. The size of an update is
// not discounted, because more bytes in flight would further delay a slow disk or network.
func (p *proposer) discount(now core.Time) int64 {
	oldest := p.oldest()
	if oldest == nil || oldest.Instance <= p.r.node.Commit() {
		return 1
	}
	return min(1+int64(now.Sub(oldest.proposedAt)/discountStep), maxDiscount)
}

func (q *queue) init(l *Limits) {
	q.scheduler.Window = int64(l.Window)
	q.refusing = map[uint64]bool{}
}

func (q *queue) len() int { return len(q.requests) + q.scheduler.Waiting().Updates }

// push adds a request to the queue. It returns false if the request is refused.
func (q *queue) push(req Request, l *Limits) bool {
	ordered := req.session == nil
	if ordered && q.refusing[req.Demand.Conn] {
		return false
	}
	bytes := q.bytes + q.scheduler.Waiting().Bytes + len(req.Update)
	if q.len() >= l.Updates || bytes > l.Bytes || q.scheduler.OverShare(req.Demand.Client, l.backlog()) {
		if ordered {
			q.refusing[req.Demand.Conn] = true
		}
		return false
	}
	update := admission.Update{Demand: req.Demand, Bytes: len(req.Update), Ordered: ordered}
	ticket, admitted := q.scheduler.TryAdmit(update)
	if !admitted {
		q.scheduler.Push(update, req)
		return true
	}
	req.ticket = ticket
	q.append(req)
	return true
}

func (l *Limits) backlog() admission.Backlog {
	return admission.Backlog{Updates: l.Updates, Bytes: l.Bytes}
}

func (q *queue) append(req Request) {
	q.requests = append(q.requests, req)
	q.bytes += len(req.Update)
}

// admitWaiting admits as many waiting updates as the scheduler allows.
func (q *queue) admitWaiting(now core.Time) {
	q.stamp(now)
	for {
		req, ticket, ok := q.scheduler.Next()
		if !ok {
			return
		}
		req.ticket = ticket
		req.queuedAt = q.waitingSince
		q.append(req)
	}
}

// stamp starts the timeouts of the requests that arrived since the last Flush.
func (q *queue) stamp(now core.Time) {
	for k := len(q.requests) - 1; k >= 0 && q.requests[k].queuedAt == 0; k-- {
		q.requests[k].queuedAt = now
	}
	switch {
	case q.scheduler.Waiting().Updates == 0:
		q.waitingSince = 0
	case q.waitingSince == 0:
		q.waitingSince = now
	}
}

// stalledSince returns the time since which the queue, which must not be empty, has made no
// progress.
func (q *queue) stalledSince() core.Time {
	since := core.Never
	if len(q.requests) > 0 {
		since = q.requests[0].queuedAt
	}
	if q.scheduler.Waiting().Updates > 0 {
		since = min(since, q.waitingSince)
	}
	return since
}

// setPause makes the scheduler and the leader tasks observe the current pause.
func (p *proposer) setPause(now core.Time) {
	p.r.leaderTasks.DeferCostly(p.costlyPauseEnd())
	switch {
	case now < p.queue.pauseUntil:
		p.queue.scheduler.Pause = p.pause(now)
	case now < p.costlyPauseEnd():
		p.queue.scheduler.Pause = admission.PauseCostly
	default:
		p.queue.scheduler.Pause = admission.PauseNone
	}
}

// pauseDue returns the time at which waiting updates may be admitted after a pause, or Never.
func (p *proposer) pauseDue() core.Time {
	switch q := &p.queue; {
	case q.scheduler.Pause == admission.PauseNone || q.scheduler.Waiting().Updates == 0:
		return core.Never
	case q.scheduler.Pause == admission.PauseBulk:
		return q.pauseUntil
	default:
		return p.costlyPauseEnd()
	}
}

// checkpointPauseFactor limits how long a checkpoint prolongs the pause after a costly update, as a multiple of
// the time that the update has taken.
const checkpointPauseFactor = 8

// costlyPauseEnd returns the end of the pause for costly updates, which is longer during a checkpoint. Such an
// update can fill a memtable by itself, and all other updates would then wait for the rest of the checkpoint.
func (p *proposer) costlyPauseEnd() core.Time {
	if p.r.checkpointer.immutable == 0 {
		return p.queue.pauseUntil
	}
	return max(p.queue.pauseUntil, p.queue.awaitCheckpointUntil)
}

// pause returns the updates that may use only half of the master's time.
//
// Without a pause for costly updates, one client could keep every node applying them without interruption,
// and each request of another client would wait for a whole such update. While a follower lags, the pause
// covers all bulk updates. It is never longer, because one sick node would otherwise stall the cluster.
func (p *proposer) pause(now core.Time) admission.Pause {
	if now < p.r.lag.slowFollowerUntil {
		return admission.PauseBulk
	}
	return admission.PauseCostly
}

// noteApplied charges the measured work of an applied proposal to its clients. If the proposal contains an
// update that p.pause covers, further such updates wait for as long as this proposal has taken.
func (p *proposer) noteApplied(now core.Time, prop *proposal, work []core.UpdateWork) {
	q := &p.queue
	if q.scheduler.Waiting().Updates > 0 {
		q.advances++
	}
	q.waitingSince = 0
	pause := p.pause(now)
	covered := slices.ContainsFunc(work, func(w core.UpdateWork) bool { return pause.Covers(0, w.Work) })
	for k, ticket := range prop.tickets {
		q.scheduler.Measured(ticket, workOf(work, k))
		covered = covered || pause.Covers(ticket.Cost, 0)
	}
	if !covered {
		return
	}
	began := max(prop.proposedAt, q.pausedAt) // proposals overlap, and no period may count twice
	q.pausedAt = now
	q.pauseUntil = min(max(q.pauseUntil, began).Add(2*now.Sub(began)), now.Add(p.r.node.DiskTimeout()/4))
	if slices.ContainsFunc(work, func(w core.UpdateWork) bool { return w.Work > admission.CostlyWork }) {
		// The limit is below the time after which a queue without progress fails.
		q.awaitCheckpointUntil = now.Add(min(checkpointPauseFactor*now.Sub(began), p.r.node.DiskTimeout()/2))
	}
	p.setPause(now)
}

// QueueAdvances returns the number of client batches that this node has applied while other updates
// were waiting for their turn. Each of them restarts the timeout of the waiting updates.
func (r *Replica) QueueAdvances() uint64 { return r.proposer.queue.advances }

// workOf returns the work of the update at the given position in its batch.
func workOf(work []core.UpdateWork, index int) int64 {
	k, found := slices.BinarySearchFunc(work, index, func(w core.UpdateWork, index int) int { return w.Index - index })
	if !found {
		return 0
	}
	return work[k].Work
}

// removeFunc removes the requests for which remove returns true. It visits the requests of each
// connection in order.
func (q *queue) removeFunc(remove func(Request) bool) {
	q.requests = slices.DeleteFunc(q.requests, func(req Request) bool {
		if !remove(req) {
			return false
		}
		q.bytes -= len(req.Update)
		q.scheduler.Done(req.ticket)
		return true
	})
	q.scheduler.RemoveFunc(remove)
	if q.scheduler.Waiting().Updates == 0 {
		q.waitingSince = 0
	}
}
