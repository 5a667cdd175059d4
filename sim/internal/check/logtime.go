package check

import (
	"math"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file computes the limits that the check log-time applies to the time in a proposal.

// logTimeState is the state of the check log-time.
type logTimeState struct {
	// blindProposal is true if a node has proposed an entry before it had applied any timestamp, after the
	// wrong clock had been behind.
	blindProposal bool
}

// timestampBounds returns the timestamps that are acceptable for a value that the node proposes now.
//
// The tolerance covers the drift of a monotonic clock over the whole run and a reading that is
// delayed by a lease period. No implementation can detect the wrong clock in two situations, in which
// a bound is lifted for the rest of the run. A single voter that starts has nothing to compare its
// clock with. Without any timestamp, nothing shows that the earlier of two clocks is the wrong one.
// Both bounds are also lifted once all clocks are wrong.
func (n *node) timestampBounds() oracle.TimestampBounds {
	const unlimited = time.Duration(math.MaxInt64)
	w := n.W
	tolerance := 2*cluster.MaxWallSkew + time.Duration(choice.MulDiv(w.Now, int64(w.Opts.ClockError), choice.Million))
	bounds := oracle.TimestampBounds{Now: core.WallTimeOf(w.TrueTime()), Late: tolerance}
	bounds.Early = tolerance + 2*longestPeriodUsed(w)
	if w.WallClocks.WasBehind && n.Machine.LogState().Clock.Time == 0 {
		n.checker.logTime.blindProposal = true
	}
	if n.checker.logTime.blindProposal {
		bounds.Early = unlimited
	}
	if w.Opts.Drift || w.WallClocks.CommonError != 0 || w.WallClocks.Wrong != nil && mayHaveStartedAlone(w) {
		bounds.Early = unlimited
		bounds.Late = unlimited
	}
	return bounds
}

// longestPeriodUsed returns the longest lease period that any node has used.
func longestPeriodUsed(w *cluster.World) (longest time.Duration) {
	for _, n := range w.Nodes {
		longest = max(longest, n.Period(), n.LongestUsed)
	}
	return longest
}

// mayHaveStartedAlone reports whether a single voter may have had to take the time from a wrong
// clock, either at its start or on becoming the only voter.
func mayHaveStartedAlone(w *cluster.World) bool {
	for _, t := range w.Truths {
		all := t.Log.Configurations
		alone := slices.ContainsFunc(all, func(c *oracle.Configuration) bool { return c.Seats.Len() == 1 })
		if alone && (w.WallClocks.StartedWrong || len(all) > 1) {
			return true
		}
	}
	return false
}
