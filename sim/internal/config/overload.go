package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// focusedOverload configures a small run in which greedy users send more work than the nodes can apply. The
// lease period and the disk timeout are the defaults of a server.
func focusedOverload(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultDropMaster)
	o.Fault = choice.Pick(s, 0, 0, 100_000)
	o.Lease = 750 * time.Millisecond
	o.DiskTimeout = 8
	o.Leases = 10
	o.Routing = RoutingAnyNode
	o.Ops = 5
	o.LeaseHolders = 1
	o.Greedy = choice.Pick(s, 6, 18)
	o.HeavyWork = choice.Pick(s, 2, 4, 4, 16, 128)
	o.KnownCost = o.HeavyWork <= 4 && s.Below(3) == 0
	o.Deadline = choice.Pick(s, 0, 600, 2_000)
	o.SlowApply = choice.Pick(s, 0, 70, 70, 700)
	o.SlowApply = min(o.SlowApply, 10_000/o.HeavyWork) // no update takes longer than the disk timeout
	o.Delay = choice.Pick(s, "local", "lan")
	o.Duplicate = choice.Pick(s, 0, 0, 100_000)
	if s.Below(4) == 0 {
		o.Lose = 50_000
		o.FIFO = false
		o.Faults = o.Faults.With(choice.Pick(s, FaultKillMaster, FaultIsolateMaster))
	}
}

// ChecksDelays reports whether the run has greedy clients, and is without those faults of focusedOverload
// that can delay a request for any length of time.
func (o *Options) ChecksDelays() bool {
	overloaded := o.Greedy > 0 && o.HeavyWork > 0 && !o.Ranges
	return overloaded && o.Lose == 0 && o.Faults&^FaultSet(0).With(FaultDropMaster) == 0
}
