package core

import (
	"encoding/binary"
	"fmt"
	"time"
)

// This file defines the time in the log. Stamps only label entries, for backups and for operators.
// Neither consensus nor any lease depends on them. Package replica chooses them (see its clock.go).

// WallTime is a calendar time in microseconds since the Unix epoch. Zero means that the time is
// unknown.
type WallTime int64

// MaxWallTime is the last time that RFC 3339 can express, at the end of the year 9999.
const MaxWallTime WallTime = 253_402_300_799_999_999

// WallTimeOf converts t to a WallTime. It returns zero if t is not after the Unix epoch, which
// includes the zero time.Time.
func WallTimeOf(t time.Time) WallTime { return min(max(WallTime(t.UnixMicro()), 0), MaxWallTime) }

// Time returns w in UTC, or the zero time.Time if w is unknown.
func (w WallTime) Time() time.Time {
	if w == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(w)).UTC()
}

// String formats w according to RFC 3339, in UTC and without rounding. It returns "unknown" for zero.
func (w WallTime) String() string {
	if w == 0 {
		return "unknown"
	}
	return w.Time().Format(time.RFC3339Nano)
}

// Add returns the time w+d.
func (w WallTime) Add(d time.Duration) WallTime { return w + WallTime(d.Microseconds()) }

// Sub returns the duration w-u, limited to the range of time.Duration.
func (w WallTime) Sub(u WallTime) time.Duration {
	return time.UnixMicro(int64(w)).Sub(time.UnixMicro(int64(u)))
}

// StampBytes is the size of a stamp in a Value. The stamp directly follows the kind.
const StampBytes = 8

// StampedBatch encodes updates as a Value of kind KindStampedBatch.
func StampedBatch(stamp WallTime, updates [][]byte) Value {
	v := make([]byte, 0, StampBytes+BatchBytes(len(updates), totalBytes(updates)))
	return appendUpdates(appendUint64(append(v, KindStampedBatch), uint64(stamp)), updates)
}

// TimestampValue returns the control entry that only advances the time of the log.
func TimestampValue(stamp WallTime) Value { return appendUint64([]byte{KindTimestamp}, uint64(stamp)) }

// Stamp returns the time at which a master first proposed v. ok is false if v has no valid stamp.
//
// A value from an earlier ballot can be chosen after values with later stamps. The time of an entry
// is therefore not its stamp, but the LogClock.Time after that entry.
func (v Value) Stamp() (stamp WallTime, ok bool) {
	stamped := v.Kind() == KindStampedBatch || v.Kind() == KindForwarded || v.Kind() == KindTimestamp
	if !stamped || len(v) < 1+StampBytes {
		return 0, false
	}
	stamp = WallTime(binary.LittleEndian.Uint64(v[1:]))
	if stamp <= 0 || stamp > MaxWallTime {
		return 0, false
	}
	return stamp, true
}

// stampedUpdates implements Updates for KindStampedBatch and KindTimestamp.
func (v Value) stampedUpdates() ([][]byte, error) {
	switch {
	case v.Kind() == KindStampedBatch && len(v) > 1+StampBytes:
		return batchUpdates(v[1+StampBytes:])
	case v.Kind() == KindTimestamp && len(v) == 1+StampBytes:
		return nil, nil
	default:
		return nil, fmt.Errorf("%w: stamped entry has an invalid length of %d bytes", errValue, len(v))
	}
}

// MaxElapsedStep is the most that one entry adds to LogClock.Elapsed.
const MaxElapsedStep = 2 * time.Minute

// LogClock is the time of the log after some instance. It is replicated state, so checkpoints and
// snapshots contain it. The zero value describes a log without stamps.
type LogClock struct {
	// Time is the highest stamp so far. Within one cluster it never decreases.
	Time WallTime
	// Elapsed is the sum of the steps of Time, each counted as at most MaxElapsedStep. Neither a
	// jump of the clocks nor an outage adds more than that, which makes Elapsed a safe measure of
	// age.
	Elapsed time.Duration
}

// After returns the clock of a log that had clock c before v was appended.
func (c LogClock) After(v Value) LogClock {
	stamp, ok := v.Stamp()
	if !ok || stamp <= c.Time {
		return c
	}
	if c.Time != 0 {
		c.Elapsed += min(stamp.Sub(c.Time), MaxElapsedStep)
	}
	c.Time = stamp
	return c
}

// carriesClock reports whether envelopes of this message kind include a Clock.
func (k MessageKind) carriesClock() bool {
	return k == KindPromise || k == KindHeartbeatReply || k == KindRenew || k == KindReportReply
}

// Timely reports whether msg is a Promise for a campaign of this node that has not timed out, or a HeartbeatReply
// to a heartbeat that this node has sent within the last lease period.
func (n *Node) Timely(now Time, msg Message) bool {
	switch m := msg.(type) {
	case *Promise:
		// A candidate that was paused receives its queued promises before the Tick that ends its campaign.
		return m.B == n.proposer.ballot && n.proposer.role == RoleCandidate && now < n.election.deadline
	case *HeartbeatReply:
		r := &n.lease.rounds[m.Round%leaseRounds]
		return m.B == n.proposer.ballot && m.Round != 0 && r.round == m.Round && now.Sub(r.sentAt) <= n.cfg.LeasePeriod
	default:
		return false
	}
}
