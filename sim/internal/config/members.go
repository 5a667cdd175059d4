package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// MemberFaults lists the fault classes that change the set of voters, and the classes that count
// their effects.
var MemberFaults = []Fault{FaultWipe, FaultLogLost, FaultUnmounted, FaultRollback, FaultReadmitted, FaultAdd, FaultRemove, FaultReplace, FaultPromote, FaultSwitchOff, FaultMidChange, FaultHostile}

// diskLosses contains the faults that make a node lose its promises. memberChanges contains the
// membership changes that an operator requests.
const (
	diskLosses    FaultSet = 1<<FaultWipe | 1<<FaultLogLost | 1<<FaultUnmounted | 1<<FaultRollback
	memberChanges FaultSet = 1<<FaultAdd | 1<<FaultRemove | 1<<FaultReplace | 1<<FaultPromote
)

// swarmMembers enables membership changes and a random subset of disk losses in one of six runs,
// independently of the preset. In the other runs, operators do not change the voters, so the
// cluster keeps its initial size.
func (o *Options) swarmMembers(s *choice.Stream) {
	o.Faults &^= memberChanges
	o.Addresses = s.Below(2) == 0
	if s.Below(6) == 0 {
		o.Faults |= memberChanges | diskLosses&FaultSet(s.Next())
		o.AddSpares(s.Below(3))
	}
	o.swarmDelta(s)
}

// fitsMemberCalls reports whether etcd's API can describe every node. It has no datacentres and no witnesses.
func (o *Options) fitsMemberCalls() bool {
	return o.Rule != core.RuleLocality.String() && o.Witnesses == 0
}

// swarmJoining lets the operator use etcd's API and start wrong machines in half of the runs with membership changes.
// The caller must then turn off the options whose requirements are not met.
func (o *Options) swarmJoining(s *choice.Stream) {
	if o.Faults&memberChanges == 0 || s.Below(2) == 0 {
		return
	}
	o.Addresses = true
	o.MemberCalls = true
	o.EtcdFlags = s.Below(4) != 0
	o.Rates[FaultMove] = choice.Pick(s, 0, 50_000, 200_000)
	o.Rates[FaultRemovedDisk] = choice.Pick(s, 0, 200_000)
	o.Rates[FaultStranger] = choice.Pick(s, 0, 200_000)
	o.Rates[FaultRefusal] = choice.Pick(s, 0, 0, 100_000)
}

// swarmDelta draws the number of instances after which a membership change takes effect. It usually
// picks a small number, so that more changes complete within a run. Runs under the locality rule
// keep the default, because a request to stop waiting for a failed datacentre needs the additional
// instances.
func (o *Options) swarmDelta(s *choice.Stream) {
	if o.Rule != core.RuleLocality.String() {
		o.Delta = choice.Pick(s, 0, core.DefaultAlpha+1, core.DefaultAlpha+1, 24)
	}
}

// AddSpares adds n nodes that are configured as learners, up to a total of MaxNodes.
func (o *Options) AddSpares(n int) {
	for ; n > 0 && o.Nodes < MaxNodes; n-- {
		o.Learners = o.Learners.With(core.Seat(o.Nodes))
		o.Nodes++
	}
}

// focusedMembers configures a small run that combines disk losses or membership changes with one
// other kind of fault.
func focusedMembers(o *Options, s *choice.Stream) {
	o.onlyFaults(choice.Pick(s, FaultRestart, FaultPower, FaultPowerAll, FaultIsolate, FaultIsolateMaster, FaultPauseMaster, FaultMasterLink, FaultDropMaster))
	o.Lease = 200 * time.Millisecond
	o.Leases = 16
	o.Fault = choice.Million
	o.Addresses = true
	o.Faults |= choice.Pick(s, diskLosses, memberChanges, diskLosses|memberChanges, diskLosses|memberChanges, 1<<FaultRollback, 1<<FaultRollback|memberChanges)
	o.focusedCluster(s)
	o.AdminRequests = choice.Pick(s, 0, 0, 400_000)
	o.Diverge = choice.Pick(s, 0, 0, 0, 200_000)
	if s.Below(3) == 0 {
		o.shortLog()
	}
	o.Delay = choice.Pick(s, "local", "lan", "distant")
	o.Sync = choice.Pick(s, "fast", "slow")
	o.Lose = choice.Pick(s, 0, 0, 100_000)
	o.Clients = 2
	o.Ops = 40
	o.Period = 10
	o.JobCrash = choice.Pick(s, 0, 0, 10_000)
	o.LeaveOut = s.Below(3) == 0
	o.Rates[FaultMidChange] = choice.Pick(s, 0, 100_000, 300_000)
	o.Replay = choice.Pick(s, 0, 0, 50_000)
	if s.Below(4) == 0 {
		o.Faults = o.Faults.With(FaultFlip)
		o.DiskCorruption = choice.Million
	}
	o.swarmDelta(s)
	o.Routing = choice.Pick(s, RoutingMaster, RoutingAnyNode)
}

