package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Clock is one node's monotonic clock: pieces of constant rate over true time.
// It errs by ppm parts in a million and is never set.
type Clock struct {
	Base  core.Time // reading at since
	Since int64     // true time, ns
	Ppm   int64
}

// At reads the clock at true time t, which is not before the last piece began.
func (c *Clock) At(t int64) core.Time {
	d := t - c.Since
	if d < 0 {
		panic("sim: clock read in the past")
	}
	return c.Base + core.Time(d+choice.MulDiv(d, c.Ppm, choice.Million))
}

// When returns the first true time at which the clock shows i or later, if its
// rate stays as it is.
func (c *Clock) When(i core.Time) int64 {
	if i <= c.Base {
		return c.Since
	}
	if i == core.Never {
		return Never
	}
	t := c.Since + choice.MulDiv(int64(i-c.Base), choice.Million, choice.Million+c.Ppm)
	// Rounding may have left it a little to either side: nudge.
	for c.At(t) < i {
		t++
	}
	for t > c.Since && c.At(t-1) >= i {
		t--
	}
	return t
}

// SetRate begins a new piece at true time t.
func (c *Clock) SetRate(t int64, ppm int64) {
	c.Base = c.At(t)
	c.Since = t
	c.Ppm = ppm
}

// Never is later than everything in a run.
const Never = int64(1) << 62

// Processes that don't keep step with the world: suspended with their clock, slow, or
// started again and again before they have recovered.

// Suspend stops a machine together with its clock. A clock that stops runs slower than
// any bound, which a lease doesn't survive at its holder, but does at the nodes that granted
// it: there it only lasts longer. So the clock stops of nodes that don't lead and
// don't try to; elsewhere it goes on, unless clocks may do what they want.
func (n *Node) Suspend(until int64) {
	w := n.W
	if !n.Up || n.Replica == nil || until <= n.PausedUntil || n.ClockStopped {
		return
	}
	role := n.Replica.Status(n.Clk.At(w.Now)).Role
	n.Pause(until)
	if w.Opts.Drift || role == core.RoleFollower || role == core.RoleLearner {
		w.Line(trace.Clock, n.Id(), "its clock stops, too")
		n.ClockStopped = true
		n.ClockStoppedAt = w.Now
		n.ppmAfterResume = n.Clk.Ppm
		n.Clk.SetRate(w.Now, -choice.Million)
	}
}

// ResumeClock ends what suspend did to the clock.
func (n *Node) ResumeClock() {
	if n.ClockStopped {
		n.ClockStopped = false
		n.Clk.SetRate(n.W.Now, n.ppmAfterResume)
		n.MasterUntil += n.W.Now - n.ClockStoppedAt // to the process no time went by
	}
}

// SetRate lets the clock err by so much from now on; a stopped one, when it goes on.
func (n *Node) SetRate(ppm int64) {
	if n.ClockStopped {
		n.ppmAfterResume = ppm
		return
	}
	n.Clk.SetRate(n.W.Now, ppm)
	n.moveTimer()
}

// iterationDelay is how much longer a turn of a slow node takes: with inputs gathering
// meanwhile, and answers late.
func (n *Node) iterationDelay() int64 {
	if n.SlowLoopUntil <= n.W.Now {
		return 0
	}
	return int64(n.W.Opts.Lease) / 40
}

// RestartLoop restarts a process again and again, faster than it can recover.
func (w *World) RestartLoop(n *Node, span int64) {
	every := int64(w.Opts.Lease) / 8
	for at := int64(0); at < span; at += every {
		w.Push(Event{At: w.Now + at, Kind: EvScript, Run: func() {
			if !w.Healed {
				w.Restart(n)
			}
		}})
	}
}

// timersFirst lets a process that goes on look at its clock before it takes in what
// arrived while it was stopped: whatever has run out meanwhile has run out for good.
// In the other order the messages come first.
func (n *Node) timersFirst() {
	w := n.W
	n.resumes++
	if w.Healed || w.Choose(choice.Identity{A: n.Id(), N: n.resumes}, choice.DecideTimersFirst, choice.Odds{PPM: 400_000, Outcomes: 1}) == 0 || len(n.Inbox) == 0 {
		return
	}
	w.Counts[config.FaultTimersFirst]++
	life := n.Life
	n.Inbox, n.Deferred = nil, n.Inbox
	n.iterations++
	n.iterate()
	if n.Up && n.Life == life {
		n.Inbox = append(n.Deferred, n.Inbox...)
		n.moveTimer()
	}
	n.Deferred = nil
}
