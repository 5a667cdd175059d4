package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Swarm derives the options of a run from its seed. Each run disables many faults and injects
// others at a very high rate, because faults that always occur together can mask the bugs that one
// of them would expose alone.
func Swarm(seed uint64) Options {
	o := SwarmWithoutBudget(seed)
	o.budgetDivergence(IsFocused(seed))
	return o
}

// budgetDivergence separates injected divergence from the faults that make a node with a correct store lose its vote.
// Their combinations often leave a dispute that only an operator can decide, which ends the run without testing a
// recovery. A focused run gives up those faults, and a regular run gives up the divergence.
func (o *Options) budgetDivergence(focused bool) {
	const takeVotes = memberChanges | 1<<FaultRollback
	losesSite := o.LoseSite > 0 && o.Datacentres > 0
	switch {
	case o.Diverge == 0:
	case focused:
		o.LeaveOut = false
		o.Faults &^= takeVotes
	case o.LeaveOut || losesSite || o.Faults&takeVotes != 0:
		o.Diverge = 0
	}
}

// SwarmWithoutBudget is like Swarm, but combines injected divergence with rollbacks, changes of members and nodes that
// stay faulty.
func SwarmWithoutBudget(seed uint64) Options {
	s := choice.NamedStream(seed, "options")
	o := Options{
		Nodes:   choice.Pick(s, 1, 2, 3, 3, 3, 3, 3, 5),
		Lease:   choice.Pick(s, 200*time.Millisecond, 500*time.Millisecond, time.Second, 2*time.Second),
		Routing: RoutingMaster,
		Leases:  4 + s.Below(10),
		Keys:    1 + s.Below(6),
		Ranges:  s.Below(3) == 0,
	}
	o.swarmNetwork(choice.NamedStream(seed, "options/network"))
	o.swarmNodes(choice.NamedStream(seed, "options/nodes"))
	for f := range SlotFaults {
		if choice.NamedStream(seed, "options/fault/"+f.String()).Below(3) == 0 {
			o.Faults = o.Faults.With(f)
		}
	}
	o.swarmClients(choice.NamedStream(seed, "options/clients"))
	o.swarmLog(choice.NamedStream(seed, "options/log"))
	o.swarmDisk(choice.NamedStream(seed, "options/disk"))
	o.swarmCorruption(choice.NamedStream(seed, "options/rot"))
	o.swarmStore(choice.NamedStream(seed, "options/store"))
	o.AdminRequests = choice.Pick(choice.NamedStream(seed, "options/orders"), 0, 0, 100_000, 400_000)
	if b := choice.NamedStream(seed, "options/bulk"); b.Below(5) == 0 && !o.Ranges {
		o.Bulk = choice.Pick(b, 10, 100, 1000, 9999)
	}
	o.swarmRoles(choice.NamedStream(seed, "options/roles"))
	o.swarmSites(choice.NamedStream(seed, "options/sites"))
	o.swarmLinks(choice.NamedStream(seed, "options/links"))
	o.swarmWorkload(choice.NamedStream(seed, "options/workload"))
	o.Vacuum = choice.Pick(choice.NamedStream(seed, "options/vacuum"), 0, 1, 4, 16)
	o.Scrub = choice.Pick(choice.NamedStream(seed, "options/scrub"), 0, 0, 0, 0, 0, 40)
	if o.DiskCorruption > 0 {
		o.Scrub = choice.Pick(choice.NamedStream(seed, "options/scrub"), 0, 10, 20, 40)
	}
	o.ReadHold = choice.Pick(choice.NamedStream(seed, "options/read-hold"), 0, 0, 20_000, 200_000)
	o.ReadAlone = choice.Pick(choice.NamedStream(seed, "options/read-alone"), 0, 500_000, choice.Million)
	o.LeaseReplay = choice.Pick(choice.NamedStream(seed, "options/echo"), 0, 0, 0, 20_000)
	o.swarmWriteSizes(choice.NamedStream(seed, "options/pieces"))
	o.ExposeFreed = choice.NamedStream(seed, "options/freed").Below(3) == 0
	o.PartialWrite = choice.Pick(choice.NamedStream(seed, "options/cut-write"), 0, 200_000, 500_000)
	o.Misread = choice.Pick(choice.NamedStream(seed, "options/misread"), 0, 0, 0, 2_000, 20_000)
	o.StaleResponse = choice.Pick(choice.NamedStream(seed, "options/haunt"), 0, 0, 0, 50_000, 400_000)
	o.SlowJob = choice.Pick(choice.NamedStream(seed, "options/crawl"), 0, 0, 0, 5_000, 50_000)
	o.swarmPipeline(choice.NamedStream(seed, "options/pipeline"))
	o.LockOps = choice.Pick(choice.NamedStream(seed, "options/alike"), 0, 0, 0, 100_000, choice.Million)
	o.LongKeys = choice.NamedStream(seed, "options/long").Below(6) == 0
	o.EdgeSizes = o.Bandwidth == 0 && choice.NamedStream(seed, "options/sized").Below(5) == 0
	o.Mixed = choice.Pick(choice.NamedStream(seed, "options/mixed"), 0, 0, 200_000, choice.Million)
	o.BinaryKeys = choice.NamedStream(seed, "options/odd").Below(4) == 0
	if choice.NamedStream(seed, "options/keys").Below(8) == 0 {
		o.Keys = 40 // too many for one leaf page of the store
	}
	if choice.NamedStream(seed, "options/distant").Below(10) == 0 {
		o.Delay = "distant"
	}
	o.Diverge = choice.Pick(choice.NamedStream(seed, "options/astray"), 0, 50_000, 200_000)
	o.LoseSite = choice.Pick(choice.NamedStream(seed, "options/lose-site"), 0, 500_000, choice.Million)
	o.HeaderCorruption = choice.Pick(choice.NamedStream(seed, "options/heads"), 0, 0, 300_000)
	o.OldVersion = choice.Pick(choice.NamedStream(seed, "options/older"), 0, 0, 300_000, 700_000)
	o.QuietInterval = choice.Pick(choice.NamedStream(seed, "options/truce"), 0, 8, 12, 20) // only affects long runs
	for f := range faultEnd {
		if rates := f.Class().PPM; rates != nil {
			o.Rates[f] = choice.Pick(choice.NamedStream(seed, "options/"+f.String()), rates...)
		}
	}
	o.WallClocks = choice.NamedStream(seed, "options/wall-clocks").Below(3) == 0
	o.swarmPreset(seed)
	if !IsFocused(seed) {
		o.swarmMembers(choice.NamedStream(seed, "options/members"))
		o.Users = choice.Pick(choice.NamedStream(seed, "options/users"), 0, 0, 0, 0, 0, 0, 0, 0, 50_000, 250_000)
		o.swarmRouting(choice.NamedStream(seed, "options/routing"))
		o.swarmArchive(choice.NamedStream(seed, "options/archive"))
		o.Alpha = choice.Pick(choice.NamedStream(seed, "options/alpha"), 0, 0, 0, 0, 1, 3)
		o.swarmClocks(choice.NamedStream(seed, "options/clocks"))
		o.swarmDependentFaults(seed)
		o.swarmJoining(choice.NamedStream(seed, "options/admission"))
	}
	o.swarmMixture(seed)
	o.dropDependent()
	if !IsFocused(seed) {
		o.swarmSizeLimit(choice.NamedStream(seed, "options/size-limit"))
	}
	return o
}

