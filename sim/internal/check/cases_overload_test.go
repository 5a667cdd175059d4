package check

import (
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Cases of fair-turns.
var fairTurnCases = []oracle.Case{
	{Flaw: "an update waits for the backlog of another user", Run: func(flawed bool) *oracle.Violation {
		return checkTurn("light", oracle.Pick(flawed, 3, 2), 2)
	}},
	{Flaw: "a keep-alive waits for an unrelated update", Run: func(flawed bool) *oracle.Violation {
		return checkKeepAliveDelay(0, oracle.Pick(flawed, time.Second, time.Millisecond))
	}},
}

// Cases of early-rejection.
var earlyRejectionCases = []oracle.Case{
	{Flaw: "an update is chosen after its deadline", Run: func(flawed bool) *oracle.Violation {
		return checkDeadline(0, "chosen", 2*time.Second, oracle.Pick(flawed, time.Second, 0))
	}},
	{Flaw: "a burst is refused early", Run: func(flawed bool) *oracle.Violation {
		return checkRefusalNeeded(0, time.Second, 5*time.Second, !flawed)
	}},
	{Flaw: "an overloading user gets no chance", Run: func(flawed bool) *oracle.Violation {
		return checkRefusalNeeded(0, oracle.Pick(flawed, 0, time.Second), 5*time.Second, true)
	}},
}

// Cases of flow-control.
var flowControlCases = []oracle.Case{
	{Flaw: "the master outruns a follower", Run: func(flawed bool) *oracle.Violation {
		return checkLag(1, oracle.Pick(flawed, 2*time.Second, time.Second), time.Second)
	}},
	{Flaw: "a follower stalls the master", Run: func(flawed bool) *oracle.Violation {
		return checkFloor(0, oracle.Pick(flawed, floorPeriod/4, floorPeriod/2))
	}},
	{Flaw: "a node that keeps up refuses a request", Run: func(flawed bool) *oracle.Violation {
		return checkBehind(1, oracle.Pick(flawed, time.Second, 2*time.Second), 6*time.Second)
	}},
	{Flaw: "a node that is far behind holds an update", Run: func(flawed bool) *oracle.Violation {
		return checkRefusesIfBehind(1, time.Second, oracle.Pick(flawed, 4*time.Second, time.Second), 6*time.Second)
	}},
}
