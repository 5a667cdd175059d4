package config

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// archiveOneIn is the fraction of the ordinary seeds in which the cluster has a backup destination.
const archiveOneIn = 5

// longRetention is a value of Options.ArchiveRetention that neither the length of a run nor the jumps
// of its clocks may use up. It is two hours for the shortest lease period.
const longRetention = 360_000

// archiveFaults lists the fault classes that need a backup destination.
var archiveFaults = []Fault{FaultDestinationSlow, FaultDestinationFail, FaultDestinationLose, FaultDestinationLate,
	FaultDestinationDown, FaultDestinationFull, FaultDestinationHang, FaultBackupRequest, FaultAllClocksJump}

// swarmArchive gives some of the ordinary seeds a backup destination, and leaves the others unchanged.
func (o *Options) swarmArchive(s *choice.Stream) {
	if s.Below(archiveOneIn) == 0 {
		o.enableArchive(s)
		o.Archive *= 3 // these runs are long, and each full backup needs a checkpoint
		o.ArchiveRetention *= 3
		return
	}
	for _, f := range archiveFaults {
		o.Rates[f] = 0
	}
}

// enableArchive draws the options of continuous backup. It disables injected divergence, because a
// master cannot know that the state in its backup is wrong until the nodes have compared digests.
func (o *Options) enableArchive(s *choice.Stream) {
	o.WallClocks = true
	o.Diverge = 0
	o.Archive = choice.Pick(s, 10, 20, 40)
	o.ArchiveRetention = choice.Pick(s, 1, 30, 30, 60, longRetention)
	o.ArchiveBytes = choice.Pick(s, 0, 2_000, 20_000)
	for _, f := range archiveFaults {
		o.Rates[f] = choice.Pick(s, f.Class().PPM...)
	}
	if o.ArchiveRetention == longRetention {
		o.Rates[FaultAllClocksJump] = 50_000
	}
}

// focusedArchive configures a small run with a failing destination, and with either disasters or faults
// that change the master.
func focusedArchive(o *Options, s *choice.Stream) {
	focusedDisasters(o, s)
	if s.Below(2) == 0 {
		o.Rates[FaultRollbackMost] = 0
		o.Rates[FaultLoseMost] = 0
		o.Faults = o.Faults.With(choice.Pick(s, FaultKillMaster, FaultPauseMaster, FaultDropMaster, FaultForceSnapshot, FaultWipe))
		o.Fault = choice.Million
		o.shortLog()
	}
	o.Leases = 25
	o.Rates[FaultClockJump] = choice.Pick(s, FaultClockJump.Class().PPM...)
	o.enableArchive(s)
}
