package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// readAfterRestart returns the result of a read at instance i, on a node that had applied instance 7 and was
// then restarted with its store at instance 5. The node repeats the event e until the read. The grace period is one
// second, and the disk timeout is two seconds.
func readAfterRestart(i core.Instance, after time.Duration, e core.Event) *Violation {
	var r RestartReads
	var now core.Time
	r.Applied(7)
	r.Started(now, 2*time.Second, 2*time.Second)
	for ; now.Sub(0) < after; now = now.Add(100 * time.Millisecond) {
		r.Traced(&e)
		r.Flushed(now, 5)
	}
	return r.Served(0, now, i)
}

// Cases of reads-after-restart.
var restartReadCases = []Case{
	{Flaw: "a new master serves a read before it has applied its last entry", Run: func(flawed bool) *Violation {
		return readAfterRestart(Pick[core.Instance](flawed, 6, 7), 2*time.Second, core.Event{Action: core.ActLeaseReq})
	}},
	{Flaw: "a node without a master does not wait for its grace period", Run: func(flawed bool) *Violation {
		return readAfterRestart(5, Pick(flawed, time.Second/2, time.Second), core.Event{})
	}},
	{Flaw: "a follower stops waiting although it reaches a master", Run: func(flawed bool) *Violation {
		return readAfterRestart(5, 2*time.Second, core.Event{Action: Pick(flawed, core.ActGrant, core.ActPromise)})
	}},
	{Flaw: "or although that master has delivered more entries", Run: func(flawed bool) *Violation {
		return readAfterRestart(5, time.Minute, core.Event{Action: core.ActGrant, Commit: Pick[core.Instance](flawed, 7, 5)})
	}},
}
