package check

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

const noon core.WallTime = 1_800_000_000e6

// Cases of log-time.
var logTimeCases = []oracle.Case{
	{Flaw: "a stamp is too late", Run: timestampWithError(time.Second)},
	{Flaw: "a stamp is too early", Run: timestampWithError(-time.Second)},
	{Flaw: "the time of the log decreases", Run: func(flawed bool) *oracle.Violation {
		var l oracle.LogTimes
		return oracle.FirstOf(l.Applied(0, 1, core.TimestampValue(noon), core.LogClock{Time: noon}),
			l.Applied(0, 2, core.TimestampValue(noon-1), core.LogClock{Time: oracle.Pick(flawed, noon-1, noon)}))
	}},
	{Flaw: "a store has lost the elapsed time", Run: func(flawed bool) *oracle.Violation {
		var l oracle.LogTimes
		return oracle.FirstOf(l.Applied(0, 5, oracle.Set("a"), core.LogClock{Time: noon, Elapsed: time.Hour}),
			l.Applied(1, 5, oracle.Set("a"), core.LogClock{Time: noon, Elapsed: oracle.Pick(flawed, 0, time.Hour)}))
	}},
}

// timestampWithError is a case in which a timestamp has the given error, or twice that error if flawed.
func timestampWithError(by time.Duration) func(bool) *oracle.Violation {
	return func(flawed bool) *oracle.Violation {
		v := core.TimestampValue(noon.Add(oracle.Pick(flawed, 2*by, by)))
		var l oracle.LogTimes
		l.Proposed(1, v.Hash(), oracle.TimestampBounds{Now: noon, Early: time.Second, Late: time.Second})
		l.Proposed(1, v.Hash(), oracle.TimestampBounds{Now: noon.Add(time.Hour)})
		return l.Applied(0, 1, v, core.LogClock{}.After(v))
	}
}
