package cluster

import (
	"math"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates wall clocks, which nodes have if Options.WallClocks is set. Each clock has a
// small constant skew. The clock of one node per run may also jump, any number of times. In
// some runs, all clocks jump together, as they do if their time server is wrong.

// wallEpoch is the true time at the start of a run, in seconds since 1970.
const wallEpoch = 1_800_000_000

// maxWallSkew bounds the error of a correct wall clock.
const maxWallSkew = 100 * time.Millisecond

const year = 365 * 24 * time.Hour

// clockErrors lists the errors that a clock can have after a jump, and ClockJumpWords names them.
var (
	clockErrors    = [...]time.Duration{0, 20 * time.Second, time.Hour, year, -time.Hour, -year}
	ClockJumpWords = []string{"", "right", "20s-ahead", "hour-ahead", "year-ahead", "hour-behind", "year-behind"}
)

// wallClocks is the part of World that tracks the wrong clock.
type wallClocks struct {
	wrongClock  *Node // the only node whose clock jumps, or nil before the first jump
	clockError  time.Duration
	commonError time.Duration // error that all clocks share
	// startedWrong is true once a process has started with a wrong clock.
	startedWrong bool
	// wasBehind is true once the wrong clock has been behind. blindProposal is true if a node has
	// since proposed an entry before it had applied any stamp.
	wasBehind, blindProposal bool
}

// TrueTime returns the calendar time that a perfect clock would show.
func (w *World) TrueTime() time.Time { return time.Unix(wallEpoch, w.Now) }

// readWallClock passes the node's wall clock to its replica.
func (n *Node) readWallClock() {
	w := n.W
	if !w.Opts.WallClocks {
		return
	}
	n.noteClockReading()
	skew := time.Duration(choice.Mix(w.Seed+uint64(n.Seat))%uint64(2*maxWallSkew)) - maxWallSkew
	if n == w.wrongClock {
		skew += w.clockError
	}
	n.Replica.SetWallClock(n.Clk.At(w.Now), core.WallTimeOf(w.TrueTime().Add(w.commonError+skew)))
}

// drawClockJump decides whether a clock jumps in the given slot. Slot 0 precedes the first start. The
// first jump strikes the lease holder, if there is one.
func (w *World) drawClockJump(slot uint32) {
	if !w.Opts.WallClocks {
		return
	}
	w.drawCommonJump(slot)
	odds := choice.Odds{PPM: w.Opts.Rates[config.FaultClockJump], Outcomes: len(clockErrors)}
	c := w.Choose(choice.Identity{N: slot}, choice.DecideClockJump, odds)
	if c == 0 {
		return
	}
	n := w.wrongClock
	if n == nil {
		n = w.Nodes[int(slot)%len(w.Nodes)]
		if holder := w.Truth.Leases.Holder; holder != core.NoSeat {
			n = w.Nodes[holder]
		}
	}
	n.JumpClock(clockErrors[c-1])
}

// drawCommonJump decides whether all clocks jump in the given slot. They do so at most once.
func (w *World) drawCommonJump(slot uint32) {
	odds := choice.Odds{PPM: w.Opts.Rates[config.FaultAllClocksJump], Outcomes: 1}
	if w.commonError == 0 && w.Choose(choice.Identity{N: slot}, choice.DecideAllClocksJump, odds) != 0 {
		w.commonError = year
		w.Counts[config.FaultAllClocksJump]++
		w.traceCluster(trace.Clock, -1, "all wall clocks jump a year ahead")
	}
}

// JumpClock sets the error of the node's wall clock. Only one node of a run may be given an error.
func (n *Node) JumpClock(ahead time.Duration) {
	w := n.W
	if w.wrongClock != nil && w.wrongClock != n {
		panic("sim: a second wall clock jumps")
	}
	w.wrongClock = n
	w.clockError = ahead
	w.wasBehind = w.wasBehind || ahead < 0
	w.Counts[config.FaultClockJump]++
	w.Line(trace.Clock, n.Id(), "wall clock jumps to an error of %v", ahead)
}

// noteClockReading records whether the first reading of a process comes from a wrong clock.
func (n *Node) noteClockReading() {
	if w := n.W; n.clockReadIn != n.Life && n == w.wrongClock && w.clockError != 0 {
		w.startedWrong = true
	}
	n.clockReadIn = n.Life
}

// StampBounds returns the stamps that are acceptable for a value that the node proposes now.
//
// The tolerance covers the drift of a monotonic clock over the whole run and a reading that is
// delayed by a lease period. No implementation can detect the wrong clock in two situations, in which
// a bound is lifted for the rest of the run. A single voter that starts has nothing to compare its
// clock with. Without any stamp, nothing shows that the earlier of two clocks is the wrong one.
// Both bounds are also lifted once all clocks are wrong.
func (n *Node) StampBounds() oracle.StampBounds {
	const unlimited = time.Duration(math.MaxInt64)
	w := n.W
	tolerance := 2*maxWallSkew + time.Duration(choice.MulDiv(w.Now, int64(w.Opts.ClockError), choice.Million))
	bounds := oracle.StampBounds{Now: core.WallTimeOf(w.TrueTime()), Early: tolerance + 2*n.longestPeriod(), Late: tolerance}
	if w.wasBehind && n.Machine.LogState().Clock.Time == 0 {
		w.blindProposal = true
	}
	if w.blindProposal {
		bounds.Early = unlimited
	}
	if w.Opts.Drift || w.commonError != 0 || w.wrongClock != nil && w.mayHaveStartedAlone() {
		bounds.Early = unlimited
		bounds.Late = unlimited
	}
	return bounds
}

// longestPeriod returns the longest lease period that any node has used.
func (n *Node) longestPeriod() (longest time.Duration) {
	for _, other := range n.W.Nodes {
		longest = max(longest, other.Period(), other.longestUsed)
	}
	return longest
}

// mayHaveStartedAlone reports whether a single voter may have had to take the time from a wrong
// clock, either at its start or on becoming the only voter.
func (w *World) mayHaveStartedAlone() bool {
	for _, t := range w.Truths {
		all := t.Ghost.Configurations
		alone := slices.ContainsFunc(all, func(c *oracle.Configuration) bool { return c.Seats.Len() == 1 })
		if alone && (w.startedWrong || len(all) > 1) {
			return true
		}
	}
	return false
}
