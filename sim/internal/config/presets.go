package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Some bugs require several rare events in quick succession, which practically never happens if
// each event is drawn independently. A preset disables most faults and injects a few at a high
// rate. Options that a preset does not set keep their random values, so runs of the same preset
// still differ.

// These constants set how often presets are used. One in ten seeds uses one of SingleNodePresets,
// and one in four of the remaining seeds uses one of ExtraPresets.
const extraOneIn, singleNodeOneIn = 4, 10

// preset is a named adjustment of the options that targets one subsystem or scenario.
type preset struct {
	Name  string
	Apply func(o *Options, s *choice.Stream)
}

// These constants give the fraction of seeds that use one of Presets. The fraction applies to the
// seeds that use neither a single-node preset nor an extra preset.
const presetNumerator, presetDenominator = 2, 5

// Presets lists the basic presets. Seeds select a preset by index, so new presets must be appended.
var Presets = []preset{
	// Short outages force snapshot transfers that consist of several chunks.
	{"snapshots", func(o *Options, s *choice.Stream) {
		o.simplify(FaultIsolate, FaultRestart, FaultHalves, FaultIsolateOutbound, FaultClog, FaultPower, FaultKillSource, FaultPause)
		o.Bulk = 30
		o.Chunk = choice.Pick(s, 300, 4_000)
		o.Fault = 500_000
		o.shortLog()
		// Sometimes keep log entries for lagging peers for the longer default time. This tests
		// which peers still prevent log truncation at the end of the run.
		o.Hold = choice.Pick(s, 0, 1)
	}},
	// Checkpoints cannot keep up with updates, so the memtable fills.
	{"full memory", func(o *Options, s *choice.Stream) {
		o.simplify(FaultIsolate, FaultRestart, FaultIsolateOutbound, FaultPower, FaultSlowDisk, FaultFullDisk)
		o.Bulk = 30
		o.Chunk = 4_000
		o.Sync = "slow"
		o.Stall = 20_000
		o.FreezeBytes = 2_000
		o.shortLog()
	}},
	// Restarts erase lease grants while clocks drift at the maximum permitted rate.
	{"leases", func(o *Options, s *choice.Stream) {
		o.simplify(FaultRestartGrantors, FaultIsolateMaster, FaultRestart, FaultKillMaster, FaultMasterLink, FaultPauseMaster)
		o.Delay = "local"
		o.ClockError = SafeClockError
		o.AdverseClocks = true
	}},
	// Lease grants arrive long after their heartbeat round has ended.
	{"late leases", func(o *Options, s *choice.Stream) {
		o.simplify(FaultIsolateOutbound, FaultClog, FaultSuspend)
		o.Delay = "late"
		o.LeaseReplay = 500_000
	}},
	// Leadership is transferred frequently, and the transfer messages are replayed later.
	{"hand-overs", func(o *Options, s *choice.Stream) {
		o.simplify(FaultDropMaster, FaultMasterLink)
		o.Delay = "local"
		o.LeaseReplay = 900_000
		if s.Below(2) == 0 {
			o.Preferred = core.SeatSet(0).With(core.Seat(s.Below(o.Nodes)))
		}
		// Drop most of the original messages, so that only their delayed replays arrive.
		if s.Below(2) == 0 {
			o.LoseKind = kindGroupNames[GroupHandOvers]
			o.LoseKindRate = 900_000
		}
	}},
	// Masters change frequently, and each leaves entries that only some nodes have accepted.
	{"ballots", func(o *Options, s *choice.Stream) {
		o.simplify(FaultIsolateMaster, FaultAccepts, FaultVotes, FaultGrayMaster, FaultHeartbeats, FaultKillMaster, FaultPower, FaultMasterChain)
		o.Nodes = choice.Pick(s, 3, 5)
		o.Delay = "late"
		o.Cache = 1
		o.Replay = 20_000
	}},
	// Durable data is corrupted, and nodes restart from the corrupt disks.
	{"damage", func(o *Options, s *choice.Stream) {
		o.simplify(FaultFlip, FaultZeroed, FaultRestart, FaultPower)
		o.DiskCorruption = choice.Million
		o.Campaign = campaignRecoverable
		o.Fault = 500_000
		o.Bulk = 30
		o.MaxEntries = choice.Pick(s, 0, 64)
		o.Retain = 10_000
	}},
	// The store file grows and shrinks, and crashes interrupt writes to it.
	{"store", func(o *Options, s *choice.Stream) {
		o.simplify(FaultSyncError, FaultPower, FaultPowerAll, FaultRestart, FaultCrash)
		o.Bulk = choice.Pick(s, 100, 1_000)
		o.Vacuum = 1
		o.FreezeEntries = 20
		o.FreezeBytes = 20_000
		o.Evict = choice.Million
		o.JobCrash = 5_000
		o.Lost = choice.Pick(s, 300_000, choice.Million)
	}},
}

