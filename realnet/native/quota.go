package native

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// errResponseTooLarge is wrapped in the error for a read whose response would exceed the entire
// response budget.
var errResponseTooLarge = errors.New("request less data at a time")

// quota tracks the resources that one read uses during evaluation: memory for its response and, if
// it visits many entries, a concurrency slot.
type quota struct {
	budget         *budget
	session        *session
	reserved, used int
	visited        int       // number of entries visited
	slot           semaphore // the semaphore on which a slot is held, or nil
	err            error     // non-nil if the read must be aborted
}

// charge records that the read has visited one entry of n bytes. The special value
// kvstore.ReserveLongScan instead records a long run of skipped entries. charge may block to wait
// for memory or a concurrency slot, and returns false if the read must be aborted.
func (r *quota) charge(n int) bool {
	r.session.yield(1)
	r.visited++
	if n == kvstore.ReserveLongScan {
		r.visited += kvstore.LongScanEntries
		n = 0
	}
	if r.err == nil {
		r.err = r.acquireSlot()
	}
	r.used += n
	limit := min(responseBudgetBytes, r.budget.capacity)
	switch want := r.used - r.reserved - r.budget.allowance; {
	case r.err != nil || want <= 0:
	case r.used > limit:
		r.err = fmt.Errorf("the response would exceed %d MiB: %w", limit>>20, errResponseTooLarge)
	default:
		// reserve in chunks, because list entries are often small
		want = min(max(want, smallResponse), limit-r.reserved)
		if !r.budget.tryAcquire(r.session, want) {
			r.releaseSlot() // do not hold the slot while waiting for memory
			r.err = r.budget.acquire(r.session, want)
		}
		if r.err == nil {
			r.reserved += want
		}
	}
	return r.err == nil
}

// acquireSlot acquires the concurrency slot that corresponds to the number of entries visited so
// far, releasing any other slot that the read holds.
func (r *quota) acquireSlot() error {
	slot := r.session.server.long.slotsFor(r.visited)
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

// releaseSlot releases the read's concurrency slot, if it holds one. If the read continues, the
// next call to charge acquires a slot again.
func (r *quota) releaseSlot() {
	if r.slot != nil {
		r.slot.release()
		r.slot = nil
	}
}

// release returns the reserved memory to the budget.
func (r *quota) release() {
	if r.reserved > 0 {
		r.budget.release(r.session, r.reserved)
	}
}

// query evaluates q on view v. It returns an error result if the read exceeds its quota.
func (r *quota) query(v *kvstore.View, q command.Query) command.QueryResult {
	a := v.QueryWithin(q, r.charge)
	r.releaseSlot()
	switch {
	case r.err == nil:
		return a
	case errors.Is(r.err, errResponseTooLarge):
		return command.Refused(command.CodeBadInput, r.err.Error())
	default:
		return command.Refused(command.CodeMaxConnections, r.err.Error())
	}
}

// longReads limits the concurrency of expensive reads. Long and very long reads use separate
// semaphores, so that a read of a few thousand keys does not have to wait for scans of the entire
// store.
type longReads struct {
	long, veryLong semaphore
	large          semaphore // for reads with a large request, such as a long MULTI_GET
}

func newLongReads() longReads {
	return longReads{newReadSlots(), newReadSlots(), make(semaphore, largeReads)}
}

// largeReads is the maximum number of large read requests that may exist in decoded form at the
// same time. A decoded list of a million keys takes about 20 MiB, even if the keys are short.
const largeReads = 2

// veryLongScan is the number of visited entries above which a read counts as very long.
const veryLongScan = 4 * kvstore.LongScanEntries

// slotsFor returns the semaphore for a read that has visited the given number of entries, or nil if
// the read is short enough to need none.
func (l *longReads) slotsFor(passed int) semaphore {
	switch {
	case passed <= kvstore.LongScanEntries:
		return nil
	case passed <= veryLongScan:
		return l.long
	default:
		return l.veryLong
	}
}

// semaphore limits the number of expensive reads that run concurrently. If every connection could
// run one, the node might not get enough CPU time to renew its lease.
type semaphore chan struct{}

var errLongReads = errors.New("too many concurrent long reads: try again later, or request less data at a time")

// newReadSlots returns a semaphore with one slot for every two processors, and at least one slot.
func newReadSlots() semaphore { return make(semaphore, max(runtime.GOMAXPROCS(0)/2, 1)) }

// acquire blocks until a slot is free. It returns errLongReads if memoryWait elapses or s is closed
// first.
func (p semaphore) acquire(s *session) error {
	timeout := time.NewTimer(memoryWait)
	defer timeout.Stop()
	select {
	case p <- struct{}{}:
		return nil
	case <-timeout.C:
	case <-s.closed:
	}
	return errLongReads
}

func (p semaphore) release() { <-p }

// enterLargeRead waits for a slot to decode a large read request. If none becomes free, it sends an
// error response that closes the connection.
func (s *session) enterLargeRead() bool {
	if s.server.long.large.acquire(s) != nil {
		return s.fail(command.CodeMaxConnections, errLongReads.Error())
	}
	s.largeRead = true
	return true
}

// leaveLargeRead releases the slot acquired by enterLargeRead, if the session holds one.
func (s *session) leaveLargeRead() {
	if s.largeRead {
		s.largeRead = false
		s.server.long.large.release()
	}
}

// A reader goroutine yields the processor after yieldSteps units of work, where a unit is one entry
// or one small request. With hundreds of busy connections, the scheduler's 10 ms time slices would
// otherwise add up to delay the node loop by seconds.
const (
	yieldSteps   = 64
	bytesPerStep = 128 // request bytes that count as one unit of work
	// A count of work below fewSteps is reset at the next socket read, because that read yields the
	// processor anyway.
	fewSteps = 8
)

// yield records units of work done by the reader, and yields the processor when they reach
// yieldSteps.
func (s *session) yield(steps int) {
	s.steps += steps
	if s.steps >= yieldSteps {
		s.steps = 0
		runtime.Gosched()
	}
}