// swarmDependentFaults enables the faults that can occur only in combination with others.
func (o *Options) swarmDependentFaults(seed uint64) {
	if choice.NamedStream(seed, "options/dependent").Below(2) == 0 {
		return
	}
	if o.Faults.Has(FaultRemove) {
		o.Rates[FaultHostile] = 5_000
	}
	// A sync reports its error late only if the log has a single segment.
	if o.Faults.Has(FaultSyncError) && PresetOf(seed) == "" {
		o.MaxEntries = 0
		o.Segment = 0
	}
}

// swarmClocks gives a third of the runs clocks that stop, slow down and speed up. Some of the other runs use
// lease reads.
func (o *Options) swarmClocks(s *choice.Stream) {
	if s.Below(3) != 0 {
		o.LeaseReads = s.Below(4) == 0
		return
	}
	o.Drift = true
	o.ClockError = choice.Pick(s, 100_000, 300_000, MaxClockError)
	o.Faults = o.Faults.With(FaultSuspend).With(FaultPauseMaster)
}

// MaxClockError is the limit of Options.ClockError. The fastest clock then runs three times as fast as the slowest.
const MaxClockError = 500_000

// Stretched returns a copy of o in which the duration and the number of operations are both
// multiplied by factor.
func (o Options) Stretched(factor int) Options {
	o.Leases *= factor
	o.Ops *= factor
	return o
}

