package oracle

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// LogTimes implements the log-time check for one branch. The time of the log must be the same on
// all nodes and must never decrease. Each timestamp must be near the true time of its first proposal,
// even if one node's clock is wrong. The zero value is ready to use.
type LogTimes struct {
	proposals map[proposedValue]TimestampBounds
	clocks    map[core.Instance]core.LogClock // clock after each applied instance
}

type proposedValue struct {
	instance core.Instance
	hash     uint64
}

// TimestampBounds describes the timestamps that are acceptable for a proposal at the true time Now.
type TimestampBounds struct {
	Now core.WallTime
	// Early and Late are the largest acceptable errors in either direction.
	Early, Late time.Duration
	// Waive, if not nil, reports whether an exception accepts a larger error. An early error is negative.
	Waive func(offset time.Duration) bool
}

func (b *TimestampBounds) allow(offset time.Duration) bool {
	return -b.Early <= offset && offset <= b.Late || b.Waive != nil && b.Waive(offset)
}

// Proposed records the proposal of a value with the given Value.Hash. Only the first one counts,
// because a later master keeps the timestamp.
func (l *LogTimes) Proposed(i core.Instance, hash uint64, bounds TimestampBounds) {
	if l.proposals == nil {
		l.proposals = map[proposedValue]TimestampBounds{}
	}
	if _, known := l.proposals[proposedValue{i, hash}]; !known {
		l.proposals[proposedValue{i, hash}] = bounds
	}
}

// Fork returns the check for a branch in which instances may get other values. The proposals are kept, because
// that branch may propose a value of the old one again.
func (l *LogTimes) Fork() LogTimes { return LogTimes{proposals: l.proposals} }

// Applied checks the value of instance i, and the clock of a node's store after that instance.
func (l *LogTimes) Applied(seat core.Seat, i core.Instance, v core.Value, clock core.LogClock) *Violation {
	if other, known := l.clocks[i]; known && other != clock {
		return Violated("log-time", "n%d has the clock %v after instance %d, but another store had %v", seat, clock, i, other)
	}
	if l.clocks == nil {
		l.clocks = map[core.Instance]core.LogClock{}
	}
	l.clocks[i] = clock
	stamp, stamped := v.Stamp()
	before := l.clocks[i-1]
	if clock.Time < max(before.Time, stamp) || clock.Elapsed < before.Elapsed {
		return Violated("log-time", "n%d has the clock %v after instance %d, which has the stamp %v and follows the clock %v",
			seat, clock, i, stamp, before)
	}
	bounds, proposed := l.proposals[proposedValue{i, v.Hash()}]
	if stamped && proposed && !bounds.allow(stamp.Sub(bounds.Now)) {
		return Violated("log-time", "instance %d has the stamp %v, but was proposed at %v", i, stamp, bounds.Now)
	}
	return nil
}
