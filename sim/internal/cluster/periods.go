package cluster

import (
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates an operator who moves a running cluster between a short and a long lease
// period, one node at a time. A node changes its period only when it restarts.

// periodState tracks which of the two lease periods a node uses.
type periodState struct {
	// WantsLongPeriod selects Options.LongPeriod for the node's next process.
	WantsLongPeriod bool
	usesLongPeriod  bool          // whether the latest process was started with Options.LongPeriod
	LongestUsed     time.Duration // longest lease period of any of the node's processes
}

// Period returns the lease period of the node's latest process.
func (n *Node) Period() time.Duration {
	if n.usesLongPeriod {
		return n.W.Opts.LongPeriod()
	}
	return n.W.Opts.PeriodOf(n.Seat)
}

// drawPeriod selects the lease period of the node's next process.
func (n *Node) drawPeriod() {
	w := n.W
	odds := choice.Odds{PPM: w.Opts.Rates[config.FaultLeasePeriod], Outcomes: 1}
	if !w.Healed && w.Choose(choice.Identity{A: n.Id(), N: n.Life}, choice.DecideLeasePeriod, odds) != 0 {
		n.WantsLongPeriod = !n.WantsLongPeriod
	}
	if n.usesLongPeriod == n.WantsLongPeriod {
		return
	}
	n.usesLongPeriod = n.WantsLongPeriod
	n.LongestUsed = max(n.LongestUsed, n.Period())
	w.Counts[config.FaultLeasePeriod]++
	w.Line(trace.Process, n.Id(), "is configured with a lease period of %v", n.Period())
}
