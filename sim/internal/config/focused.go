package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// focusedSeedStep is the offset between an ordinary seed and the seeds of its focused runs, which
// are small runs with one kind of fault. For example, 20000000000007 is the seed of the second
// focused run for seed 7.
const focusedSeedStep = 10_000_000_000_000

// IsFocused reports whether seed selects a focused run, which simulates a small cluster for a few
// seconds with one kind of fault.
//
// Most bugs require only a few events to coincide. This is unlikely in a large run with many
// unrelated faults, but happens quickly across many small runs. Ordinary seeds cover the bugs that
// need a long history or several kinds of faults.
func IsFocused(seed uint64) bool { return seed >= focusedSeedStep }

// SameFocus returns the seed that has the focus of like, if any, and derives from the ordinary seed.
func SameFocus(like, ordinary uint64) uint64 { return like - like%focusedSeedStep + ordinary }

// WithFocused returns seed followed by one derived seed for each focused preset. If seed is already
// focused, it is returned alone.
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

// FocusedPresets lists the option presets for small runs with one kind of fault. Seeds select a
// preset by index, so new presets must be appended.
var FocusedPresets = []preset{
	// Disks lose durable data, and reads of the remaining data occasionally return corrupt bytes.
	{"bare disks", func(o *Options, s *choice.Stream) {
		o.minimize(FaultRestart, FaultPower, FaultFlip)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(choice.Pick(s, FaultZeroed, FaultTruncateFile, FaultFileLost, FaultUnreadable, FaultLostWrite, FaultMisdirected, FaultRollback))
		}
		o.Nodes = choice.Pick(s, 2, 2, 3)
		o.DiskCorruption = choice.Million
		o.Misread = choice.Pick(s, 0, 400_000)
		o.Cache = choice.Pick(s, 0, 1)
		o.Scrub = choice.Pick(s, 0, 10)
	}},
	// A single node restarts repeatedly while its log is continuously truncated.
	{"bare starts", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultRestart)
		o.Nodes = 1
		o.Misread = choice.Million
		o.Leases = choice.Pick(s, 4, 6)
		o.Ops = choice.Pick(s, 30, 100)
		o.Keys = 1
		o.Bulk = 10
		o.shortLog()
		o.MaxEntries = choice.Pick(s, 4, 8)
		o.FreezeEntries = 4
		o.Period = 1
	}},
	// Stalled checkpoints fill the memtable while leadership changes.
	{"bare memory", func(o *Options, s *choice.Stream) {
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
	// A running node with minimal caches reads data that has been corrupted on disk.
	{"bare reads", func(o *Options, s *choice.Stream) {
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
	// State machines diverge while nodes fall behind a log with short retention.
	{"bare digests", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultIsolate)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(FaultIsolateMaster).With(FaultKillMaster).With(FaultPauseMaster)
		}
		o.shortLog()
		o.Diverge = choice.Million
		o.Period = 1
		o.FreezeEntries = choice.Pick(s, 5, 20)
		o.Lease = 200 * time.Millisecond
		o.Leases = 6
		o.Clients = 4
		o.Ops = 100
		o.Think = "busy"
		o.Lose = choice.Pick(s, 0, 100_000)
		o.SlowJob = choice.Pick(s, 0, 300_000)
		o.LeaveOut = s.Below(2) == 0
		o.Sync = choice.Pick(s, "fast", "slow")
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(FaultUnreadable)
			o.DiskCorruption = choice.Million
		}
		o.Weak = choice.Pick(s, 0, 700_000)
	}},
	// Power losses make nodes lose their commit index, and one node never fully recovers.
	{"bare remains", func(o *Options, s *choice.Stream) {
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
	// A two-node cluster loses its most recent writes. Only one node may be master, and the log of
	// the other node is corrupt.
	{"bare losses", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultCrashAll, FaultFlip)
		o.Nodes = 2
		o.Masters = core.SeatSet(0).With(1)
		o.Fault = choice.Million
		o.DiskCorruption = choice.Million
		o.AdminRequests = choice.Million
		o.Lease = 200 * time.Millisecond
		o.Leases = 10
		o.Ops = 5
		o.Keys = 1
		o.Cache = 1
		o.Sync = "disk"
		o.Lost = choice.Million
		o.WritebackError = choice.Pick(s, 500_000, choice.Million)
		o.Evict = choice.Million
		o.ExposeFreed = true
		o.FreezeEntries = 5
		o.Period = 1
		o.Hold = 5
	}},
	// Log file headers are corrupted repeatedly, until both copies of a header are affected.
	{"bare heads", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultFlip)
		o.Fault = choice.Million
		o.DiskCorruption = choice.Million
		o.HeaderCorruption = choice.Million
		o.Period = 1
		o.Lease = 200 * time.Millisecond
		o.Leases = 40
		o.Ops = choice.Pick(s, 0, 10)
		o.Keys = 1
	}},
	// One datacentre has a single voter, which must therefore store every update.
	{"bare sites", func(o *Options, _ *choice.Stream) {
		o.onlyFaults(FaultRestart)
		o.Datacentres = 2
		o.Rule = core.RuleLocality.String()
		o.Masters = core.SeatSet(0).With(0)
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
	// MVCC clients use locks and watches while stores are restored from checkpoints and snapshots.
	{"bare revisions", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultRestart, FaultIsolate, FaultForceSnapshot, choice.Pick(s, FaultPower, FaultPowerAll), choice.Pick(s, FaultIsolateMaster, FaultPauseMaster, FaultDropMaster))
		o.Lease = choice.Pick(s, 200*time.Millisecond, time.Second)
		o.Leases = 6
		o.Ops = 5
		o.MVCCClients = 2
		o.Delay = choice.Pick(s, "local", "lan")
		o.Sync = choice.Pick(s, "fast", "disk")
		o.Lose = choice.Pick(s, 0, 0, 100_000)
		if s.Below(3) > 0 {
			o.shortLog()
		}
		o.FreezeEntries = choice.Pick(s, 20, 100)
		o.Vacuum = choice.Pick(s, 0, 1)
		o.Chunk = choice.Pick(s, 0, 4_000)
		o.LeaseHolders = choice.Pick(s, 0, 2)
		o.SlowJob = choice.Pick(s, 0, 200_000)
		o.swarmMVCC(s)
		o.LeaseReads = s.Below(3) == 0
	}},
	// Nodes restart often and move between a short and a long lease period.
	{"bare periods", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultRestart, choice.Pick(s, FaultPower, FaultRestartGrantors), choice.Pick(s, FaultIsolateMaster, FaultPauseMaster, FaultDropMaster))
		o.Rates[FaultLeasePeriod] = choice.Pick(s, 200_000, 500_000)
		o.Fault = choice.Pick(s, 100_000, 300_000)
		o.Lease = 200 * time.Millisecond
		o.Leases = 40
		o.Ops = 10
		o.Keys = 1
		o.Sync = choice.Pick(s, "fast", "disk")
		o.Replay = choice.Pick(s, 0, 100_000)
		o.ClockError = 19_000
		o.AdverseClocks = true
	}},
	{"bare forwarding", focusedForwarding},
	// Users compete for a few leases of the MVCC store while their roles change.
	{"bare owners", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultRestart, FaultForceSnapshot, FaultDropMaster)
		o.Fault = 200_000
		o.Lease = 200 * time.Millisecond
		o.Leases = 12
		o.Clients = 3
		o.Ops = 20
		o.Keys = 4
		o.Users = 250_000
		o.MVCCClients = 3
		o.FreezeEntries = 20
		o.shortLog()
		if s.Below(3) == 0 {
			o.Faults = o.Faults.With(FaultOldVersion)
			o.OldVersion = 300_000
		}
		if s.Below(2) == 0 { // some ranges end outside the prefix of a role
			o.Ranges = true
			o.Wide = true
		}
	}},
	// In a fifth of these runs, nodes hold the previous protocol version.
	{"bare disasters", func(o *Options, s *choice.Stream) {
		focusedDisasters(o, s)
		if s.Below(5) == 0 {
			o.HoldVersion = true
			o.OldVersion = choice.Pick(s, 500_000, 900_000)
		}
	}},
	{"bare archive", focusedArchive},
	// Clients of the Lock service abandon and repeat their calls while nodes fail.
	{"bare locks", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultIsolate, choice.Pick(s, FaultRestart, FaultForceSnapshot), choice.Pick(s, FaultIsolateMaster, FaultPauseMaster, FaultDropMaster))
		o.Fault = choice.Pick(s, 100_000, 400_000)
		o.Lease = 200 * time.Millisecond
		o.Leases = 16
		o.Ops = 5
		o.LockContenders = 3
		o.Delay = choice.Pick(s, "local", "lan")
		o.Sync = choice.Pick(s, "fast", "disk")
	}},
	// Masters compete with each other, and leave values that only they have accepted.
	{"bare elections", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultRivals)
		o.Nodes = choice.Pick(s, 3, 3, 5)
		o.Fault = choice.Million
		o.Lease = 200 * time.Millisecond
		o.Leases = 20
		o.Clients = 2
		o.Ops = 10
		o.Keys = 1
		o.Delay = choice.Pick(s, "local", "lan")
		o.Lose = choice.Pick(s, 0, 0, 100_000)
		o.StaleResponse = choice.Pick(s, 0, 400_000)
	}},
	{"bare responses", focusedResponses},
	{"bare client leases", focusedClientLeases},
	// Disks stay full for longer than the disk timeout, so that nodes delete their stores to catch up.
	{"bare space", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultFullDisk)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(choice.Pick(s, FaultRestart, FaultPower, FaultIsolate))
		}
		o.shortLog()
		o.Lease = 4 * time.Second // free space is checked once per second
		o.Leases = 10
		o.Ops = 15
		o.Bulk = 30
		o.FreezeEntries = 5
		o.Reserve = choice.Pick(s, 0, 0, 32<<10)
	}},
	{"bare clocks", focusedClocks},
	{"bare overload", focusedOverload},
	{"bare removals", focusedRemovals},
	{"bare errors", focusedErrors},
	// Roles and permissions change so often that the changes overtake the requests of their users.
	{"bare roles", func(o *Options, s *choice.Stream) {
		o.onlyFaults(FaultRestart, FaultForceSnapshot, FaultDropMaster)
		o.Fault = 200_000
		o.Lease = 200 * time.Millisecond
		o.Leases = 6
		o.Clients = 4
		o.Ops = 120
		o.Keys = 4
		o.Think = "busy"
		o.Users = 700_000
		o.MVCCClients = 8
		o.Delay = "lan"
		o.Sync = "disk"
		o.shortLog()
		o.MaxEntries = 40
		o.FreezeEntries = 200 // checkpoints would otherwise take most of the time
		o.OldVersion = choice.Pick(s, 0, 0, 0, 300_000)
	}},
	{"bare sizes", focusedSizeLimit},
	{"bare calls", focusedMemberCalls},
	{"bare joining", focusedJoining},
	// Voters lose votes that no intact batch reveals, and then take part in elections.
	{"bare lost votes", func(o *Options, s *choice.Stream) {
		o.minimize(FaultLostVote)
		if s.Below(2) == 0 {
			o.Faults = o.Faults.With(choice.Pick(s, FaultRestart, FaultPower, FaultKillMaster, FaultRivals))
		}
		o.Nodes = choice.Pick(s, 3, 3, 5)
		o.Fault = choice.Million
		o.DiskCorruption = choice.Million
		o.Lease = 200 * time.Millisecond
		o.Leases = 16
		o.Clients = 2
		o.Ops = 30
		o.Keys = 1
	}},
}

// minimize configures a short, small run with only the given faults. Unlike simplify, it also
// disables network faults.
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

// onlyFaults resets o to fault-free options with one client, and then enables the given faults in
// most time slots.
func (o *Options) onlyFaults(faults ...Fault) {
	*o = FaultFree()
	o.Clients = 1
	o.Ranges = false
	o.Fault = 700_000
	for _, f := range faults {
		o.Faults = o.Faults.With(f)
	}
}
