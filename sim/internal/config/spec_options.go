package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// SpecOptions returns the options of a seed, adapted for trace validation against the TLogPaxos
// specification. The run is shortened, because the model checker examines every step. Features that
// other specifications cover are disabled: lost disks and identities, datacentres, disk corruption
// and excessive clock drift. The seed also selects the cluster size and one of specPresets.
func SpecOptions(seed uint64) Options {
	o := Swarm(seed)
	s := choice.NamedStream(seed, "options/spec")
	o.specCluster(s)
	o.Lease = choice.Pick(s, 500*time.Millisecond, time.Second, 2*time.Second)
	o.Leases = 3 + s.Below(4)
	o.Clients = 1 + s.Below(2)
	o.Ops = 5 + s.Below(10)
	o.Datacentres = 0
	o.Rule = "majority"
	o.Sites = 0
	o.Far = sameDelay
	o.FarBack = sameDelay
	o.DiskCorruption = 0
	o.Bulk = 0
	o.UnevenLeases = false
	o.Rates[FaultLeasePeriod] = 0
	o.Rates[FaultRollbackMost] = 0
	o.Rates[FaultLoseMost] = 0
	o.Rates[FaultIOError] = 0
	o.Aim = false // one of its faults replaces a disk
	o.MVCCClients = 0
	o.LockContenders = 0
	o.Drift = false
	o.ClockError = min(o.ClockError, 19_000)
	o.LeaseReads = true // the specification has no confirmed reads
	o.ReadPause = 0
	// Pipelined requests would be batched into one instance, which makes the trace less
	// informative.
	o.Pipeline = 0
	o.MaxPending = 0
	// In the specification, the disk writes of a step are atomic.
	o.Campaign = campaignRecoverable
	o.Batch = 0
	// In the specification, a new master proposes all recovered values in one step.
	o.Flight = 0
	o.Addresses = false
	o.Alpha = 0
	o.Delta = 0
	o.Users = 0
	// Waiting for client leases, long timeouts and the end of a dispute would only lengthen the trace.
	o.Diverge = 0
	o.LeaseHolders = 0
	o.DiskTimeout = 0
	specPresets[s.Below(len(specPresets))](&o, s)
	o.dropDependent()
	return o
}

// specCluster draws the nodes of the cluster. Three voters are most common, but other sizes are
// included because their quorums differ. Four-node clusters include a learner, which stores values
// that it never voted for.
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

// specPresets lists the scenarios from which SpecOptions chooses.
var specPresets = []func(o *Options, s *choice.Stream){
	// Crashes and partitions cause frequent elections.
	func(o *Options, s *choice.Stream) {
		o.Faults = (o.Faults &^ specFaults).With(choice.Pick(s, FaultCrash, FaultPower, FaultKillMaster, FaultPowerAll)).
			With(choice.Pick(s, FaultIsolateMaster, FaultMasterLink, FaultAccepts, FaultPauseMaster))
		o.Fault = max(o.Fault, 300_000)
		o.AdminRequests = 100_000
	},
	// Masters transfer leadership, and nodes fail during the transfer.
	func(o *Options, s *choice.Stream) {
		o.Faults = FaultSet(0).With(FaultDropMaster).With(choice.Pick(s, FaultCrash, FaultKillMaster, FaultMasterLink))
		o.specSimplify()
		o.AdminRequests = 400_000
	},
	// A node falls so far behind that it needs a snapshot.
	func(o *Options, s *choice.Stream) {
		o.Faults = FaultSet(0).With(FaultIsolate).With(choice.Pick(s, FaultIsolateOutbound, FaultRestart, FaultPower))
		o.specSimplify()
		o.MaxEntries = 1
		o.FreezeEntries = 2
		o.Retain = 0
		o.Hold = 1
		o.Segment = 0
		o.Clients = 2
		o.Ops = 25 + s.Below(15)
		o.Think = "spread"
	},
}

// specSimplify disables message loss and slow disks, because the faults of a preset only have the
// intended effect if the unaffected nodes keep making progress.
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

// specFaults contains the faults that the specification does not model: loss of durable data, loss
// of whole disks, and membership changes.
var specFaults = (diskLosses | memberChanges).With(FaultSwap).With(FaultFlip).With(FaultZeroed).With(FaultUnreadable).With(FaultTruncateFile).
	With(FaultFileLost).With(FaultLostWrite).With(FaultMisdirected)
