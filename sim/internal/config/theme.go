package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Themes: some bugs need several rare things within a moment of each other, which a
// run that draws each of them by itself brings once in a million years. A theme leaves
// nearly everything else out and does one thing all the time. What was drawn before
// and is not named stays, so that no two runs of a theme are alike.

// extraOneIn is of how many seeds one has a later theme, and singleNodeOneIn one of a lone node.
const extraOneIn, singleNodeOneIn = 4, 10

// theme is what a run may be about.
type preset struct {
	Name  string
	Apply func(o *Options, s *choice.Stream)
}

// presetNumerator is which part of the seeds has a theme: two of five.
const presetNumerator, presetDenominator = 2, 5

// Themes are drawn by their numbers: a new one goes to the end.
var Presets = []preset{
	{"snapshots", func(o *Options, s *choice.Stream) { // short outages force snapshots of several chunks
		o.simplify(FaultIsolate, FaultRestart, FaultHalves, FaultIsolateOutbound, FaultClog, FaultPower, FaultKillSource, FaultPause)
		o.Bulk, o.Chunk, o.Fault = 30, choice.Pick(s, 300, 4_000), 500_000
		o.shortLog()
		o.Hold = choice.Pick(s, 0, 1) // so that it also shows for whom the log is still kept when all is over
	}},
	{"full memory", func(o *Options, s *choice.Stream) { // checkpoints are slower than updates
		o.simplify(FaultIsolate, FaultRestart, FaultIsolateOutbound, FaultPower, FaultSlowDisk, FaultFullDisk)
		o.Bulk = 30
		o.Chunk = 4_000
		o.Sync = "slow"
		o.Stall = 20_000
		o.FreezeBytes = 2_000
		o.shortLog()
	}},
	{"leases", func(o *Options, s *choice.Stream) { // grants are forgotten, and clocks as wrong as they may be
		o.simplify(FaultRestartGrantors, FaultIsolateMaster, FaultRestart, FaultKillMaster, FaultMasterLink, FaultPauseMaster)
		o.Delay = "local"
		o.ClockError = 19_600
		o.AdverseClocks = true
	}},
	{"late leases", func(o *Options, s *choice.Stream) { // answers come when their round is long over
		o.simplify(FaultIsolateOutbound, FaultClog, FaultSuspend)
		o.Delay = "late"
		o.LeaseReplay = 500_000
	}},
	{"hand-overs", func(o *Options, s *choice.Stream) { // all the time, and their messages again later
		o.simplify(FaultDropMaster, FaultMasterLink)
		o.Delay = "local"
		o.LeaseReplay = 900_000
		if s.Below(2) == 0 {
			o.Preferred = core.SeatSet(0).With(core.Seat(s.Below(o.Nodes)))
		}
		if s.Below(2) == 0 { // they come only later then
			o.LoseKind = kindGroupNames[GroupHandOvers]
			o.LoseKindRate = 900_000
		}
	}},
	{"ballots", func(o *Options, s *choice.Stream) { // many masters, each of which leaves what only some hold
		o.simplify(FaultIsolateMaster, FaultAccepts, FaultVotes, FaultGrayMaster, FaultHeartbeats, FaultKillMaster, FaultPower, FaultMasterChain)
		o.Nodes = choice.Pick(s, 3, 5)
		o.Delay = "late"
		o.Cache = 1
		o.Replay = 20_000
	}},
	{"damage", func(o *Options, s *choice.Stream) { // durable bytes change, and processes start on what is left
		o.simplify(FaultFlip, FaultZeroed, FaultRestart, FaultPower)
		o.DiskCorruption = choice.Million
		o.Campaign = campaignRecoverable
		o.Fault = 500_000
		o.Bulk = 30
		o.MaxEntries = choice.Pick(s, 0, 64)
		o.Retain = 10_000
	}},
	{"store", func(o *Options, s *choice.Stream) { // its file grows, shrinks, and is cut off in the middle
		o.simplify(FaultSyncError, FaultPower, FaultPowerAll, FaultRestart, FaultCrash)
		o.Bulk = choice.Pick(s, 100, 1_000)
		o.Vacuum = 1
		o.FreezeEntries = 20
		o.FreezeBytes = 20_000
		o.Evict, o.JobCrash, o.Lost = choice.Million, 5_000, choice.Pick(s, 300_000, choice.Million)
	}},
}