// focusedRemovals configures a small run in which members are removed, forge messages, and may be added again.
func focusedRemovals(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultRemove, choice.Pick(s, FaultAdd, FaultReplace, FaultPromote),
		choice.Pick(s, FaultRestart, FaultPower, FaultIsolate, FaultDropMaster, FaultWipe))
	o.Rates[FaultHostile] = 50_000
	o.Fault = choice.Million
	o.Lease = 200 * time.Millisecond
	o.Leases = 12
	o.Addresses = true
	o.Nodes = choice.Pick(s, 2, 2, 3)
	o.AddSpares(s.Below(3))
	if s.Below(3) == 0 {
		o.shortLog()
	}
	o.Delay = choice.Pick(s, "local", "lan")
	o.swarmDelta(s)
	o.Routing = choice.Pick(s, RoutingMaster, RoutingAnyNode)
}

// focusedMemberCalls configures a small run in which an operator sends membership requests to any node, while
// masters change and old messages return.
func focusedMemberCalls(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultAdd, FaultRemove, FaultPromote,
		choice.Pick(s, FaultIsolate, FaultIsolate, FaultPause, FaultCrash),
		choice.Pick(s, FaultDropMaster, FaultIsolateMaster, FaultKillMaster, FaultRevive, FaultTransfers, FaultWipe))
	o.smallChangingCluster(s)
	o.MemberCalls = s.Below(4) != 0
	o.EtcdFlags = o.MemberCalls && s.Below(3) != 0
	if o.MemberCalls {
		o.Rates[FaultMove] = choice.Pick(s, 0, 200_000)
		o.Rates[FaultRefusal] = choice.Pick(s, 0, 200_000, 200_000)
	}
	o.Rates[FaultMidChange] = choice.Pick(s, 0, 100_000, 300_000)
	o.Delay = choice.Pick(s, "local", "lan", "late")
	o.Lose = choice.Pick(s, 0, 0, 100_000)
	o.Duplicate = choice.Pick(s, 0, 100_000)
	o.Replay = choice.Pick(s, 0, 100_000, 300_000)
}

// focusedJoining configures a small run in which members are replaced and moved, and wrong machines start.
func focusedJoining(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultAdd, FaultRemove, FaultPromote,
		choice.Pick(s, FaultWipe, FaultWipe, FaultUnmounted, FaultLogLost, FaultRestart, FaultIsolate))
	o.smallChangingCluster(s)
	if s.Below(4) == 3 { // long enough for the membership to forget its first removal
		o.Lease = core.MinLease
		o.Leases = 100
	}
	o.EtcdFlags = s.Below(5) != 0
	o.MemberCalls = o.EtcdFlags || s.Below(2) == 0
	o.Rates[FaultRemovedDisk] = 300_000
	if o.MemberCalls {
		o.Rates[FaultMove] = choice.Pick(s, 0, 100_000, 300_000)
	}
	if o.EtcdFlags {
		o.Rates[FaultStranger] = 300_000
	}
	o.Delay = choice.Pick(s, "local", "lan")
	o.Replay = choice.Pick(s, 0, 0, 50_000)
	o.OldVersion = choice.Pick(s, 0, 0, 0, 300_000)
}

// smallChangingCluster draws the settings that focusedMemberCalls and focusedJoining share.
func (o *Options) smallChangingCluster(s *choice.Stream) {
	o.Fault = choice.Million
	o.Lease = 200 * time.Millisecond
	o.Leases = 20
	o.Addresses = true
	o.Nodes = choice.Pick(s, 1, 2, 3, 3, 3)
	o.AddSpares(1 + s.Below(2))
	if s.Below(4) == 0 {
		o.shortLog()
	}
	o.Delta = core.DefaultAlpha + 1
	o.Routing = choice.Pick(s, RoutingMaster, RoutingAnyNode)
}

// focusedCluster draws the cluster for focusedMembers. It adds spare nodes if membership changes
// are enabled. In one of three runs, it selects the quorum rule that requires every datacentre.
func (o *Options) focusedCluster(s *choice.Stream) {
	spares := 0
	if o.Faults&memberChanges != 0 {
		o.Nodes = choice.Pick(s, 1, 2, 3, 3, 3)
		spares = 1 + s.Below(2)
	}
	switch s.Below(3) {
	case 0:
		o.Datacentres = choice.Pick(s, 2, 3)
		o.Rule = core.RuleLocality.String()
		o.LoseSite = 300_000
	case 1:
		o.swarmRoles(s)
	}
	o.AddSpares(spares)
}

// PlacesVersion is the protocol version from which a cluster records the disks and addresses that it has admitted.
const PlacesVersion = 9
