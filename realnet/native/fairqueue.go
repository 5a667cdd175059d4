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

// The cost of an update is its encoded size in bytes, plus stepCost for the update itself and for
// each step if it is a sequence.
const (
	stepCost = 256
	// maxCostInFlight is the total cost of in-flight updates at which further updates must wait. It
	// is a soft limit: while the total is below it, an update of any cost is admitted.
	maxCostInFlight = 4 << 20
)

// fairQueue schedules updates when they arrive faster than the node can execute them. It uses fair
// queueing with virtual finish times, as network routers do. Every connection gets an equal share
// of the throughput, so clients with large updates cause little delay for clients with small ones.
type fairQueue struct {
	mu       sync.Mutex
	inFlight int // total cost of admitted updates that have not completed
	// virtualTime is the virtual clock of fair queueing. It is the total cost that a connection
	// would have been served if it always had updates waiting.
	virtualTime int
	waiting     []*waiter // sorted by virtualFinish
}

// waiter represents a connection that is waiting for admission to the fair queue.
type waiter struct {
	cost          int
	virtualFinish int           // virtual time at which the updates would finish under equal sharing
	ready         chan struct{} // closed on admission
}

// enter blocks until s may submit updates with the given total cost. It returns replica.ErrBusy if
// memoryWait elapses or s is closed first.
func (q *fairQueue) enter(s *session, cost int) error {
	t := q.join(s, cost)
	if t == nil {
		return nil
	}
	timeout := time.NewTimer(memoryWait)
	defer timeout.Stop()
	select {
	case <-t.ready:
		return nil
	case <-timeout.C:
	case <-s.closed:
	}
	if q.withdraw(t) {
		return replica.ErrBusy
	}
	return nil
}

// tryEnter is like enter, but returns false instead of blocking.
func (q *fairQueue) tryEnter(s *session, cost int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.tryEnterLocked(s, cost)
}

// tryEnterLocked is like tryEnter, but requires q.mu to be held.
func (q *fairQueue) tryEnterLocked(s *session, cost int) bool {
	if len(q.waiting) > 0 || q.inFlight >= maxCostInFlight {
		return false
	}
	s.virtualFinish = max(q.virtualTime, s.virtualFinish) + cost
	q.admitLocked(&waiter{cost: cost})
	return true
}

// join admits s immediately and returns nil if the queue has capacity. Otherwise it enqueues a
// waiter and returns it.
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

// admitLocked adds the cost of t to the in-flight total and advances the virtual time. q.mu must be
// held.
func (q *fairQueue) admitLocked(t *waiter) {
	q.inFlight += t.cost
	q.virtualTime += t.cost / (1 + len(q.waiting))
}

// correctCost charges the actual cost of a large update, which was admitted with an estimate before
// it was decoded. The caller must then release the estimate by calling leaveLarge.
func (q *fairQueue) correctCost(s *session, cost int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	s.virtualFinish += cost - s.largeCost
	q.inFlight += cost
}

// leave releases the cost of completed updates and admits as many waiters as now fit.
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

// withdraw removes t from the queue. It returns false if t has already been admitted.
func (q *fairQueue) withdraw(t *waiter) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	k := slices.Index(q.waiting, t)
	if k >= 0 {
		q.waiting = slices.Delete(q.waiting, k, k+1)
	}
	return k >= 0
}

// enterLarge waits until a large request is admitted. It is called before the request is decoded,
// because the decoded form uses several times as much memory.
func (s *session) enterLarge(request []byte) bool {
	if !s.submitUpdates() || !s.serveReads() || !s.flushReplies() {
		return false
	}
	if !wire.IsUpdate(request) {
		return s.waitIdle() && s.enterLargeRead()
	}
	// Wait for space in this connection's own queue before entering the fair queue. Otherwise a
	// slow client could hold capacity and block all other clients.
	if !s.wait(func() bool { return s.pipeline.MayBegin(false) && s.canQueueLocked(len(request)) }) {
		return false
	}
	s.largeReceived.Store(true)
	cost := maxCost(request)
	if s.server.fairQueue.enter(s, cost) != nil {
		return s.fail(command.CodeMaxConnections, MsgBusy)
	}
	s.largeCost = cost
	return true
}

// maxCost returns an upper bound on the cost of an update that has not been decoded yet. Size alone
// would underestimate the cost, because a 1 MB sequence can contain tens of thousands of steps, and
// a few of those in flight would delay all other clients.
func maxCost(request []byte) int { return len(request) + stepCost*wire.MaxSteps(request) }

// leaveLarge releases the estimated cost of a large update from the fair queue, if the session
// holds one. It is called when the update has been submitted or rejected, and before the session
// blocks on its client.
func (s *session) leaveLarge() {
	if s.largeCost > 0 {
		s.server.fairQueue.leave(s.largeCost)
		s.largeCost = 0
	}
}

// waitTurn blocks until the fair queue admits the updates in batch.
func (s *session) waitTurn(batch []*Call) error {
	cost := 0
	for _, c := range batch {
		cost += c.cost
	}
	if s.largeCost > 0 { // already admitted by enterLarge
		s.server.fairQueue.correctCost(s, cost)
		s.leaveLarge()
		return nil
	}
	err := s.server.fairQueue.enter(s, cost)
	if err != nil {
		for _, c := range batch {
			c.cost = 0
		}
	}
	return err
}
