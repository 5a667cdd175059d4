package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// A preset pairs one workload with one kind of fault, so a bug that needs the workload of one preset and the faults
// of another would never be reached. This file adds workloads, faults and small limits to any run.

// One in mixtureOneIn runs gets further workloads, and one in limitsOneIn gets small limits.
const mixtureOneIn, limitsOneIn = 6, 4

// workloads lists the workloads that can be added to a run.
var workloads = []func(o *Options, s *choice.Stream){
	func(o *Options, s *choice.Stream) {
		o.MVCCClients = max(o.MVCCClients, 1)
		o.MVCCKeys = choice.Pick(s, 0, 0, 40)
		o.HistoryAge = choice.Pick(s, 5, 20)
		o.HistoryBytes = choice.Pick(s, 0, 0, 4_000)
	},
	func(o *Options, _ *choice.Stream) { o.LockContenders = max(o.LockContenders, 2) },
	func(o *Options, _ *choice.Stream) {
		// With a shorter period, waiting for the last lease to expire would take up most of the run.
		if o.Lease >= 500*time.Millisecond {
			o.LeaseHolders = max(o.LeaseHolders, 2)
		}
	},
	func(o *Options, s *choice.Stream) {
		o.Users = choice.Pick(s, 50_000, 250_000)
		o.Ranges = o.Bulk == 0
		o.Wide = true
	},
	func(o *Options, s *choice.Stream) {
		o.Wide = true
		o.Mixed = 200_000
		o.Weak = choice.Pick(s, 0, 200_000)
		o.ValueLimit = choice.Pick(s, 0, 600, 4_097)
	},
	func(o *Options, s *choice.Stream) {
		if o.Diverge == 0 && o.Archive == 0 {
			o.enableArchive(s)
		}
	},
	func(o *Options, _ *choice.Stream) { o.AdminRequests = max(o.AdminRequests, 300_000) },
}

// One in faultMixtureOneIn runs gets the faults of other presets, and one in aimOneIn has the option aim.
const faultMixtureOneIn, aimOneIn = 3, 2

// faultFamilies lists the faults that can be added to a run. Each family puts nodes into one kind of unusual condition,
// or makes such a condition last longer.
var faultFamilies = []func(o *Options, s *choice.Stream){
	func(o *Options, _ *choice.Stream) {
		o.addFault(FaultForceSnapshot)
		o.shortLog()
	},
	func(o *Options, s *choice.Stream) {
		o.addFault(choice.Pick(s, FaultFlip, FaultFlip, FaultZeroed, FaultFileLost, FaultUnreadable, FaultTruncateFile))
		o.DiskCorruption = choice.Million
		o.Scrub = choice.Pick(s, 0, 10)
	},
	func(o *Options, s *choice.Stream) { o.addFault(choice.Pick(s, FaultWipe, FaultLogLost, FaultRollback)) },
	func(o *Options, s *choice.Stream) { o.addFault(choice.Pick(s, FaultFullDisk, FaultSyncError)) },
	func(o *Options, s *choice.Stream) { o.addFault(choice.Pick(s, FaultRestart, FaultPower)) },
	func(o *Options, _ *choice.Stream) {
		o.Stall = max(o.Stall, 20_000)
		o.SlowJob = max(o.SlowJob, 100_000)
	},
	func(o *Options, _ *choice.Stream) {
		o.FIFO = false
		o.Lose = max(o.Lose, 100_000)
	},
	func(o *Options, s *choice.Stream) { // the memory of the store fills up
		o.FreezeEntries = choice.Pick(s, 1, 5)
		o.FreezeBytes = 2_000
	},
}

func (o *Options) addFault(f Fault) {
	o.Faults = o.Faults.With(f)
	o.Fault = max(o.Fault, 300_000)
}

// swarmMixture changes a run after its preset has been applied. Each part has its own random stream, so that most
// runs stay as their preset has made them.
func (o *Options) swarmMixture(seed uint64) {
	if o.Greedy > 0 {
		return // the checks on delays assume the default limits and no other load
	}
	if s := choice.NamedStream(seed, "options/mixture"); s.Below(mixtureOneIn) == 0 {
		choice.Pick(s, workloads...)(o, s)
		choice.Pick(s, workloads...)(o, s)
	}
	// The regular runs draw from all faults anyway.
	if s := choice.NamedStream(seed, "options/fault mixture"); IsFocused(seed) && s.Below(faultMixtureOneIn) == 0 {
		choice.Pick(s, faultFamilies...)(o, s)
		choice.Pick(s, faultFamilies...)(o, s)
	}
	o.Aim = choice.NamedStream(seed, "options/aim").Below(aimOneIn) == 0
	if s := choice.NamedStream(seed, "options/limits"); s.Below(limitsOneIn) == 0 {
		o.swarmLimits(s)
	}
	o.Rates[FaultDestinationDamage] = choice.Pick(choice.NamedStream(seed, "options/damage"),
		FaultDestinationDamage.Class().PPM...)
}

// swarmLimits draws the limits and timeouts whose defaults a run would never reach.
func (o *Options) swarmLimits(s *choice.Stream) {
	o.RetainBytes = choice.Pick(s, 0, 0, 10_000)
	o.HoldBytes = choice.Pick(s, 0, 1, 50_000)
	o.UpdateWindow = choice.Pick(s, 0, 0, 2_000)
	o.Unwritten = choice.Pick(s, 0, 0, 30_000)
	o.StableFor = choice.Pick(s, 0, 5, 10)
	o.ArchivePeriod = choice.Pick(s, 0, 2, 10)
	o.ArchiveTimeout = choice.Pick(s, 0, 5, 40)
}

// focusedErrors configures a small run in which single disk operations fail while the nodes collapse their logs,
// install snapshots and repair their files.
func focusedErrors(o *Options, s *choice.Stream) {
	o.onlyFaults(choice.Pick(s, FaultRestart, FaultPower), choice.Pick(s, FaultForceSnapshot, FaultFlip, FaultFileLost))
	o.Rates[FaultIOError] = choice.Pick(s, 20_000, 100_000)
	o.DiskCorruption = choice.Million
	o.Lease = 200 * time.Millisecond
	o.Leases = 10
	o.Ops = 30
	o.Bulk = choice.Pick(s, 0, 30)
	if s.Below(3) > 0 {
		o.shortLog()
	}
	o.Period = 2
	o.Compress = s.Below(2) == 0
	o.Cache = choice.Pick(s, 0, 1)
	o.Scrub = choice.Pick(s, 0, 10, 10)
	o.AdminRequests = choice.Pick(s, 0, 300_000)
}