// ExtraPresets are drawn by a stream of their own, so that most seeds of the other presets
// stay what they are.
var ExtraPresets = []preset{
	{"pieces", func(o *Options, s *choice.Stream) { // processes die between any two steps, and start on what is left
		o.simplify(FaultIsolate, FaultRestart, FaultPower, FaultCrashAll, FaultPowerAll, FaultSyncError)
		o.Batch, o.Slice, o.Bulk, o.Vacuum = choice.Pick(s, 1, 300), 1, choice.Pick(s, 0, 30, 300), 1
		o.JobCrash = 5_000
		o.OpenCrash = 500_000
		o.WritebackError = 0
		o.Evict = choice.Million
		o.MaxEntries = choice.Pick(s, 4, 16)
		o.FreezeEntries = 20
		o.Retain = 0
		o.Hold = 1
		o.Segment = 0
		o.Fault, o.Power, o.LeaveOut = 400_000, 300_000, s.Below(2) == 0
	}},
	{"old masters", func(o *Options, s *choice.Stream) { // they stop, and go on with what nobody else has heard of
		o.simplify(FaultPauseMaster, FaultMasterLink, FaultFlapMaster, FaultGrayMaster, FaultIsolateMaster, FaultSuspend)
		o.Nodes, o.Delay, o.Sync = choice.Pick(s, 3, 3, 5), choice.Pick(s, "lan", "late"), choice.Pick(s, "disk", "slow")
		o.StaleResponse = 400_000
		o.LoopPause = 3_000
		o.SlowJob = 20_000
		o.LoseKind, o.LoseKindRate = kindGroupNames[GroupAccepts], choice.Pick(s, 300_000, 600_000)
	}},
	{"lost sites", func(o *Options, s *choice.Stream) { // with the rule of localities, and operators who know it
		o.simplify(FaultWaive, FaultSite, FaultIsolateMaster, FaultRestart, FaultPower)
		o.Nodes, o.Rule = choice.Pick(s, 3, 5), core.RuleLocality.String()
		o.Datacentres = choice.Pick(s, 2, 3)
		o.Sites, o.AdminRequests, o.Sync = o.Datacentres, 100_000, choice.Pick(s, "fast", "slow")
		o.Fault, o.Batch = 500_000, choice.Pick(s, 0, 1, 300)
	}},
	{"late snapshots", func(o *Options, s *choice.Stream) { // come to nodes whose memory is full, and whose disk is slow
		o.simplify(FaultIsolate, FaultIsolateOutbound, FaultHalves, FaultSlowDisk, FaultPause)
		o.Bulk = 300
		o.Chunk = 4_000
		o.Sync = "slow"
		o.Stall = 20_000
		o.SlowJob = 100_000
		o.shortLog()
		o.FreezeEntries, o.Slice, o.Fault, o.LeaveOut = 20, 1, 500_000, s.Below(2) == 0
	}},
	{"overtaken replays", func(o *Options, s *choice.Stream) { // a snapshot comes while a node still reads its log to execute it
		o.simplify(FaultIsolate, FaultHalves, FaultRestart, FaultCrash)
		o.Bulk = 300
		o.Chunk = 0
		o.SlowJob = 300_000
		if s.Below(4) > 0 { // it reads from disk then, again and again
			o.Cache = 1_000
			o.Lease = 2 * time.Second
			o.Delay = "pareto"
		}
		o.shortLog()
		o.FreezeEntries, o.Slice, o.Fault, o.LeaveOut = 20, 0, 500_000, s.Below(2) == 0
	}},
	{"crowds", func(o *Options, s *choice.Stream) { // many requests at once, of all sizes, and little room for them
		o.simplify(FaultKillMaster, FaultIsolateMaster, FaultPauseMaster, FaultSlowDisk, FaultDropMaster, FaultRestart)
		o.Pipeline, o.MaxPending, o.Wide, o.Retry = choice.Pick(s, 8, 16), choice.Pick(s, 5, 8, 20), true, choice.Million
		o.Sync = "slow"
		o.Fault = 300_000
		o.Flight = choice.Pick(s, 0, 1_000, 30_000)
	}},
	{"outrun", func(o *Options, s *choice.Stream) { // a busy cluster whose nodes need a snapshot again and again
		o.simplify(FaultForceSnapshot, FaultSlowNode, FaultSlowDisk, FaultPower, FaultKillSource)
		o.Bulk, o.Chunk, o.Sync, o.Stall = 300, choice.Pick(s, 0, 300, 4_000), "disk", 20_000
		o.shortLog()
		o.FreezeBytes = 2_000
		o.Slice = 1
		o.Leases = max(o.Leases, 20)
		o.Ops = max(o.Ops, 200)
		o.Think = "spread"
		o.Pipeline = 8
	}},
	{"short memory", func(o *Options, s *choice.Stream) { // damage to nodes whose log holds little beside what a checkpoint has
		o.simplify(FaultFlip, FaultFileLost, FaultTruncateFile, FaultRestart, FaultPower)
		o.DiskCorruption = choice.Million
		o.Campaign = campaignRecoverable
		o.Fault = 500_000
		o.Bulk = choice.Pick(s, 0, 30)
		o.Think = "spread"
		o.shortLog()
		o.Period = 2
	}},
	{"overload", func(o *Options, s *choice.Stream) { // clients ask for more than the way to the other nodes can take
		o.simplify(FaultDropMaster, FaultIsolateMaster, FaultClog, FaultSlowDisk)
		o.Clients, o.Pipeline, o.MaxPending, o.Wide = 32, 16, choice.Pick(s, 0, 0, 100), s.Below(2) == 0
		o.Flight, o.Segment, o.Delay, o.Fault = 100, 1<<10, "distant", choice.Pick(s, 0, choice.Million) // one update makes a value
		o.Leases = 10
		o.Ops = 30
	}},
}

