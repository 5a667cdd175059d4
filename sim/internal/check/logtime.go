package check

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file computes the limits that the check log-time applies to the time in a proposal.

// readingPeriods is the number of lease periods for which a clock reading can influence the master. It may be
// in transit for one period, and is then used for three.
const readingPeriods = 4

// longestOutage is the time by which the clock of a node that starts may be ahead of its log.
const longestOutage = 30 * 24 * time.Hour

// logTimeState is the state of the check log-time.
type logTimeState struct {
	// blindProposal is true if a node has proposed an entry before it had applied any timestamp, after the
	// wrong clock had been behind.
	blindProposal bool
	// stoppedAlone is the total time for which the monotonic clock of a single voter has stood still.
	stoppedAlone time.Duration
}

// timestampBounds returns the timestamps that are acceptable for a value that the node proposes now.
//
// The tolerance covers the drift of a monotonic clock over the whole run and a reading that is
// delayed by a lease period.
func (n *node) timestampBounds() oracle.TimestampBounds {
	w := n.W
	tolerance := 2*cluster.MaxWallSkew + time.Duration(choice.MulDiv(w.Now, int64(w.Opts.ClockError), choice.Million))
	bounds := oracle.TimestampBounds{Now: core.WallTimeOf(w.TrueTime()), Late: tolerance}
	bounds.Early = tolerance + 2*longestPeriodUsed(w)
	if w.WallClocks.Behind > 0 && n.Machine.LogState().Clock.Time == 0 {
		n.checker.logTime.blindProposal = true
	}
	if early, late := n.undetectableErrors(); early > 0 || w.Opts.Drift {
		early += bounds.Early
		late += bounds.Late
		outage := apparentOutage(w)
		bounds.Waive = func(offset, step time.Duration) bool {
			tooLate := offset > late+outage || offset > late && step > longestOutage
			return w.Exceptions.Waive(exception.WrongClocks, -early <= offset && !tooLate) ||
				w.Exceptions.Waive(exception.ClockDrift, w.Opts.Drift)
		}
	}
	return bounds
}

// undetectableErrors returns how early and how late a timestamp may be because no implementation could
// detect the wrong clocks. Both are 0 if it could.
//
// A single voter that starts has nothing to compare its clock with, and neither has a cluster whose clocks
// are all wrong, except during their probation. Without any timestamp, nothing shows that the earlier of two clocks is the wrong one. A node
// that distrusts its clock continues from the log, which may be as old as the run. A single voter whose
// monotonic clock has stood still cannot tell that from a jump of its wall clock.
func (n *node) undetectableErrors() (early, late time.Duration) {
	w := n.W
	c := &w.WallClocks
	early = c.Behind + time.Duration(w.Now)
	switch {
	case c.CommonError != 0 && w.Now >= c.CommonBelievedAt:
		return early, c.CommonError + c.Ahead
	case c.Wrong != nil && mayHaveStartedAlone(w):
		return early, c.Ahead
	case c.CommonError != 0:
		// The clocks on probation cannot outvote the last reading of the wrong clock. Every clock is ahead
		// by at least that much, and a step of up to a minute needs no probation.
		return early, c.SlightlyAhead(readingPeriods * longestPeriodUsed(w))
	case n.checker.logTime.blindProposal:
		return early, 0
	default:
		return n.checker.logTime.stoppedAlone, 0
	}
}

// apparentOutage returns the part of a jump of all clocks that a single voter may mistake for an outage,
// although the jump is on probation. That requires a log that its wrong clock has already moved as far ahead.
func apparentOutage(w *cluster.World) time.Duration {
	c := &w.WallClocks
	if w.Now >= c.CommonBelievedAt || c.CommonError > c.Ahead || !mayHaveStartedAlone(w) {
		return 0
	}
	return min(c.CommonError, longestOutage)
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
