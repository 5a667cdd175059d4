package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Swarm draws the options of a seed: each run leaves many faults out and takes
// others to the extreme, since faults that always come together hide what one of
// them alone would show.
func Swarm(seed uint64) Options {
	s := choice.NamedStream(seed, "options")
	o := Options{
		Nodes:  choice.Pick(s, 1, 2, 3, 3, 3, 3, 3, 5),
		Lease:  choice.Pick(s, 200*time.Millisecond, 500*time.Millisecond, time.Second, 2*time.Second),
		Leases: 4 + s.Below(10),
		Keys:   1 + s.Below(6),
		Ranges: s.Below(3) == 0,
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
	o.Skip = choice.Pick(choice.NamedStream(seed, "options/skip"), 0, 0, 1, 10_000)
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
		o.Keys = 40 // more than a leaf of the store holds
	}
	if choice.NamedStream(seed, "options/distant").Below(10) == 0 {
		o.Delay = "distant"
	}
	o.Diverge = choice.Pick(choice.NamedStream(seed, "options/astray"), 0, 50_000, 200_000)
	o.LoseSite = choice.Pick(choice.NamedStream(seed, "options/lose-site"), 0, 500_000, choice.Million)
	o.HeaderCorruption = choice.Pick(choice.NamedStream(seed, "options/heads"), 0, 0, 300_000)
	o.OldVersion = choice.Pick(choice.NamedStream(seed, "options/older"), 0, 0, 300_000, 700_000)
	o.QuietInterval = choice.Pick(choice.NamedStream(seed, "options/truce"), 0, 8, 12, 20) // for long runs
	for f := range faultEnd {
		if rates := f.Class().PPM; rates != nil {
			o.Rates[f] = choice.Pick(choice.NamedStream(seed, "options/"+f.String()), rates...)
		}
	}
	o.swarmPreset(seed)
	if !IsFocused(seed) {
		o.swarmMembers(choice.NamedStream(seed, "options/members"))
		o.Users = choice.Pick(choice.NamedStream(seed, "options/users"), 0, 0, 0, 0, 0, 0, 0, 0, 50_000, 250_000)
	}
	return o
}

// Stretched returns the options of a run that is so many times as long, with as
// many operations per client and lease period.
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

// swarmSites draws how far apart the nodes are: datacentres are sites.
func (o *Options) swarmSites(s *choice.Stream) {
	o.Sites = choice.Pick(s, 0, 0, 0, 2, 3)
	if o.Datacentres > 0 {
		o.Sites = o.Datacentres
	}
	o.Far, o.FarBack = choice.Pick(s, sameDelay, "wan", "late", "log-normal"), choice.Pick(s, sameDelay, sameDelay, "wan", "pareto")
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

// swarmLinks draws what links do to messages beside losing and doubling them.
func (o *Options) swarmLinks(s *choice.Stream) {
	o.ShareFrames = s.Below(2) == 0
	o.Burst = choice.Pick(s, 0, 0, 0, 2_000, 20_000)
	o.LoseKind, o.LoseKindRate = noKind, choice.Pick(s, 100_000, 500_000, 900_000)
	if s.Below(6) == 0 {
		o.LoseKind = kindGroupNames[s.Below(int(KindGroupEnd))]
	}
	o.Bandwidth, o.Queue = choice.Pick(s, 0, 0, 0, 10_000, 50_000, 500_000), choice.Pick(s, 1_000, 5_000, 50_000)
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

// swarmWorkload draws what clients ask for beside the plain operations.
func (o *Options) swarmWorkload(s *choice.Stream) {
	o.Wide = s.Below(2) == 0
	o.Weak = choice.Pick(s, 0, 0, 200_000, 700_000)
	o.Retry = choice.Pick(s, 0, 500_000, choice.Million)
}

// swarmPipeline draws whether clients have several requests under way on a connection,
// and how many a process lets wait.
func (o *Options) swarmPipeline(s *choice.Stream) {
	o.Pipeline = choice.Pick(s, 0, 0, 0, 4, 16)
	o.MaxPending = choice.Pick(s, 0, 0, 5, 20)
}

// swarmLog draws how much of the log is kept in memory: with hardly any, entries
// are read back from disk all the time, beside appends and syncs.
func (o *Options) swarmLog(s *choice.Stream) {
	o.Cache = choice.Pick(s, 0, 0, 1, 1_000, 4_000)
}

// swarmDisk draws what happens to bytes that never became durable.
func (o *Options) swarmDisk(s *choice.Stream) {
	o.WritebackError = choice.Pick(s, 0, 200_000, 500_000)
	o.Evict = choice.Pick(s, 0, 500_000, choice.Million)
}

// swarmCorruption draws whether durable bytes get lost, within the budget or beyond, and what
// a power loss makes of sectors.
func (o *Options) swarmCorruption(s *choice.Stream) {
	o.DiskCorruption = choice.Pick(s, 0, 0, 0, 500_000, choice.Million)
	o.Campaign = choice.Pick(s, campaignRecoverable, campaignRecoverable, CampaignRefusal)
	o.Sectors = choice.Pick(s, sectorRules...)
	o.Images = s.Below(2) == 0
}

// swarmWriteSizes draws in how small pieces log and store are written, and what is undecided
// is sent: what is one step mostly may be interrupted then.
func (o *Options) swarmWriteSizes(s *choice.Stream) {
	o.Batch = choice.Pick(s, 0, 0, 0, 1, 300, 2_000)
	o.Slice = choice.Pick(s, 0, 0, 1, 4)
	o.Flight = choice.Pick(s, 0, 0, 500, 4_000)
}

// swarmStore draws how often the store is written, and what becomes of the log
// behind it: with little retention, a node that was away for long needs a snapshot.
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
	if s.Below(4) == 0 { // the log is hardly longer than what no checkpoint has
		o.MaxEntries = 4
		o.FreezeEntries = 5
		o.Retain = 0
		o.Hold = 1
	}
}
