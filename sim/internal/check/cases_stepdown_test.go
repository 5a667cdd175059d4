package check

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Cases of liveness that concern masters that step down.
var stepDownCases = []oracle.Case{
	{Flaw: "a master ends with its store, and lets nobody lead first", Run: func(flawed bool) *oracle.Violation {
		return checkStepsDownFirst(0, flawed, 3)
	}},
	{Flaw: "likewise, where others may lead", Run: func(flawed bool) *oracle.Violation {
		return checkStepsDownFirst(0, true, oracle.Pick(flawed, 3, 1))
	}},
	{Flaw: "a master that gave up stands at once", Run: func(flawed bool) *oracle.Violation {
		a, period := new(oracle.StepDownBackoff), time.Second
		at := core.Time(oracle.Pick(flawed, time.Second, 2*time.Second))
		return oracle.FirstOf(a.Traced(0, 1, 0, period, false, &core.Event{Action: core.ActDrop}), a.Traced(0, 1, at, period, false, &core.Event{Action: core.ActStart}))
	}},
	{Flaw: "a preferred node that gets nothing done wants to lead as soon as ever", Run: func(flawed bool) *oracle.Violation {
		w := &oracle.PreferredBackoff{}
		for at := range core.Time(2) {
			w.Traced(0, 1, at, &core.Event{Action: core.ActStart})
		}
		if !flawed {
			w.Traced(0, 1, 2, &core.Event{Action: core.ActCommit})
		}
		return w.CheckReply(0, core.Time(3*time.Second), 2*time.Second, &core.HeartbeatReply{WantsToLead: true})
	}},
}
