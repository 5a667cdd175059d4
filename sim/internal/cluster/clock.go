package cluster

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Clock is a node's monotonic clock, modelled as a piecewise linear function of simulated time. It
// drifts by Ppm parts per million and never jumps.
type Clock struct {
	Base  core.Time // clock reading at the last rate change
	Since int64     // simulated time of the last rate change
	Ppm   int64
}

// At returns the clock reading at simulated time t. It panics if t is before the last rate change.
func (c *Clock) At(t int64) core.Time {
	d := t - c.Since
	if d < 0 {
		panic("sim: clock read in the past")
	}
	return c.Base + core.Time(d+choice.MulDiv(d, c.Ppm, choice.Million))
}

// When returns the earliest simulated time at which the clock shows at least the reading i,
// assuming that its rate does not change.
func (c *Clock) When(i core.Time) int64 {
	if i <= c.Base {
		return c.Since
	}
	if i == core.Never {
		return Never
	}
	t := c.Since + choice.MulDiv(int64(i-c.Base), choice.Million, choice.Million+c.Ppm)
	// Correct for rounding errors in either direction.
	for c.At(t) < i {
		t++
	}
	for t > c.Since && c.At(t-1) >= i {
		t--
	}
	return t
}

// SetRate changes the drift to ppm parts per million, starting at simulated time t.
func (c *Clock) SetRate(t int64, ppm int64) {
	c.Base = c.At(t)
	c.Since = t
	c.Ppm = ppm
}

// ClockError returns the maximum error of a running clock's rate in this run, in parts per million.
func (w *World) ClockError() int64 { return int64(max(w.Opts.ClockError, w.StepClockError)) }

// OnFastestClock returns the shortest time in which a node may measure the duration d. That is d itself if the clocks
// keep their bound, for which the nodes add a margin.
func (w *World) OnFastestClock(d time.Duration) time.Duration {
	if !w.Opts.Drift {
		return d
	}
	return time.Duration(choice.MulDiv(int64(d), choice.Million, choice.Million+w.ClockError()))
}

// Never is a simulated time later than every event of a run.
const Never = int64(1) << 62

// The rest of this file injects timing faults: suspended machines, slow processes and restart
// loops.

// Suspend pauses the node until the given simulated time and may also stop its clock.
//
// A stopped clock violates any drift bound. That is unsafe on the lease holder, but harmless on a
// node that granted the lease, where the grant only lasts longer. The clock is therefore stopped
// only on followers and learners, unless Options.Drift allows unbounded drift.
func (n *Node) Suspend(until int64) {
	w := n.W
	if !n.Up || n.Replica == nil || until <= n.PausedUntil || n.ClockStopped {
		return
	}
	role := n.Replica.Status(n.Clk.At(w.Now)).Role
	n.Pause(until)
	if w.Opts.Drift || role == core.RoleFollower || role == core.RoleLearner {
		w.Line(trace.Clock, n.Id(), "clock is suspended too")
		n.ClockStopped = true
		n.ClockStoppedAt = w.Now
		n.ppmAfterResume = n.Clk.Ppm
		n.Clk.SetRate(w.Now, -choice.Million)
	}
}

// ResumeClock restarts the node's clock if Suspend stopped it.
func (n *Node) ResumeClock() {
	if n.ClockStopped {
		n.ClockStopped = false
		n.Clk.SetRate(n.W.Now, n.ppmAfterResume)
		n.W.Checks.ClockResumed(n)
	}
}

// SetRate changes the drift of the node's clock to ppm parts per million. If the clock is stopped,
// the change takes effect when it resumes.
func (n *Node) SetRate(ppm int64) {
	if n.ClockStopped {
		n.ppmAfterResume = ppm
		return
	}
	n.Clk.SetRate(n.W.Now, ppm)
	n.moveTimer()
}

// IterationDelay returns the extra delay of each event loop iteration while the node is slowed
// down. The delay makes inputs accumulate and responses late.
func (n *Node) IterationDelay() int64 {
	if n.SlowLoopUntil <= n.W.Now {
		return 0
	}
	return int64(n.W.Opts.Lease) / 40
}

// RestartLoop restarts n repeatedly for span nanoseconds, faster than it can recover.
func (w *World) RestartLoop(n *Node, span int64) {
	cause := w.Unapplied("the node is down whenever the loop would restart it")
	every := int64(w.Opts.Lease) / 8
	for at := int64(0); at < span; at += every {
		w.Push(Event{At: w.Now + at, Kind: EvScript, Run: func() {
			if !w.Healed && n.Up {
				w.TookEffect(cause)
				w.Restart(n)
			}
		}})
	}
}

// timersFirst randomly makes a resumed process handle its expired timers before the messages that
// arrived during the pause. Timeouts then fire even if a queued message would have reset them. By
// default, the messages are handled first.
func (n *Node) timersFirst() {
	w := n.W
	n.resumes++
	id := choice.Identity{A: n.Id(), N: n.resumes}
	if w.Healed || len(n.Inbox) == 0 || w.Choose(id, choice.DecideTimersFirst, choice.Odds{PPM: 400_000, Outcomes: 1}) == 0 {
		return
	}
	w.Counts[config.FaultTimersFirst]++
	life := n.Life
	n.Deferred = n.Inbox
	n.Inbox = nil
	n.iterations++
	n.iterate()
	if n.Up && n.Life == life {
		n.Inbox = append(n.Deferred, n.Inbox...)
		n.moveTimer()
	}
	n.Deferred = nil
}