// SingleNodePresets have one node, so all that happens strikes the same disk, and a run takes
// hardly any time.
var SingleNodePresets = []preset{
	{"one disk", func(o *Options, s *choice.Stream) { // no peer brings anything back
		o.simplify(FaultRestart, FaultSyncError, FaultFullDisk)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(FaultPower).With(FaultCrash)
		}
		o.shortLog()
		o.Nodes = 1
		o.Reserve = 32 << 10
	}},
	{"one store", func(o *Options, s *choice.Stream) { // it grows, is emptied and made smaller, and then at rest, many times a minute
		o.simplify(FaultRestart)
		o.Nodes, o.Fault, o.Bulk, o.Vacuum = 1, 100_000, choice.Pick(s, 300, 1_000), 1
		o.Leases, o.Ops, o.Keys, o.FreezeEntries = 10, 100, 30, choice.Pick(s, 20, 100)
	}},
}

// drawPreset returns the theme of a seed, nil for many, and what it goes on drawing from.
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

// swarmPreset gives some seeds a theme.
func (o *Options) swarmPreset(seed uint64) {
	if t, s := drawPreset(seed); t != nil {
		t.Apply(o, s)
	}
}

// PresetOf returns the name of the theme that Swarm gives a seed; "" if it has none.
func PresetOf(seed uint64) string {
	if t, _ := drawPreset(seed); t != nil {
		return t.Name
	}
	return ""
}

// plain leaves out what would only be in the way of a theme: three equal nodes at one
// place, under the faults of the theme and no others, in every slot.
func (o *Options) simplify(faults ...Fault) {
	o.Nodes, o.Datacentres, o.Rule = 3, 0, core.RuleMajority.String()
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

// shortLog keeps hardly more log than what no checkpoint has.
func (o *Options) shortLog() {
	o.MaxEntries = 4
	o.FreezeEntries = 5
	o.Retain = 0
	o.Hold = 1
	o.Segment = 0
}
