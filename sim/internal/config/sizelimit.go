package config

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// One in sizeLimitOneIn ordinary seeds has a limit on the size of the data.
const sizeLimitOneIn = 10

// SizeLimitOf returns the limit of a node on the size of the live data, or 0 if it has none.
func (o *Options) SizeLimitOf(seat core.Seat) int64 {
	return int64([...]int{o.SizeLimit, o.SizeLimit * 3 / 2, 0}[seat%3])
}

// swarmSizeLimit gives some runs a size limit. It must be called after the workloads have been drawn.
func (o *Options) swarmSizeLimit(s *choice.Stream) {
	if s.Below(sizeLimitOneIn) == 0 && o.Greedy == 0 { // the checks on delays assume that no update is refused for its size
		o.drawSizeLimit(s)
	}
}

// drawSizeLimit draws a limit that the data of the workloads is likely to cross in both directions.
func (o *Options) drawSizeLimit(s *choice.Stream) {
	perKey := 6
	if o.LongKeys {
		perKey += 300
	}
	if o.EdgeSizes {
		perKey += 800
	}
	typical := o.Keys*perKey + 10*o.MVCCKeys + 150*o.MVCCClients + 40*o.LockContenders
	if !o.Ranges {
		typical += 400 * min(o.Bulk, 100)
	}
	o.SizeLimit = typical * choice.Pick(s, 2, 3, 4) / 4
}

// focusedSizeLimit configures a small run in which the data of both key spaces grows and shrinks around the limits,
// while nodes restart, install snapshots and repair their stores.
func focusedSizeLimit(o *Options, s *choice.Stream) {
	o.onlyFaults(FaultIsolate, choice.Pick(s, FaultRestart, FaultPower, FaultFlip),
		choice.Pick(s, FaultForceSnapshot, FaultIsolateMaster, FaultPauseMaster))
	o.DiskCorruption = choice.Million
	o.Fault = 400_000
	o.Lease = 200 * time.Millisecond
	o.Leases = 8
	o.Clients = 2
	o.Ops = 40
	o.Keys = choice.Pick(s, 4, 12)
	o.Wide = s.Below(2) == 0
	o.Mixed = choice.Pick(s, 0, 200_000)
	o.Pipeline = choice.Pick(s, 0, 0, 4)
	o.swarmRouting(s)
	o.shortLog()
	o.FreezeEntries = 20
	o.Period = choice.Pick(s, 1, 5)
	o.Segment = 1 << 15 // a step of a measurement then covers only a few keys
	o.SlowJob = choice.Pick(s, 0, 100_000)
	o.Scrub = choice.Pick(s, 0, 0, 10)
	switch s.Below(4) {
	case 0:
		o.Ranges = true
	case 1:
		o.Bulk = 40
	default:
		o.MVCCClients = 1
		o.MVCCKeys = choice.Pick(s, 0, 40)
		o.HistoryAge = choice.Pick(s, 0, 5)
	}
	o.drawSizeLimit(s)
}
