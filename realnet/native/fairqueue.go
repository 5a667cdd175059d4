package native

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// What updates cost is counted in bytes: their own, and stepCost for each of their steps.
const (
	stepCost = 256
	// maxCostInFlight is the cost of the updates that are under way together. One that is
	// larger is let in all the same.
	maxCostInFlight = 4 << 20
)

// fairQueue orders updates while more arrive than can be executed, by fair queueing with virtual
// finish times, as in routers. Each connection gets an equal share, so a client with small updates
// hardly waits behind clients with large ones.
type fairQueue struct {
	mu          sync.Mutex
	inFlight    int       // cost of the updates that are admitted and not yet answered
	virtualTime int       // cost that a connection would have been served, had it always been waiting
	waiting     []*waiter // sorted by virtualFinish
}

// waiter is a connection that waits for its turn.
type waiter struct {
	cost          int
	virtualFinish int           // the virtualTime at which it would finish under equal sharing
	ready         chan struct{} // closed when it is admitted
}

// enter waits until a connection may have updates of this cost under way.
func (q *fairQueue) enter(s *session, cost int) error {
	t := q.join(s, cost)
	if t == nil {
		return nil
	}
	late := time.NewTimer(memoryWait)
	defer late.Stop()
	select {
	case <-t.ready:
		return nil
	case <-late.C:
	case <-s.closed:
	}
	if q.withdraw(t) {
		return replica.ErrBusy
	}
	return nil
}

// tryEnter is enter if that needn't wait, and else does nothing and returns false.
func (q *fairQueue) tryEnter(s *session, cost int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.tryEnterLocked(s, cost)
}

// tryEnterLocked is tryEnter for a caller that holds mu.
func (q *fairQueue) tryEnterLocked(s *session, cost int) bool {
	if len(q.waiting) > 0 || q.inFlight >= maxCostInFlight {
		return false
	}
	s.virtualFinish = max(q.virtualTime, s.virtualFinish) + cost
	q.admitLocked(&waiter{cost: cost})
	return true
}

// join lets a connection in, or returns the turn that it waits for.
func (q *fairQueue) join(s *session, cost int) *waiter {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.tryEnterLocked(s, cost) {
		return nil
	}
	s.virtualFinish = max(q.virtualTime, s.virtualFinish) + cost
	t := &waiter{cost: cost, virtualFinish: s.virtualFinish}
	t.ready = make(chan struct{})
	k, _ := slices.BinarySearchFunc(q.waiting, t.virtualFinish+1, func(t *waiter, ends int) int { return cmp.Compare(t.virtualFinish, ends) })
	q.waiting = slices.Insert(q.waiting, k, t)
	return t
}

// admitLocked counts a waiter's cost as in flight. The caller holds mu.
func (q *fairQueue) admitLocked(t *waiter) {
	q.inFlight += t.cost
	q.virtualTime += t.cost / (1 + len(q.waiting))
}

// correctCost charges the real cost of a large request. The caller then releases the estimate with
// leaveLarge.
func (q *fairQueue) correctCost(s *session, cost int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	s.virtualFinish += cost - s.largeCost
	q.inFlight += cost
}

// leave notes that updates of this cost are answered.
func (q *fairQueue) leave(cost int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.inFlight -= cost
	for len(q.waiting) > 0 && q.inFlight < maxCostInFlight {
		t := q.waiting[0]
		q.waiting = slices.Delete(q.waiting, 0, 1)
		q.admitLocked(t)
		close(t.ready)
	}
}

// withdraw takes out a connection that waits no longer; false: its turn has come.
func (q *fairQueue) withdraw(t *waiter) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	k := slices.Index(q.waiting, t)
	if k >= 0 {
		q.waiting = slices.Delete(q.waiting, k, k+1)
	}
	return k >= 0
}

// enterLarge waits for a large request's turn before the request is decoded, because decoding
// multiplies its memory.
func (s *session) enterLarge(request []byte) bool {
	if !s.submitUpdates() || !s.serveReads() || !s.flushReplies() {
		return false
	}
	if !wire.IsUpdate(request) {
		return s.waitIdle() && s.enterLargeRead()
	}
	// Wait for this client before taking a turn, or a slow client would hold up all others.
	if !s.wait(func() bool { return s.pipeline.MayBegin(false) && s.canQueueLocked(len(request)) }) {
		return false
	}
	s.largeReceived.Store(true)
	cost := maxCost(request)
	if s.service.fairQueue.enter(s, cost) != nil {
		return s.fail(command.CodeMaxConnections, MsgBusy)
	}
	s.largeCost = cost
	return true
}

// maxCost returns what a request costs at most, before it is decoded: a megabyte may be tens of
// thousands of steps, and several such sequences under way together hold up everybody else.
func maxCost(request []byte) int { return len(request) + stepCost*wire.MaxSteps(request) }

// leaveLarge releases the estimated cost of a large update: it was submitted or refused, or the
// session is about to wait for its client.
func (s *session) leaveLarge() {
	if s.largeCost > 0 {
		s.service.fairQueue.leave(s.largeCost)
		s.largeCost = 0
	}
}

// waitTurn waits for the turn of updates that will be submitted.
func (s *session) waitTurn(batch []*Call) error {
	cost := 0
	for _, c := range batch {
		cost += c.cost
	}
	if s.largeCost > 0 { // enterLarge has waited for this batch already
		s.service.fairQueue.correctCost(s, cost)
		s.leaveLarge()
		return nil
	}
	err := s.service.fairQueue.enter(s, cost)
	if err != nil {
		for _, c := range batch {
			c.cost = 0
		}
	}
	return err
}
