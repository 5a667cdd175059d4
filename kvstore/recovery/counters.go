package recovery

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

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

// revisionAt returns the revision that corresponds to a time, or 0 if the time is decades ahead.
func revisionAt(t time.Time) int64 {
	if revision := sinceOrigin(t, revisionsPerSecond); revision < maxExactRevision {
		return revision
	}
	return 0
}

// clockRevision is like revisionAt, but uses the scale of a key space that is at revision old. A key
// space in the old layout (see kvstore/mvcc/DESIGN.md) may have continued at the Unix time in microseconds.
func clockRevision(old int64, t time.Time) int64 {
	if old >= maxExactRevision && revisionAt(t) != 0 {
		return t.UnixMicro()
	}
	return revisionAt(t)
}

// nextRevision returns the revision at which a key space continues if it is recovered at time now. The
// key space had reached revision old at the given time, which is zero if it is unknown. repeatable is
// true if a later call could return the same revision.
//
// As long as the clocks are right, the result depends only on now, and no cluster ever gets ahead of
// it. The result therefore exceeds every revision that any related cluster has used, whichever state
// each of them started from. A margin on top of it would break this, because the recovered cluster
// would be ahead of the clock for hours.
//
// If a clock is or was wrong, the result adds the margin to old, and still grows with the time since
// old was reached, or since clockOrigin if that time is unknown.
func nextRevision(old int64, reached core.WallTime, now time.Time) (revision int64, repeatable bool) {
	byClock := clockRevision(old, now)
	then := old
	if reached != 0 {
		then = clockRevision(old, reached.Time())
	}
	if old <= then && then < byClock {
		return byClock, false
	}
	elapsed := max(0, revisionAt(now)-revisionAt(reached.Time()))
	revision = old + revisionMargin + elapsed
	return max(revision, byClock), elapsed == 0 && revision >= byClock
}

// reachedAt returns a time at which the key space had revision old, or zero if it is unknown. written
// is false if the revision may have been set by a recovery, which does not advance the log's time.
func reachedAt(old int64, written bool, logTime core.WallTime, now time.Time) core.WallTime {
	if !written && old < clockRevision(old, now) {
		return 0
	}
	return logTime
}

// nextRound returns the round that the only voter promises at first. Its elections use higher rounds.
// old is the highest known round of the old cluster.
func nextRound(old uint64, now time.Time) uint64 {
	if byClock := uint64(sinceOrigin(now, roundsPerSecond)); byClock > old {
		return byClock
	}
	return old + roundMargin
}