// ExtraPresets lists further presets. They are selected using a separate random stream, so that
// most seeds keep the basic preset that they would otherwise use.
var ExtraPresets = []preset{
	// Writes are split into small steps, and processes crash between the steps and restart.
	{"pieces", func(o *Options, s *choice.Stream) {
		o.simplify(FaultIsolate, FaultRestart, FaultPower, FaultCrashAll, FaultPowerAll, FaultSyncError)
		o.Batch = choice.Pick(s, 1, 300)
		o.Slice = 1
		o.Bulk = choice.Pick(s, 0, 30, 300)
		o.Vacuum = 1
		o.JobCrash = 5_000
		o.OpenCrash = 500_000
		o.WritebackError = 0
		o.Evict = choice.Million
		o.MaxEntries = choice.Pick(s, 4, 16)
		o.FreezeEntries = 20
		o.Retain = 0
		o.Hold = 1
		o.Segment = 0
		o.Fault = 400_000
		o.Power = 300_000
		o.LeaveOut = s.Below(2) == 0
	}},
	// A master pauses or is partitioned, and later resumes with entries that no other node has
	// received.
	{"old masters", func(o *Options, s *choice.Stream) {
		o.simplify(FaultPauseMaster, FaultMasterLink, FaultFlapMaster, FaultGrayMaster, FaultIsolateMaster, FaultSuspend)
		o.Nodes = choice.Pick(s, 3, 3, 5)
		o.Delay = choice.Pick(s, "lan", "late")
		o.Sync = choice.Pick(s, "disk", "slow")
		o.StaleResponse = 400_000
		o.LoopPause = 3_000
		o.SlowJob = 20_000
		o.LoseKind = kindGroupNames[GroupAccepts]
		o.LoseKindRate = choice.Pick(s, 300_000, 600_000)
	}},
	// Datacentres that must store every update become unreachable, and operators tell the cluster
	// to stop waiting for them.
	{"lost sites", func(o *Options, s *choice.Stream) {
		o.simplify(FaultWaive, FaultSite, FaultIsolateMaster, FaultRestart, FaultPower)
		o.Nodes = choice.Pick(s, 3, 5)
		o.Rule = core.RuleLocality.String()
		o.Datacentres = choice.Pick(s, 2, 3)
		o.Sites = o.Datacentres
		o.AdminRequests = 100_000
		o.Sync = choice.Pick(s, "fast", "slow")
		o.Fault = 500_000
		o.Batch = choice.Pick(s, 0, 1, 300)
	}},
	// Snapshots arrive at nodes that have a full memtable and a slow disk.
	{"late snapshots", func(o *Options, s *choice.Stream) {
		o.simplify(FaultIsolate, FaultIsolateOutbound, FaultHalves, FaultSlowDisk, FaultPause)
		o.Bulk = 300
		o.Chunk = 4_000
		o.Sync = "slow"
		o.Stall = 20_000
		o.SlowJob = 100_000
		o.shortLog()
		o.FreezeEntries = 20
		o.Slice = 1
		o.Fault = 500_000
		o.LeaveOut = s.Below(2) == 0
	}},
	// A snapshot arrives while the node is still replaying its log.
	{"overtaken replays", func(o *Options, s *choice.Stream) {
		o.simplify(FaultIsolate, FaultHalves, FaultRestart, FaultCrash)
		o.Bulk = 300
		o.Chunk = 0
		o.SlowJob = 300_000
		// A small log cache forces the replay to read from disk repeatedly.
		if s.Below(4) > 0 {
			o.Cache = 1_000
			o.Lease = 2 * time.Second
			o.Delay = "pareto"
		}
		o.shortLog()
		o.FreezeEntries = 20
		o.Slice = 0
		o.Fault = 500_000
		o.LeaveOut = s.Below(2) == 0
	}},
	// Many concurrent requests of all sizes compete for short queues.
	{"crowds", func(o *Options, s *choice.Stream) {
		o.simplify(FaultKillMaster, FaultIsolateMaster, FaultPauseMaster, FaultSlowDisk, FaultDropMaster, FaultRestart)
		o.Pipeline = choice.Pick(s, 8, 16)
		o.MaxPending = choice.Pick(s, 5, 8, 20)
		o.Wide = true
		o.Retry = choice.Million
		o.Sync = "slow"
		o.Fault = 300_000
		o.Flight = choice.Pick(s, 0, 1_000, 30_000)
	}},
	// Nodes in a busy cluster repeatedly fall so far behind that they need a snapshot.
	{"outrun", func(o *Options, s *choice.Stream) {
		o.simplify(FaultForceSnapshot, FaultSlowNode, FaultSlowDisk, FaultPower, FaultKillSource)
		o.Bulk = 300
		o.Chunk = choice.Pick(s, 0, 300, 4_000)
		o.Sync = "disk"
		o.Stall = 20_000
		o.shortLog()
		o.FreezeBytes = 2_000
		o.Slice = 1
		o.Leases = max(o.Leases, 20)
		o.Ops = max(o.Ops, 200)
		o.Think = "spread"
		o.Pipeline = 8
	}},
	// Disks are corrupted on nodes that retain few log entries beyond their last checkpoint.
	{"short memory", func(o *Options, s *choice.Stream) {
		o.simplify(FaultFlip, FaultFileLost, FaultTruncateFile, FaultRestart, FaultPower)
		o.DiskCorruption = choice.Million
		o.Campaign = campaignRecoverable
		o.Fault = 500_000
		o.Bulk = choice.Pick(s, 0, 30)
		o.Think = "spread"
		o.shortLog()
		o.Period = 2
	}},
	// Clients submit updates faster than the master can replicate them.
	{"overload", func(o *Options, s *choice.Stream) {
		o.simplify(FaultDropMaster, FaultIsolateMaster, FaultClog, FaultSlowDisk)
		o.Clients = 32
		o.Pipeline = 16
		o.MaxPending = choice.Pick(s, 0, 0, 100)
		o.Wide = s.Below(2) == 0
		// The in-flight limit is so small that each value contains a single update.
		o.Flight = 100
		o.Segment = 1 << 10
		o.Delay = "distant"
		o.Fault = choice.Pick(s, 0, choice.Million)
		o.Leases = 10
		o.Ops = 30
	}},
}

