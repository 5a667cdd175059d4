package native

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// errLongAnswer refuses a read whose answer exceeds the whole budget.
var errLongAnswer = errors.New("ask for less at a time")

// quota tracks what one read uses while it is evaluated: memory for its answer, and a slot if it
// visits many entries.
type quota struct {
	budget         *budget
	session        *session
	reserved, used int
	visited        int       // entries
	slot           semaphore // for long reads; nil: it has none
	err            error     // why the read must stop
}

// charge accounts for one entry of n bytes, or for skipped entries if n is kvstore.Passing. It may
// wait for memory or a slot, and returns false if the read must stop.
func (r *quota) charge(n int) bool {
	r.session.yield(1)
	r.visited++
	if n == kvstore.Passing {
		r.visited += kvstore.LongWalk
		n = 0
	}
	if r.err == nil {
		r.err = r.acquireSlot()
	}
	r.used += n
	limit := min(largeAnswers, r.budget.capacity)
	switch want := r.used - r.reserved - r.budget.spared; {
	case r.err != nil || want <= 0:
	case r.used > limit:
		r.err = fmt.Errorf("the answer would take more than %d MiB: %w", limit>>20, errLongAnswer)
	default:
		want = min(max(want, smallAnswer), limit-r.reserved) // a list takes little at a time
		if !r.budget.tryAcquire(r.session, want) {
			r.releaseSlot() // it may take time
			r.err = r.budget.acquire(r.session, want)
		}
		if r.err == nil {
			r.reserved += want
		}
	}
	return r.err == nil
}

// acquireSlot switches to the kind of slot that the number of visited entries requires.
func (r *quota) acquireSlot() error {
	slot := r.session.service.long.slotsFor(r.visited)
	if slot == r.slot {
		return nil
	}
	r.releaseSlot()
	err := slot.acquire(r.session)
	if err == nil {
		r.slot = slot
	}
	return err
}

// releaseSlot frees the read's slot. If the read goes on, the next charge acquires one again.
func (r *quota) releaseSlot() {
	if r.slot != nil {
		r.slot.release()
		r.slot = nil
	}
}

// release returns the reserved bytes to the budget.
func (r *quota) release() {
	if r.reserved > 0 {
		r.budget.release(r.session, r.reserved)
	}
}

// query evaluates a query, or refuses it if it exceeds the quota.
func (r *quota) query(v *kvstore.View, q command.Query) command.QueryResult {
	a := v.QueryWithin(q, r.charge)
	r.releaseSlot()
	switch {
	case r.err == nil:
		return a
	case errors.Is(r.err, errLongAnswer):
		return command.Refused(command.CodeBadInput, r.err.Error())
	default:
		return command.Refused(command.CodeMaxConnections, r.err.Error())
	}
}

// longReads has the slots for expensive reads. Long and very long reads have separate slots, so that a
// list of a few thousand keys doesn't wait behind scans of the whole store.
type longReads struct {
	long, veryLong semaphore
	large          semaphore // for reads whose requests are large
}

func newLongReads() longReads {
	return longReads{newReadSlots(), newReadSlots(), make(semaphore, largeReads)}
}

// largeReads is how many large requests for reads there are at a time that are decoded: a list
// of a million keys takes 20 MiB then, however short they are.
const largeReads = 2

// veryLongWalk is how many entries a very long read passes.
const veryLongWalk = 4 * kvstore.LongWalk

// slotsFor returns the slots for a read that has passed so many entries; nil: it needs none.
func (l *longReads) slotsFor(passed int) semaphore {
	switch {
	case passed <= kvstore.LongWalk:
		return nil
	case passed <= veryLongWalk:
		return l.long
	default:
		return l.veryLong
	}
}

// semaphore bounds how many expensive reads run at a time. With one per connection the processors
// would have no time left even to renew the lease.
type semaphore chan struct{}

var errLongReads = errors.New("too many long reads at once: try again later, or ask for less at a time")

// newReadSlots returns a slot for every second processor.
func newReadSlots() semaphore { return make(semaphore, max(runtime.GOMAXPROCS(0)/2, 1)) }

// acquire waits for a slot.
func (p semaphore) acquire(s *session) error {
	late := time.NewTimer(memoryWait)
	defer late.Stop()
	select {
	case p <- struct{}{}:
		return nil
	case <-late.C:
	case <-s.closed:
	}
	return errLongReads
}

func (p semaphore) release() { <-p }

// enterLargeRead waits for a slot to decode a large read.
func (s *session) enterLargeRead() bool {
	if s.service.long.large.acquire(s) != nil {
		return s.fail(command.CodeMaxConnections, errLongReads.Error())
	}
	s.largeRead = true
	return true
}

// leaveLargeRead releases that slot, if the session has one.
func (s *session) leaveLargeRead() {
	if s.largeRead {
		s.largeRead = false
		s.service.long.large.release()
	}
}

// A reader yields the processor after yieldSteps entries or small requests. With hundreds of busy
// connections the scheduler's own slices of 10 ms add up to seconds, which the loop would have to wait.
const (
	yieldSteps   = 64
	bytesPerStep = 128 // of a request that count as a step
	fewSteps     = 8   // fewer are forgotten at the next read of the socket, which yields anyway
)

// yield counts the reader's work, and yields the processor every yieldSteps.
func (s *session) yield(steps int) {
	s.steps += steps
	if s.steps >= yieldSteps {
		s.steps = 0
		runtime.Gosched()
	}
}
