package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// SpecOptions are a seed's own options, made short enough for a model checker that
// walks every step, and without what other specs than TLogPaxos treat: lost disks and
// identities, datacentres, damage, clocks that err by more than they may. A sample of
// them has clusters of all sizes, and runs about each of specPresets.
func SpecOptions(seed uint64) Options {
	o := Swarm(seed)
	s := choice.NamedStream(seed, "options/spec")
	o.specCluster(s)
	o.Lease, o.Leases = choice.Pick(s, 500*time.Millisecond, time.Second, 2*time.Second), 3+s.Below(4)
	o.Clients, o.Ops = 1+s.Below(2), 5+s.Below(10)
	o.Datacentres = 0
	o.Rule = "majority"
	o.Sites = 0
	o.Far = sameDelay
	o.FarBack = sameDelay
	o.DiskCorruption = 0
	o.Bulk = 0
	o.UnevenLeases = false
	o.Drift = false
	o.ReadPause = 0
	// what comes together is one instance, and there is less to tell
	o.Pipeline = 0
	o.MaxPending = 0
	// the spec's disk has all of a step or nothing
	o.Campaign = campaignRecoverable
	o.Batch = 0
	o.Flight = 0 // it proposes again in one step
	o.Addresses = false
	o.Delta = 0
	o.Users = 0
	specPresets[s.Below(len(specPresets))](&o, s)
	return o
}

// specCluster draws who is there: mostly three voters, but every size has its own quorums,
// and a learner takes up what it never voted for.
func (o *Options) specCluster(s *choice.Stream) {
	o.Nodes = choice.Pick(s, 1, 3, 3, 3, 3, 4, 5, 5)
	o.Learners = 0
	o.Witnesses = o.Witnesses & 1
	o.Masters = 0
	o.Preferred = 0
	if o.Nodes == 4 {
		o.Learners = core.SeatSet(0).With(core.Seat(s.Below(o.Nodes)))
		o.Witnesses &^= o.Learners
	}
	if o.Nodes == 1 {
		o.Witnesses = 0
	}
}

// specPresets are what a run may be about.
var specPresets = []func(o *Options, s *choice.Stream){
	func(o *Options, s *choice.Stream) { // masters come and go
		o.Faults = (o.Faults &^ specFaults).With(choice.Pick(s, FaultCrash, FaultPower, FaultKillMaster, FaultPowerAll)).
			With(choice.Pick(s, FaultIsolateMaster, FaultMasterLink, FaultAccepts, FaultPauseMaster))
		o.Fault = max(o.Fault, 300_000)
		o.AdminRequests = 100_000
	},
	func(o *Options, s *choice.Stream) { // they hand over, and die in the middle of it
		o.Faults = FaultSet(0).With(FaultDropMaster).With(choice.Pick(s, FaultCrash, FaultKillMaster, FaultMasterLink))
		o.specSimplify()
		o.AdminRequests = 400_000
	},
	func(o *Options, s *choice.Stream) { // a node that was away needs a snapshot
		o.Faults = FaultSet(0).With(FaultIsolate).With(choice.Pick(s, FaultIsolateOutbound, FaultRestart, FaultPower))
		o.specSimplify()
		o.MaxEntries = 1
		o.FreezeEntries = 2
		o.Retain = 0
		o.Hold = 1
		o.Segment = 0
		o.Clients, o.Ops, o.Think = 2, 25+s.Below(15), "spread"
	},
}

// specSimplify leaves a run to its faults: what they do takes the others to go on meanwhile.
func (o *Options) specSimplify() {
	o.Delay = "lan"
	o.Sync = "fast"
	o.Lose = 0
	o.Stall = 0
	o.SlowJob = 0
	o.LeaveOut = false
	o.Nodes = max(o.Nodes, 3)
	o.Leases = 8
	o.Fault = choice.Million
	o.AdminRequests = 0
}

// specFaults take durable bytes, or whole disks, or change the voters.
var specFaults = (diskLosses | memberChanges).With(FaultSwap).With(FaultFlip).With(FaultZeroed).With(FaultUnreadable).With(FaultTruncateFile).
	With(FaultFileLost).With(FaultLostWrite).With(FaultMisdirected)
