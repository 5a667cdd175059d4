package service

import (
	"errors"
	"runtime"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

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
	if s.steps += steps; s.steps >= yieldSteps {
		s.steps = 0
		runtime.Gosched()
	}
}
