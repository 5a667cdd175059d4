package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// MemberFaults are the classes that change which nodes vote, and what they lead to.
var MemberFaults = []Fault{FaultWipe, FaultLogLost, FaultUnmounted, FaultRollback, FaultReadmitted, FaultAdd, FaultRemove, FaultReplace, FaultPromote, FaultSwitchOff, FaultMidChange}

// Those of them that take a disk's promises, and those that are an operator's.
const (
	diskLosses    FaultSet = 1<<FaultWipe | 1<<FaultLogLost | 1<<FaultUnmounted | 1<<FaultRollback
	memberChanges FaultSet = 1<<FaultAdd | 1<<FaultRemove | 1<<FaultReplace | 1<<FaultPromote
)

// swarmMembers lets disks and members come and go in one run of six, whatever else it is about.
// In the others no operator changes the voters: there a cluster keeps the size that was drawn.
func (o *Options) swarmMembers(s *choice.Stream) {
	o.Faults &^= memberChanges
	o.Addresses = s.Below(2) == 0
	if s.Below(6) == 0 {
		o.Faults |= memberChanges | diskLosses&FaultSet(s.Next())
		o.AddSpares(s.Below(3))
	}
	o.swarmDelta(s)
}

// swarmDelta mostly brings boundaries near, so that a run has more of them. Waivers need the room
// of the default.
func (o *Options) swarmDelta(s *choice.Stream) {
	if o.Rule != core.RuleLocality.String() {
		o.Delta = choice.Pick(s, 0, core.DefaultAlpha+1, core.DefaultAlpha+1, 24)
	}
}

// AddSpares adds machines that are learners by their files.
func (o *Options) AddSpares(n int) {
	for ; n > 0 && o.Nodes < MaxNodes; n-- {
		o.Learners = o.Learners.With(core.Seat(o.Nodes))
		o.Nodes++
	}
}

// focusedMembers is the focused run in which disks or members come and go, beside one other kind of trouble.
func focusedMembers(o *Options, s *choice.Stream) {
	o.onlyFaults(choice.Pick(s, FaultRestart, FaultPower, FaultPowerAll, FaultIsolate, FaultIsolateMaster, FaultPauseMaster, FaultMasterLink, FaultDropMaster))
	o.Lease = 200 * time.Millisecond
	o.Leases = 16
	o.Fault = choice.Million
	o.Addresses = true
	o.Faults |= choice.Pick(s, diskLosses, memberChanges, diskLosses|memberChanges, diskLosses|memberChanges, 1<<FaultRollback, 1<<FaultRollback|memberChanges)
	o.focusedCluster(s)
	o.AdminRequests, o.Diverge = choice.Pick(s, 0, 0, 400_000), choice.Pick(s, 0, 0, 0, 200_000)
	if s.Below(3) == 0 {
		o.shortLog()
	}
	o.Delay, o.Sync, o.Lose = choice.Pick(s, "local", "lan", "distant"), choice.Pick(s, "fast", "slow"), choice.Pick(s, 0, 0, 100_000)
	o.Clients, o.Ops, o.Period, o.JobCrash, o.LeaveOut = 2, 40, 10, choice.Pick(s, 0, 0, 10_000), s.Below(3) == 0
	o.Rates[FaultMidChange], o.Replay = choice.Pick(s, 0, 100_000, 300_000), choice.Pick(s, 0, 0, 50_000)
	if s.Below(4) == 0 {
		o.Faults = o.Faults.With(FaultFlip)
		o.DiskCorruption = choice.Million
	}
	o.swarmDelta(s)
}

// focusedCluster draws its nodes: with spare ones if an operator has a use for them, and often under the locality rule.
func (o *Options) focusedCluster(s *choice.Stream) {
	spares := 0
	if o.Faults&memberChanges != 0 {
		o.Nodes, spares = choice.Pick(s, 1, 2, 3, 3, 3), 1+s.Below(2)
	}
	switch s.Below(3) {
	case 0:
		o.Datacentres, o.Rule, o.LoseSite = choice.Pick(s, 2, 3), core.RuleLocality.String(), 300_000
	case 1:
		o.swarmRoles(s)
	}
	o.AddSpares(spares)
}
