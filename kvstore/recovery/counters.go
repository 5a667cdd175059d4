package recovery

import "time"

// Clients have seen revisions and terms that the survivor's files do not show. They may come from the
// lost nodes, or from an earlier recovery of the same files. Both counters therefore jump ahead to a
// value that grows with the time, and faster than a cluster can use it up. A fixed margin covers a
// clock that is wrong.
const (
	revisionMargin     = 1_000_000_000
	revisionsPerSecond = 100_000
	// maxExactRevision is the limit above which Lua's JSON encoder rounds numbers.
	maxExactRevision = 100_000_000_000_000

	// The term is the round of a ballot. It grows slowly, because an empty node accepts a round
	// without delay only up to core.MaxLeap.
	roundMargin     = 1000
	roundsPerSecond = 10
)

// clockOrigin is the Unix time of 2026-01-01T00:00:00Z.
const clockOrigin = 1_767_225_600

// sinceOrigin returns the time since clockOrigin, in units of 1/perSecond seconds.
func sinceOrigin(now time.Time, perSecond int64) int64 {
	return max(0, (now.Unix()-clockOrigin)*perSecond+int64(now.Nanosecond())*perSecond/int64(time.Second))
}

// NextRevision returns the revision at which a key space that was at revision old continues if it is
// recovered at the given time.
func NextRevision(old int64, now time.Time) int64 {
	byClock := sinceOrigin(now, revisionsPerSecond)
	if old < maxExactRevision && byClock >= maxExactRevision {
		byClock = 0 // the clock is decades ahead
	}
	return max(old+revisionMargin, byClock)
}

// nextRound returns the round that the survivor promises at first. Its elections use higher rounds.
func (p *Plan) nextRound(now time.Time) uint64 {
	old := p.newestFence().Round
	for _, f := range p.Findings {
		old = max(old, f.Promised.Round)
	}
	if byClock := uint64(sinceOrigin(now, roundsPerSecond)); byClock > old {
		return byClock
	}
	return old + roundMargin
}
