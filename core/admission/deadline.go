package admission

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file refuses the updates that cannot be served within their deadlines. Otherwise an overloaded
// node would execute each update just as its client gives up, and no client would learn an outcome.
//
// A burst looks like the start of an overload, so an update first waits for as long as MaxWait allows. Once
// an update has run out of time, its client is known to send more than its share can serve. A long queue
// would then only add delay, and that client's updates are refused after a fraction of their timeouts.

const (
	// overloadDivisor determines that fraction.
	overloadDivisor = 5
	// maxOverloadTimeouts is the number of timeouts after which a client gets the full wait again. Its load
	// may have fallen to a level that needs a long queue, but can be served in time.
	maxOverloadTimeouts = 10
	// maxTimeout limits the durations that clients and peers send, so that no sum or multiple overflows.
	maxTimeout = 24 * time.Hour
	// shedInterval is the minimum time between two searches of the queue.
	shedInterval = 10 * time.Millisecond
)

// MaxWait returns how long a request with the given timeout may wait for its turn. The rest of the
// time is for executing the request, or for its refusal to reach the client.
func MaxWait(timeout time.Duration) time.Duration { return timeout - min(timeout/4, time.Second) }

// shedding is the part of a Scheduler's state that concerns deadlines.
type shedding struct {
	pending   bool      // false if no waiting update has a deadline
	due       core.Time // lower bound on the time at which an update must be refused, if pending is true
	notBefore core.Time
	overloads map[string]overload // by client
}

// overload records that an update of a client has run out of time. The zero value applies to no update.
type overload struct {
	timeout     time.Duration // timeout of that update
	since       core.Time
	lastRefusal core.Time
}

// applies reports whether the overload shortens the wait of an update with the given timeout. An update
// with a short timeout does not show that one with a much longer timeout would run out of time.
func (o overload) applies(now core.Time, timeout time.Duration) bool {
	return timeout <= 2*o.timeout && now < min(o.lastRefusal.Add(o.timeout/2), o.since.Add(maxOverloadTimeouts*o.timeout))
}

// ShedDue returns the time at which Shed must be called next, or core.Never.
func (s *Scheduler[T]) ShedDue() core.Time {
	if !s.shedding.pending || s.total.Updates == 0 {
		return core.Never
	}
	return max(s.shedding.due, s.shedding.notBefore)
}

// Shed removes the waiting updates that have no time left, and passes them to refuse, which must not add or
// remove updates. received returns the time to which the durations in an update's Demand refer.
//
// The host should first admit all the updates that it can, and should not call Shed during an election.
func (s *Scheduler[T]) Shed(now core.Time, received func(T) core.Time, refuse func(T)) {
	h := &s.shedding
	h.pending = false
	h.due = core.Never
	h.notBefore = now.Add(shedInterval)
	s.removeFunc(func(w *waitingUpdate[T]) bool {
		if w.Remaining <= 0 || w.Ordered { // the later updates of an ordered connection would overtake this one
			return false
		}
		waited := min(max(w.Waited, 0), maxTimeout)
		timeout := waited + min(w.Remaining, maxTimeout)
		wait := timeout / overloadDivisor
		o := h.overloads[w.Client]
		if !o.applies(now, timeout) {
			wait = MaxWait(timeout)
			o = overload{timeout: timeout, since: now}
		}
		if end := received(w.value).Add(wait - waited); now < end {
			h.pending = true
			h.due = min(h.due, end)
			return false
		}
		o.lastRefusal = now
		remember(&h.overloads, w.Client, o)
		refuse(w.value)
		return true
	})
}
