package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the no-work-left check: a process must have no runnable work left at the end
// of an event loop iteration. Leftover work is delayed until the next event, which can take long on
// an idle node. Such bugs are otherwise hard to find, because another event usually arrives soon.

// checkNoWorkLeft checks that a replica left no work undone after a flush. A second flush at the
// same instant must produce no output and must not request an earlier wake-up. The parameter again
// is the output of the second flush, and wake is the wake-up time that the first flush requested.
func checkNoWorkLeft(seat core.Seat, now, wake core.Time, again *replica.Output) *oracle.Violation {
	switch {
	case again.Fatal != nil:
		return oracle.Violated("no-work-left", "n%d should have exited in this event loop iteration, but delayed the fatal error until the next event: %v",
			seat, again.Fatal)
	case len(again.Jobs) > 0:
		return oracle.Violated("no-work-left", "n%d should have started a job in this event loop iteration, but would have delayed it by %s: %v",
			seat, wake.Sub(now), again.Jobs[0].Kind)
	case len(again.Responses) > 0:
		return oracle.Violated("no-work-left", "n%d should have responded to a client in this event loop iteration, but would have delayed the response by %s",
			seat, wake.Sub(now))
	case len(again.Send) > 0:
		return oracle.Violated("no-work-left", "n%d should have sent a message in this event loop iteration, but would have delayed it by %s: %s",
			seat, wake.Sub(now), oracle.Describe(again.Send[0].Msg))
	case again.Wake < wake:
		return oracle.Violated("no-work-left", "n%d requested a wake-up in %s, but has work due in %s",
			seat, wake.Sub(now), again.Wake.Sub(now))
	}
	return nil
}
