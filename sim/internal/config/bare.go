package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// focusedSeedStep keeps the seeds of focused runs apart: 20000000000007 is the second beside seed 7.
const focusedSeedStep = 10_000_000_000_000

// Bare says whether a seed is that of a focused run: a few seconds of a small cluster with one
// kind of trouble. Most bugs need but few things together. In a large run these have to fall
// into one moment among much else; of many small ones with little in the way, some soon have
// just them. What takes a long history, or several kinds of trouble, is for the other seeds.
func IsFocused(seed uint64) bool { return seed >= focusedSeedStep }

// WithFocused returns the seeds that a search runs for one: itself, and one of each bare theme.
// All of these together take about half of the time.
func WithFocused(seed uint64) []uint64 {
	all := []uint64{seed}
	if IsFocused(seed) {
		return all
	}
	for k := range FocusedPresets {
		all = append(all, seed+uint64(k+1)*focusedSeedStep)
	}
	return all
}

// FocusedPresets are drawn by their numbers: a new one goes to the end.
var FocusedPresets = []preset{
	{"bare disks", func(o *Options, s *choice.Stream) { // that lose what was durable, under processes that read wrongly what is left
		o.minimize(FaultRestart, FaultPower, FaultFlip)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(choice.Pick(s, FaultZeroed, FaultTruncateFile, FaultFileLost, FaultUnreadable, FaultLostWrite, FaultMisdirected, FaultRollback))
		}
		o.Nodes, o.DiskCorruption, o.Misread, o.Cache = choice.Pick(s, 2, 2, 3), choice.Million, choice.Pick(s, 0, 400_000), choice.Pick(s, 0, 1)
	}},
	{"bare starts", func(o *Options, s *choice.Stream) { // one after the other, on a log that is cut all the time
		o.onlyFaults(FaultRestart)
		o.Nodes, o.Misread, o.Leases, o.Ops, o.Keys, o.Bulk = 1, choice.Million, choice.Pick(s, 4, 6), choice.Pick(s, 30, 100), 1, 10
		o.shortLog()
		o.MaxEntries = choice.Pick(s, 4, 8)
		o.FreezeEntries = 4
		o.Period = 1
	}},
	{"bare memory", func(o *Options, s *choice.Stream) { // that is full, since checkpoints stall, while masters change
		o.onlyFaults(FaultDropMaster)
		o.Nodes = choice.Pick(s, 2, 3)
		o.Think = "busy"
		o.Ops = 100
		o.Keys = 1
		o.Bulk = 30
		o.FreezeEntries = 1
		o.Stall = 300_000
		o.AdminRequests = 300_000
	}},
	{"bare reads", func(o *Options, s *choice.Stream) { // of what was damaged under a process that keeps hardly anything in memory
		o.onlyFaults(FaultFlip)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(FaultRestart).With(FaultIsolate)
		}
		o.Fault = choice.Million
		o.DiskCorruption = choice.Million
		o.SlowJob = 300_000
		o.Cache = 1
		o.Pages = 1 << 12
		o.Lease = 200 * time.Millisecond
		o.Leases = 10
		o.Ops = 100
		o.Think = "busy"
		o.Bulk = 30
		o.FreezeEntries = 10
	}},
	{"bare digests", func(o *Options, s *choice.Stream) { // that differ, while nodes fall behind a short log
		o.onlyFaults(FaultIsolate)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(FaultIsolateMaster).With(FaultKillMaster).With(FaultPauseMaster)
		}
		o.shortLog()
		o.Diverge, o.Period, o.FreezeEntries = choice.Million, 1, choice.Pick(s, 5, 20)
		o.Lease = 200 * time.Millisecond
		o.Leases = 6
		o.Clients = 4
		o.Ops = 100
		o.Think = "busy"
		o.Lose, o.SlowJob, o.LeaveOut = choice.Pick(s, 0, 100_000), choice.Pick(s, 0, 300_000), s.Below(2) == 0
		o.Sync = choice.Pick(s, "fast", "slow")
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(FaultUnreadable)
			o.DiskCorruption = choice.Million
		}
		o.Weak = choice.Pick(s, 0, 700_000)
	}},
	{"bare remains", func(o *Options, s *choice.Stream) { // of a cluster that forgot how far it was, one node of which stays half broken
		o.onlyFaults(FaultPowerAll, FaultPowerMost)
		if s.Below(2) == 0 {
			o.shortLog()
			o.FreezeEntries = choice.Pick(s, 5, 20)
		}
		o.Lease = 200 * time.Millisecond
		o.Leases = 4
		o.Clients = 2
		o.Ops = 60
		o.Think = "busy"
		o.Power = choice.Million
		o.Lost = 700_000
		o.Period = 1
		o.Fault = choice.Million
		o.Lose = choice.Pick(s, 0, 100_000, 300_000)
		o.LeaveOut = true
	}},
	{"bare losses", func(o *Options, s *choice.Stream) { // of what came last, where one node alone may lead and the other's log is damaged
		o.onlyFaults(FaultCrashAll, FaultFlip)
		o.Nodes, o.Masters, o.Fault, o.DiskCorruption, o.AdminRequests = 2, core.SeatSet(0).With(1), choice.Million, choice.Million, choice.Million
		o.Lease = 200 * time.Millisecond
		o.Leases = 10
		o.Ops = 5
		o.Keys = 1
		o.Cache = 1
		o.Sync, o.Lost, o.WritebackError, o.Evict, o.ExposeFreed = "disk", choice.Million, choice.Pick(s, 500_000, choice.Million), choice.Million, true
		o.FreezeEntries = 5
		o.Period = 1
		o.Hold = 5
	}},
	{"bare heads", func(o *Options, s *choice.Stream) { // of files, both copies of which are damaged in time
		o.onlyFaults(FaultFlip)
		o.Fault = choice.Million
		o.DiskCorruption = choice.Million
		o.HeaderCorruption = choice.Million
		o.Period = 1
		o.Lease, o.Leases, o.Ops, o.Keys = 200*time.Millisecond, 40, choice.Pick(s, 0, 10), 1
	}},
	{"bare sites", func(o *Options, _ *choice.Stream) { // one of which has a single voter, which must hold every update
		o.onlyFaults(FaultRestart)
		o.Datacentres, o.Rule, o.Masters = 2, core.RuleLocality.String(), core.SeatSet(0).With(0)
		o.Lease = 200 * time.Millisecond
		o.Leases = 40
		o.Clients = 4
		o.Ops = 30
		o.Think = "busy"
		o.Delay = "exponential"
		o.Lose = 300_000
		o.Sync = "disk"
		o.Batch = 300
		o.Fault = choice.Million
		o.Power = choice.Million
		o.Lost = 500_000
		o.JobCrash = 50_000
		o.Period = 1
	}},
	{"bare members", focusedMembers},
	{"bare revisions", func(o *Options, s *choice.Stream) { // with locks and watchers, in stores that come from checkpoints and snapshots
		o.onlyFaults(FaultRestart, FaultIsolate, FaultForceSnapshot, choice.Pick(s, FaultPower, FaultPowerAll), choice.Pick(s, FaultIsolateMaster, FaultPauseMaster, FaultDropMaster))
		o.Lease = choice.Pick(s, 200*time.Millisecond, time.Second)
		o.Leases = 6
		o.Ops = 5
		o.MVCCClients = 2
		o.Delay, o.Sync, o.Lose = choice.Pick(s, "local", "lan"), choice.Pick(s, "fast", "disk"), choice.Pick(s, 0, 0, 100_000)
		if s.Below(3) > 0 {
			o.shortLog()
		}
		o.FreezeEntries, o.Vacuum, o.Chunk = choice.Pick(s, 20, 100), choice.Pick(s, 0, 1), choice.Pick(s, 0, 4_000)
	}},
}

// bare leaves out even more than plain, and makes what is left small and quick.
func (o *Options) minimize(faults ...Fault) {
	o.simplify(faults...)
	o.Delay = "local"
	o.FIFO = true
	o.Lose = 0
	o.Duplicate = 0
	o.Reset = 0
	o.Replay = 0
	o.LeaseReplay = 0
	o.StaleResponse = 0
	o.Lease = 200 * time.Millisecond
	o.Leases = 10
	o.Clients = 1
	o.Ops = 20
	o.Pipeline = 0
}

// calm leaves nothing but those faults, in most slots.
func (o *Options) onlyFaults(faults ...Fault) {
	*o = FaultFree()
	o.Clients = 1
	o.Ranges = false
	o.Fault = 700_000
	for _, f := range faults {
		o.Faults = o.Faults.With(f)
	}
}
