package service

import (
	"errors"
	"fmt"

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
	if r.visited++; n == kvstore.Passing {
		r.visited, n = r.visited+kvstore.LongWalk, 0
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
func (r *quota) query(v *kvstore.View, q command.Query) command.Answer {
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
