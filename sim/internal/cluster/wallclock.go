package cluster

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates wall clocks, which nodes have if Options.WallClocks is set. Each clock has a
// small constant skew. The clock of one node per run may also jump, any number of times. In
// some runs, all clocks jump together, as they do if their time server is wrong.

// wallEpoch is the true time at the start of a run, in seconds since 1970.
const wallEpoch = 1_800_000_000

// MaxWallSkew bounds the error of a correct wall clock.
const MaxWallSkew = 100 * time.Millisecond

const year = 365 * 24 * time.Hour

// clockErrors lists the errors that a clock can have after a jump, and ClockJumpWords names them.
var (
	clockErrors    = [...]time.Duration{0, 20 * time.Second, time.Hour, year, -time.Hour, -year}
	ClockJumpWords = []string{"", "to the correct time", "20 seconds ahead", "one hour ahead", "one year ahead",
		"one hour behind", "one year behind"}
)

// WallClocks records the faults of the wall clocks in a run.
type WallClocks struct {
	Wrong       *Node         // the only node whose clock jumps, or nil before the first jump
	wrongBy     time.Duration // current error of that clock
	CommonError time.Duration // error that all clocks share
	// CommonBelievedAt is the simulated time from which the cluster may follow CommonError. That is the end of
	// the probation, or the moment at which a process reads its clock without knowing the time.
	CommonBelievedAt int64
	Ahead, Behind    time.Duration           // largest errors that the wrong clock has had, both positive
	StartedWrong     bool                    // a process has started with a wrong clock
	lastReader       [config.MaxNodes]uint32 // latest process of each node that has read its clock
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
	skew := time.Duration(choice.Mix(w.Seed+uint64(n.Seat))%uint64(2*MaxWallSkew)) - MaxWallSkew
	if n == w.WallClocks.Wrong {
		skew += w.WallClocks.wrongBy
	}
	n.Replica.SetWallClock(n.Clk.At(w.Now), core.WallTimeOf(w.TrueTime().Add(w.WallClocks.CommonError+skew)))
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
	n := w.WallClocks.Wrong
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
	if w.WallClocks.CommonError == 0 && w.Choose(choice.Identity{N: slot}, choice.DecideAllClocksJump, odds) != 0 {
		w.JumpAllClocks()
	}
}

// JumpAllClocks moves all wall clocks a year ahead. It may be called once per run.
func (w *World) JumpAllClocks() {
	w.WallClocks.CommonError = year
	w.WallClocks.CommonBelievedAt = w.Now + int64(replica.ClockProbation)*9/10 // a clock may run fast
	for _, n := range w.Nodes {
		if !n.Up || n.Replica == nil || n.Replica.Status(n.Clk.At(w.Now)).Clock.LogTime == 0 {
			w.WallClocks.CommonBelievedAt = w.Now
		}
	}
	w.Counts[config.FaultAllClocksJump]++
	w.TraceCluster(trace.Clock, -1, "all wall clocks jump a year ahead")
}

// JumpClock sets the error of the node's wall clock. Only one node of a run may be given an error.
func (n *Node) JumpClock(ahead time.Duration) {
	w := n.W
	if w.WallClocks.Wrong != nil && w.WallClocks.Wrong != n {
		panic("sim: a second wall clock jumps")
	}
	w.WallClocks.Wrong = n
	w.WallClocks.wrongBy = ahead
	w.WallClocks.Ahead = max(w.WallClocks.Ahead, ahead)
	w.WallClocks.Behind = max(w.WallClocks.Behind, -ahead)
	w.Counts[config.FaultClockJump]++
	w.Line(trace.Clock, n.Id(), "wall clock jumps to an error of %v", ahead)
}

// noteClockReading records whether the first reading of a process comes from a wrong clock.
func (n *Node) noteClockReading() {
	c := &n.W.WallClocks
	if c.lastReader[n.Seat] != n.Life && n == c.Wrong && c.wrongBy != 0 {
		c.StartedWrong = true
	}
	if c.lastReader[n.Seat] != n.Life && c.CommonError != 0 {
		c.CommonBelievedAt = min(c.CommonBelievedAt, n.W.Now)
	}
	c.lastReader[n.Seat] = n.Life
}