func (o *Options) swarmNetwork(s *choice.Stream) {
	o.Delay = choice.Pick(s, "local", "lan", "lan", "wan", "late", "late")
	if o.Delay == "wan" && o.Lease < 500*time.Millisecond {
		o.Delay = "lan"
	}
	o.Lose = choice.Pick(s, 0, 0, 1_000, 20_000, 100_000, 300_000)
	o.Duplicate = choice.Pick(s, 0, 0, 10_000, 100_000)
	o.FIFO = s.Below(4) == 0
}

// swarmSites draws the network sites and the delays between them. If there are datacentres, each is
// a site.
func (o *Options) swarmSites(s *choice.Stream) {
	o.Sites = choice.Pick(s, 0, 0, 0, 2, 3)
	if o.Datacentres > 0 {
		o.Sites = o.Datacentres
	}
	o.Far = choice.Pick(s, sameDelay, "wan", "late", "log-normal")
	o.FarBack = choice.Pick(s, sameDelay, sameDelay, "wan", "pareto")
	if o.Lease < 500*time.Millisecond && (o.Far == "wan" || o.FarBack == "wan") {
		o.Far = "lan"
		o.FarBack = "pareto"
	}
	if o.Sites == 0 {
		o.Far = sameDelay
		o.FarBack = sameDelay
	}
	if name := choice.Pick(s, "", "", "", "", "constant", "exponential", "log-normal", "pareto"); name != "" {
		o.Delay = name
	}
}

// swarmLinks draws the network faults other than independent message loss and duplication.
func (o *Options) swarmLinks(s *choice.Stream) {
	o.ShareFrames = s.Below(2) == 0
	o.Burst = choice.Pick(s, 0, 0, 0, 2_000, 20_000)
	o.LoseKind = noKind
	o.LoseKindRate = choice.Pick(s, 100_000, 500_000, 900_000)
	if s.Below(6) == 0 {
		o.LoseKind = kindGroupNames[s.Below(int(KindGroupEnd))]
	}
	o.Bandwidth = choice.Pick(s, 0, 0, 0, 10_000, 50_000, 500_000)
	o.Queue = choice.Pick(s, 1_000, 5_000, 50_000)
	o.Reset = choice.Pick(s, 0, 0, 1_000, 10_000, 50_000)
	o.Corrupt = choice.Pick(s, 0, 0, 0, 1_000, 20_000)
	o.Replay = choice.Pick(s, 0, 0, 1_000, 20_000, 100_000)
}

func (o *Options) swarmNodes(s *choice.Stream) {
	o.Sync = choice.Pick(s, "fast", "disk", "disk", "slow")
	o.Stall = choice.Pick(s, 0, 0, 0, 3_000, 20_000)
	o.Fault = choice.Pick(s, 0, 100_000, 300_000, 600_000)
	o.JobCrash = choice.Pick(s, 0, 0, 1_000, 10_000)
	o.OpenCrash = choice.Pick(s, 0, 0, 200_000)
	o.Power = choice.Pick(s, 0, 500_000, 900_000)
	o.Lost = choice.Pick(s, 300_000, 700_000, choice.Million)
	o.Torn = choice.Pick(s, 0, 0, 300_000)
	o.ClockError = choice.Pick(s, 0, 1_000, 10_000, 19_000)
	o.AdverseClocks = s.Below(2) == 0
	o.LeaveOut = s.Below(3) == 0
	o.UnevenLeases = s.Below(6) == 0
	o.LoopPause = choice.Pick(s, 0, 0, 1_000, 5_000)
	o.ReadPause = choice.Pick(s, 0, 0, 30_000)
	o.MaxEntries = choice.Pick(s, 0, 16, 64)
}

