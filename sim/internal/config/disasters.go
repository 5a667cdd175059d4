package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// focusedDisasters configures a small run in which a majority is rolled back or lost, together with
// one other kind of fault. The cluster has one to five nodes, and its members may change.
func focusedDisasters(o *Options, s *choice.Stream) {
	o.onlyFaults(choice.Pick(s, FaultRestart, FaultPower, FaultIsolate, FaultIsolateMaster, FaultPauseMaster, FaultDropMaster, FaultVotes, FaultAccepts))
	o.Fault = choice.Pick(s, 0, 300_000, choice.Million)
	o.Lease = 200 * time.Millisecond
	o.Leases = 20
	o.Rates[FaultRollbackMost] = choice.Pick(s, 0, 300_000, 300_000)
	o.Rates[FaultLoseMost] = choice.Pick(s, 0, 0, 100_000)
	if o.Rates[FaultRollbackMost] == 0 {
		o.Rates[FaultLoseMost] = 200_000
	}
	o.Nodes = choice.Pick(s, 1, 2, 3, 3, 3, 3, 4, 5)
	if s.Below(4) == 0 {
		o.swarmRoles(s)
	}
	if s.Below(3) == 0 && o.Nodes < 5 {
		o.Faults |= memberChanges
		o.AddSpares(1)
	}
	o.swarmDelta(s)
	o.Addresses = s.Below(2) == 0
	if s.Below(3) == 0 {
		o.shortLog()
	}
	o.Period = choice.Pick(s, 2, 10)
	o.Delay = choice.Pick(s, "local", "lan", "pareto")
	o.Sync = choice.Pick(s, "fast", "disk")
	o.Lose = choice.Pick(s, 0, 0, 100_000)
	o.Replay = choice.Pick(s, 0, 0, 50_000)
	o.Clients = 2
	o.Ops = 60
	o.Weak = choice.Pick(s, 0, 200_000)
	o.MVCCClients = choice.Pick(s, 0, 0, 0, 1)
	o.Routing = choice.Pick(s, RoutingMaster, RoutingAnyNode)
	if o.Nodes == 1 && o.Rates[FaultRollbackMost] > 0 && s.Below(3) != 0 {
		// The cluster grows, so that its first node can return to an image in which it is the only voter.
		o.AddSpares(2)
		o.Faults = o.Faults.With(FaultAdd)
		o.Fault = choice.Million
		o.Rates[FaultRollbackMost] = 100_000
	}
}