// SingleNodePresets lists the presets for a cluster of one node. All faults affect the same disk,
// and runs are very fast.
var SingleNodePresets = []preset{
	// The disk fails or fills up, and there is no peer to recover data from.
	{"one disk", func(o *Options, s *choice.Stream) {
		o.simplify(FaultRestart, FaultSyncError, FaultFullDisk)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(FaultPower).With(FaultCrash)
		}
		o.shortLog()
		o.Nodes = 1
		o.Reserve = 32 << 10
	}},
	// The store repeatedly grows, is emptied, shrinks and becomes idle.
	{"one store", func(o *Options, s *choice.Stream) {
		o.simplify(FaultRestart)
		o.Nodes = 1
		o.Fault = 100_000
		o.Bulk = choice.Pick(s, 300, 1_000)
		o.Vacuum = 1
		o.Leases = 10
		o.Ops = 100
		o.Keys = 30
		o.FreezeEntries = choice.Pick(s, 20, 100)
	}},
}

// drawPreset returns the preset of a seed, or nil if it has none, and the random stream to pass to
// the preset.
func drawPreset(seed uint64) (*preset, *choice.Stream) {
	if IsFocused(seed) {
		return &FocusedPresets[(seed/focusedSeedStep-1)%uint64(len(FocusedPresets))], choice.NamedStream(seed, "options/bare theme")
	}
	if s := choice.NamedStream(seed, "options/lone theme"); s.Below(singleNodeOneIn) == 0 {
		return &SingleNodePresets[s.Below(len(SingleNodePresets))], s
	}
	if s := choice.NamedStream(seed, "options/later theme"); s.Below(extraOneIn) == 0 {
		return &ExtraPresets[s.Below(len(ExtraPresets))], s
	}
	s := choice.NamedStream(seed, "options/theme")
	if s.Below(presetDenominator) >= presetNumerator {
		return nil, s
	}
	return &Presets[s.Below(len(Presets))], s
}

// swarmPreset applies the preset of the seed, if it has one.
func (o *Options) swarmPreset(seed uint64) {
	if t, s := drawPreset(seed); t != nil {
		t.Apply(o, s)
	}
}

// PresetOf returns the name of the preset that [Swarm] applies for a seed, or "" if there is none.
func PresetOf(seed uint64) string {
	if t, _ := drawPreset(seed); t != nil {
		return t.Name
	}
	return ""
}

// simplify sets up the common base of the presets: three equal nodes at one site, a simple
// workload, and only the given fault classes, which are injected in every time slot.
func (o *Options) simplify(faults ...Fault) {
	o.Nodes = 3
	o.Datacentres = 0
	o.Rule = core.RuleMajority.String()
	o.Witnesses = 0
	o.Learners = 0
	o.Preferred = 0
	o.Masters = 0
	o.Sites = 0
	o.Far = sameDelay
	o.FarBack = sameDelay
	o.Burst = 0
	o.LoseKind = noKind
	o.Bandwidth = 0
	o.Corrupt = 0
	o.Ranges = false
	o.Weak = 0
	o.Wide = false
	o.Bulk = 0
	o.Clients = 4
	o.Think = "busy"
	o.Sync = "fast"
	o.Stall = 0
	o.DiskCorruption = 0
	o.ClockError = 0
	o.LeaveOut = false
	o.Fault = choice.Million
	o.Faults = 0
	for _, f := range faults {
		o.Faults = o.Faults.With(f)
	}
}

// shortLog configures frequent checkpoints and truncates the log as soon as possible after each.
func (o *Options) shortLog() {
	o.MaxEntries = 4
	o.FreezeEntries = 5
	o.Retain = 0
	o.Hold = 1
	o.Segment = 0
}
