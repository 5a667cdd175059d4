package check

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file checks the master leases of all nodes at one instant of simulated time.

// checkLeases checks the nodes of one branch that would serve consistent reads now.
func (c *Checker) checkLeases(t *cluster.Truth) {
	var serving core.SeatSet
	for _, n := range c.w.Nodes {
		if n.Truth == t && n.Up && n.Replica != nil {
			t.Serving.Published = max(t.Serving.Published, n.Replica.Reads().Applied())
			if n.Replica.Reads().Leased(n.ClockFn) {
				serving = serving.With(n.Seat)
				if n.Replaced() {
					c.w.Fail("stays-fenced", "n%d would serve consistent reads after it has learned that its cluster was replaced",
						n.Seat)
				}
				c.w.Report(t.Log.CheckNotForming(n.Seat))
				c.w.Report(oracle.CheckEligible(n.Self(), c.w.Opts.Eligible(t.Members.Electors(n.Seat).Seats)))
				c.w.Report(t.Members.CheckServing(n.Seat, t.Commits.Of(n.Seat)))
				if !n.Replica.Reads().Behind() {
					stale := t.Serving.Check(n.Seat, n.Replica.Reads().Applied())
					c.w.ReportUnless(stale, exception.OverlappingLeases, c.w.Opts.Drift)
				}
			}
		}
	}
	c.w.ReportUnless(t.Leases.Check(serving), exception.OverlappingLeases, c.w.Opts.Drift)
	for _, n := range c.w.Nodes {
		if serving.Has(n.Seat) {
			c.w.Report(t.Steps.CheckServing(n.Seat, n.Clk.At(c.w.Now)))
		}
	}
}