func (o *Options) swarmClients(s *choice.Stream) {
	o.Clients = 1 + s.Below(4)
	o.Ops = 10 + s.Below(40)
	o.Think = choice.Pick(s, "busy", "spread", "spread")
	o.ClientLose = choice.Pick(s, 0, 0, 20_000)
}

// swarmWorkload draws the options for additional operation types, stale reads and retries.
func (o *Options) swarmWorkload(s *choice.Stream) {
	o.Wide = s.Below(2) == 0
	o.Weak = choice.Pick(s, 0, 0, 200_000, 700_000)
	o.Retry = choice.Pick(s, 0, 500_000, choice.Million)
}

// swarmPipeline draws the pipeline depth of clients and the queue limit of nodes.
func (o *Options) swarmPipeline(s *choice.Stream) {
	o.Pipeline = choice.Pick(s, 0, 0, 0, 4, 16)
	o.MaxPending = choice.Pick(s, 0, 0, 5, 20)
}

// swarmLog draws the size of the log cache. A tiny cache forces entries to be read from disk
// concurrently with appends and syncs.
func (o *Options) swarmLog(s *choice.Stream) {
	o.Cache = choice.Pick(s, 0, 0, 1, 1_000, 4_000)
}

// swarmDisk draws the rates of writeback failures and page cache evictions.
func (o *Options) swarmDisk(s *choice.Stream) {
	o.WritebackError = choice.Pick(s, 0, 200_000, 500_000)
	o.Evict = choice.Pick(s, 0, 500_000, choice.Million)
}

// swarmCorruption draws the rate of disk corruption, whether it may exceed the repairable amount,
// and how a power loss tears sectors.
func (o *Options) swarmCorruption(s *choice.Stream) {
	o.DiskCorruption = choice.Pick(s, 0, 0, 0, 500_000, choice.Million)
	o.Campaign = choice.Pick(s, campaignRecoverable, campaignRecoverable, CampaignRefusal)
	o.Sectors = choice.Pick(s, sectorRules...)
	o.Images = s.Below(2) == 0
}

// swarmWriteSizes draws the size limits of log writes, checkpoint steps and in-flight values. Small
// limits split an operation that is normally one step into several steps, between which faults can
// occur.
func (o *Options) swarmWriteSizes(s *choice.Stream) {
	o.Batch = choice.Pick(s, 0, 0, 0, 1, 300, 2_000)
	o.Slice = choice.Pick(s, 0, 0, 1, 4)
	o.Flight = choice.Pick(s, 0, 0, 500, 4_000)
}

// swarmStore draws the checkpoint frequency and the log retention. With short retention, a node
// that was unavailable for a long time needs a snapshot.
func (o *Options) swarmStore(s *choice.Stream) {
	o.FreezeEntries = choice.Pick(s, 0, 5, 20, 20, 100)
	o.FreezeBytes = choice.Pick(s, 0, 2_000, 20_000)
	o.Period = choice.Pick(s, 0, 2, 5, 20)
	o.Pages = choice.Pick(s, 1<<12, 1<<15, 1<<17, 1<<20)
	o.Retain = choice.Pick(s, 0, 0, 10, 50, 1<<30)
	o.Segment = choice.Pick(s, 0, 0, 1<<15, 1<<17)
	o.Compress = s.Below(2) == 0
	o.Reserve = choice.Pick(s, 0, 1<<15)
	o.Preallocate = choice.Pick(s, 0, 0, 1<<14)
	o.Chunk = choice.Pick(s, 0, 300, 4_000)
	o.Hold = choice.Pick(s, 0, 1, 1, 5, 20)
	// In one of four runs, truncate the log almost immediately after each checkpoint.
	if s.Below(4) == 0 {
		o.MaxEntries = 4
		o.FreezeEntries = 5
		o.Retain = 0
		o.Hold = 1
	}
}
