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

// logTimeState is the state of the check log-time.
type logTimeState struct {
	// blind is true once a node has had nothing to compare its clock with. That happens in three cases. The log had no
	// timestamp while the wrong clock was behind. Or the monotonic clock of a single voter has stood still. Or a
	// process took its first time from a very old estimate while one clock was wrong, and then proposed a value.
	blind bool
}

// noteEstimate records whether the node takes its first time from a master's message that is over a minute old.
// Only two clocks that agree can correct such an error.
func (n *node) noteEstimate(env *core.Envelope) {
	kind := env.Msg.Kind()
	isEstimate := env.Clock != 0 && (kind == core.KindRenew || kind == core.KindReportReply)
	if isEstimate && n.W.WallClocks.Wrong != nil && core.WallTimeOf(n.W.TrueTime()).Sub(env.Clock) > time.Minute &&
		n.Status().Clock.LogTime == 0 {
		n.misledProcess = n.Life
	}
}

// timestampBounds returns the timestamps that are acceptable for a value that the node proposes now.
//
// The tolerance covers the drift of a monotonic clock over the whole run and a reading that is
// delayed by a lease period.
func (n *node) timestampBounds() oracle.TimestampBounds {
	w := n.W
	tolerance := 2*cluster.MaxWallSkew + time.Duration(choice.MulDiv(w.Now, w.ClockError(), choice.Million))
	bounds := oracle.TimestampBounds{Now: core.WallTimeOf(w.TrueTime()), Late: tolerance}
	bounds.Early = tolerance + 2*longestPeriodUsed(w)
	c := &w.WallClocks
	if c.Behind > 0 && n.Machine.LogState().Clock.Time == 0 || n.misledProcess == n.Life {
		n.checker.logTime.blind = true
	}
	if w.Opts.Drift || c.CommonError != 0 || n.checker.logTime.blind || c.Wrong != nil && mayHaveStartedAlone(w) {
		// A node that distrusts its clock continues from the log, which may be as old as the run.
		early := bounds.Early + c.Behind + time.Duration(w.Now)
		late := bounds.Late + c.Ahead
		// The nodes distrust a jump of all clocks for a while. Any other clock fault may shorten that time.
		if w.Now >= c.CommonBelievedAt || c.Wrong != nil || w.Opts.Drift {
			late += c.CommonError
		}
		bounds.Waive = func(offset time.Duration) bool {
			return w.Exceptions.Waive(exception.WrongClocks, -early <= offset && offset <= late)
		}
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
