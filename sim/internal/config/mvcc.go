package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// CompactionAge returns the age at which a master compacts the history of the MVCC store, or 0 for the default.
func (o *Options) CompactionAge() time.Duration {
	return o.Tenths(o.HistoryAge)
}

// swarmMVCC draws the size of the MVCC store, the retention of its history, and sometimes a fault of the
// disk below it.
func (o *Options) swarmMVCC(s *choice.Stream) {
	o.MVCCKeys = choice.Pick(s, 0, 0, 40, 150)
	o.HistoryAge = choice.Pick(s, 0, 5, 20)
	o.HistoryBytes = choice.Pick(s, 0, 0, 4_000)
	o.Pages = choice.Pick(s, 1<<12, 1<<20)
	o.Slice = choice.Pick(s, 0, 1)
	if s.Below(3) == 0 {
		o.Faults = o.Faults.With(choice.Pick(s, FaultFullDisk, FaultFullDisk, FaultSyncError, FaultFlip))
		o.DiskCorruption = choice.Million
	}
	o.AdminRequests = choice.Pick(s, 0, 300_000)
}

// focusedClientLeases configures a small run in which the leases of clients outlast many masters. The
// lease period of the nodes is long, because simulating a TTL takes one heartbeat per fifth of it.
func focusedClientLeases(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultTransfers, choice.Pick(s, FaultRestart, FaultIsolateMaster, FaultPauseMaster, FaultAccepts))
	o.Fault = choice.Million
	o.Leases = 8
	o.Ops = 0
	o.LeaseHolders = 3
	o.LongTTL = choice.Pick(s, 4, 8)
	o.Delay = choice.Pick(s, "local", "lan", "wan")
	o.Sync = choice.Pick(s, "fast", "disk")
	o.ClockError = choice.Pick(s, 0, 19_000)
	if s.Below(3) == 0 {
		o.shortLog()
	}
}
