package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// The values of Options.Routing, which determines the requests that clients send to any node
// instead of the master.
//
// No value combines Replica.Submit, Replica.Read and Replica.ReadAnywhere, because that combination
// is not linearizable: a follower may apply a submitted update before the master does. Production
// servers never combine the three on one key space.
const (
	// RoutingMaster sends all requests to the master, like the clients of the native port.
	RoutingMaster = "master"
	// RoutingAnyNode sends all requests to any node, like the clients of the etcd port.
	RoutingAnyNode = "any-node"
	// RoutingMixedReads sends all updates and half of the reads to any node.
	RoutingMixedReads = "mixed-reads"
	// RoutingMixedUpdates sends all reads and half of the updates to any node.
	RoutingMixedUpdates = "mixed-updates"
	// RoutingMasterReads sends half of the updates to any node, and all reads to the master.
	RoutingMasterReads = "master-reads"
)

var routings = []string{RoutingMaster, RoutingAnyNode, RoutingMixedReads, RoutingMixedUpdates, RoutingMasterReads}

// ToAnyNode reports whether a client sends its n-th operation to any node.
func (o *Options) ToAnyNode(update bool, n uint32) bool {
	half := n%2 == 0
	switch o.Routing {
	case RoutingAnyNode:
		return true
	case RoutingMixedReads:
		return update || half
	case RoutingMixedUpdates:
		return !update || half
	case RoutingMasterReads:
		return update && half
	default:
		return false
	}
}

// MaySubmit reports whether the routing allows updates that are not forwarded.
func (o *Options) MaySubmit() bool { return o.Routing != RoutingMixedReads }

// Pipelines reports whether a client uses a pipelined connection. Such a connection carries both
// updates and reads to the master, which most routings do not allow.
func (o *Options) Pipelines(client uint8) bool {
	return o.Pipeline > 1 && (o.Routing == RoutingMaster || o.Routing == RoutingMasterReads && client%2 == 0)
}

// ConfiguredDiskTimeout returns the core.Config.DiskTimeout of all nodes.
func (o *Options) ConfiguredDiskTimeout() time.Duration {
	timeout := o.Lease * time.Duration(o.DiskTimeout)
	if o.Rates[FaultLeasePeriod] > 0 {
		// This is the shortest timeout with which a node accepts the long lease period.
		return max(timeout, o.LongPeriod()/core.MaxPeriods)
	}
	return timeout
}

// swarmRouting draws the routing of requests, the number of lease holders and the disk timeout.
func (o *Options) swarmRouting(s *choice.Stream) {
	o.Routing = choice.Pick(s, RoutingMaster, RoutingAnyNode, RoutingAnyNode, RoutingMixedReads, RoutingMixedUpdates, RoutingMasterReads)
	if o.Pipeline > 1 {
		o.Routing = choice.Pick(s, RoutingMaster, RoutingMasterReads)
	}
	// A server's disk timeout is eight times its default lease period. With a factor of three,
	// faults last long enough to exceed the timeout.
	o.DiskTimeout = choice.Pick(s, 0, 0, 0, 0, 3, 8)
	// With a shorter period, waiting for the shortest client lease to expire would take up most of
	// the run.
	if o.Lease >= 500*time.Millisecond && o.Users == 0 {
		o.LeaseHolders = choice.Pick(s, 0, 1, 2)
	}
	if o.Lease >= time.Second && o.LeaseHolders > 0 {
		o.LongTTL = choice.Pick(s, 0, 6)
	}
}

// focusedForwarding configures a small run in which many clients forward updates to masters that
// cannot replicate them. Some of these updates are chosen after their origins have sent them again.
func focusedForwarding(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultRevive)
	o.Fault = choice.Million
	o.Lease = 200 * time.Millisecond
	o.Leases = 8
	o.DiskTimeout = choice.Pick(s, 3, 8)
	o.Routing = choice.Pick(s, RoutingAnyNode, RoutingAnyNode, RoutingMixedReads)
	o.Clients = 16
	o.Ops = 8
	o.Delay = choice.Pick(s, "local", "lan", "pareto", "late")
	o.Duplicate = choice.Pick(s, 0, 100_000)
	o.Lose = choice.Pick(s, 0, 0, 50_000)
	o.FIFO = s.Below(2) == 0
	if s.Below(2) == 0 {
		o.shortLog()
		o.MaxEntries = 1
		o.FreezeEntries = choice.Pick(s, 2, 5)
		o.Rare = o.Rare.With(rare.SkippedBytes)
	}
	// Slow apply jobs let followers overtake the master, and prolong the replay after a restart.
	o.SlowJob = choice.Pick(s, 0, 200_000)
	if s.Below(3) == 0 {
		o.Faults = o.Faults.With(FaultRestart)
		o.Weak = 700_000
		o.Segment = 1 << 10 // small segments are replayed in several steps
		o.Ops = 16
	}
	// With a stable master and uneven delays, updates overtake the responses to read index requests.
	if s.Below(5) == 0 {
		o.Faults = FaultSet(0).With(FaultSlowNode)
		o.Delay = "late"
		o.FIFO = false
		o.Keys = 1
		o.Weak = 0
	}
	o.Rates[FaultCancel] = choice.Pick(s, FaultCancel.Class().PPM...)
}

// focusedResponses configures a small run in which nodes restart while they forward requests, and
// then receive the responses that were meant for their previous processes.
func focusedResponses(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultRestart)
	o.Fault = choice.Million
	o.StaleResponse = 600_000
	o.Routing = RoutingAnyNode
	o.Leases = 10
	o.Delay = choice.Pick(s, "local", "lan")
	if s.Below(2) == 0 {
		// Keep-alives are acknowledged, although some of them never reach the master.
		o.LeaseHolders = 12
		o.Lose = 100_000
		return
	}
	// The master is overloaded and refuses many updates.
	o.Lease = 200 * time.Millisecond
	o.Clients = 16
	o.Think = "busy"
	o.Sync = "slow"
	o.Flight = 100
	o.MaxPending = 3
}

// focusedClocks makes masters outlive their leases, because their clocks stop or run slowly, while clients read.
func focusedClocks(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultPauseMaster, choice.Pick(s, FaultIsolateMaster, FaultMasterLink, FaultSuspend))
	o.Drift = true
	o.ClockError = MaxClockError
	o.AdverseClocks = true
	o.Nodes = choice.Pick(s, 3, 3, 3, 5)
	o.Routing = choice.Pick(s, RoutingMaster, RoutingAnyNode)
	o.Lease = 200 * time.Millisecond
	o.Leases = 16
	o.Clients = 4
	o.Ops = 25
	o.Keys = 1
	o.Delay = choice.Pick(s, "local", "lan", "late")
	o.StaleResponse = choice.Pick(s, 0, 400_000)
	o.LeaseHolders = choice.Pick(s, 0, 0, 2)
	if s.Below(3) == 0 { // the pauses must be longer than the TTL of a client's lease
		o.Lease = 2 * time.Second
		o.Leases = 20
		o.Ops = 2
		o.LeaseHolders = 2
	}
}
