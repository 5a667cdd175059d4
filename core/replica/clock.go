package replica

import (
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// This file chooses the stamps of log entries (see core/stamp.go). The time of the log can never
// run backwards, so a single stamp from a clock that is a year ahead would spoil the stamps of the
// next year. No wall clock is therefore used directly. Each node keeps an estimate of the time,
// which advances with the monotonic clock, and the voters' wall clocks only correct that estimate.
//
// Voters report their wall clocks to the master in Promise and HeartbeatReply messages. The master
// sends its estimate in Renew and ReportReply messages, so that its successor can continue from it.
// docs/reference/guarantees.md, "Time in the log", states the rules and their limits.

// MaxClockSkew is the difference up to which two clocks are considered to agree.
const MaxClockSkew = 5 * time.Second

// ClockProbation is how long a clock must have run without a jump before the log follows it over a long
// distance.
const ClockProbation = 15 * time.Minute

const (
	// correctionInterval is the longest time between two corrections of the estimate on a busy node.
	correctionInterval = 100 * time.Millisecond
	// readingLeases is the number of lease periods for which a peer's clock reading is used.
	readingLeases = 3
	// maxTransit is the longest delay that a follower attributes to the network when it receives the
	// master's estimate.
	maxTransit = time.Second
	// maxStep is the largest step that the estimate takes towards one of two clocks that disagree, or
	// towards clocks that have just jumped together.
	maxStep = time.Minute
	// slewDivisor limits the correction by a clock that no other clock confirms to 500 ppm, as in NTP.
	slewDivisor = 2000
	// After a start, a clock may be up to maxOutage ahead of the log without a probation.
	maxOutage = 30 * 24 * time.Hour
)

// reading is a wall time that was valid at a given monotonic time. The zero value is unknown.
type reading struct {
	time core.WallTime
	at   core.Time
}

// continued returns the wall time at now according to the monotonic clock, or zero if it is unknown.
func (r reading) continued(now core.Time) core.WallTime {
	if r.time == 0 {
		return 0
	}
	return r.time.Add(now.Sub(r.at))
}

// timekeeper estimates the present time.
type timekeeper struct {
	activityBase
	own   reading // this node's wall clock
	peers [core.MaxSeats]reading
	// estimate is the present time if settled is true. Until then it continues from the newest stamp
	// and is too early by the length of the outage before this process started.
	estimate reading
	settled  bool
	newest   reading // highest stamp that this process has seen or issued, and when it first did
	// doubted is the first of the master's latest estimates that agree with each other but are behind
	// this node's. It is zero if the last estimate was adopted.
	doubted reading

	startedAt    core.Time
	probationEnd core.Time // end of the probation after the last jump of this node's wall clock, or 0
	correctedAt  core.Time
	correctAt    core.Time // time from which a Flush corrects the estimate again
}

// noteStamp records a stamp that is in the log or is about to enter it. A zero stamp is ignored.
func (k *timekeeper) noteStamp(now core.Time, stamp core.WallTime) {
	if stamp <= k.newest.time {
		return
	}
	k.newest = reading{stamp, now}
	if !k.settled && stamp > k.estimate.continued(now) {
		k.estimate = k.newest
	}
}

// noteApplied records the time of the state machine. A replay can reveal stamps that were not known
// when the estimate settled, and that show the chosen clock to be behind. The choice is then repeated.
func (k *timekeeper) noteApplied(now core.Time, t core.WallTime) {
	if t > k.newest.time && t.Sub(k.estimate.continued(now)) > MaxClockSkew {
		k.settled = false
	}
	k.noteStamp(now, t)
}

func (k *timekeeper) noteValue(now core.Time, v core.Value) {
	stamp, _ := v.Stamp()
	k.noteStamp(now, stamp)
}

// time returns the stamp for an entry that is proposed now, or zero if the time is unknown. If the
// log is ahead of the estimate, stamps advance at half speed until the estimate has caught up, so
// that entries still have distinct times.
func (k *timekeeper) time(now core.Time) core.WallTime {
	if k.estimate.time == 0 {
		return 0
	}
	slowed := k.newest.time.Add(now.Sub(k.newest.at) / 2)
	return min(max(k.estimate.continued(now), slowed), core.MaxWallTime)
}

func (k *timekeeper) settle(now core.Time, t core.WallTime) {
	assert(t != 0, "the estimate never settles on an unknown or withheld reading")
	k.estimate = reading{t, now}
	k.settled = true
}

// follow adopts the master's estimate t.
//
// A follower cannot determine how long a message has waited, for example in a socket while the process
// was paused, and an old estimate looks like a step backwards. Such a step is therefore adopted only
// once the master's estimates have confirmed it for the given period. Queued messages never do, because
// they arrive together. This also holds for a node that has just started, whose estimate continues from
// its log: an old estimate would settle it on a time so early that its own clock could not correct it.
func (k *timekeeper) follow(now core.Time, t core.WallTime, period time.Duration) {
	if k.estimate.continued(now).Sub(t) > maxTransit {
		if k.doubted.time == 0 || t.Sub(k.doubted.continued(now)).Abs() > maxTransit {
			k.doubted = reading{t, now}
		}
		if now.Sub(k.doubted.at) < period {
			return
		}
	}
	k.doubted = reading{}
	k.settle(now, t)
}

// correct adjusts the estimate to the present readings of the voters' clocks, of which there is at
// least one. several is true if more than one voter has responded, even if only to withhold its reading.
// alone is true if this node is the only voter.
//
// If at most one clock is wrong, the median of three or more lies between two correct clocks, and at
// least one of the two middle readings of an even number does.
func (k *timekeeper) correct(now core.Time, clocks []core.WallTime, several, alone bool) {
	slices.Sort(clocks)
	low := clocks[(len(clocks)-1)/2]
	high := clocks[len(clocks)/2]
	estimate := k.estimate.continued(now)
	believable := k.settled || low < estimate || k.plausible(now, low)
	agreed := len(clocks) > 1 && high.Sub(low) <= MaxClockSkew && believable

	nearest := low
	if k.settled && high.Sub(estimate).Abs() < low.Sub(estimate).Abs() {
		nearest = high
	}
	gap := nearest.Sub(estimate)
	switch {
	case agreed, k.settled && several && gap.Abs() <= maxStep, k.settled && alone && k.steady(now):
		k.settle(now, nearest)
	case k.settled:
		limit := now.Sub(k.correctedAt) / slewDivisor
		k.estimate.time = k.estimate.time.Add(min(max(gap, -limit), limit))
	case !several && !alone:
		// Wait for the other voters.
	case k.plausible(now, low):
		k.settle(now, low) // a time that is too early can be corrected later, unlike one that is too late
	case k.plausible(now, high):
		k.settle(now, high)
	}
	k.correctedAt = now
}

// plausible reports whether a node that has just started may believe the unconfirmed time t.
func (k *timekeeper) plausible(now core.Time, t core.WallTime) bool {
	if k.estimate.time == 0 {
		return true
	}
	outage := t.Sub(k.estimate.continued(now))
	return outage >= -MaxClockSkew && (outage <= maxOutage || k.steady(now))
}

// steady reports whether this process has seen its wall clock run without a jump for ClockProbation.
func (k *timekeeper) steady(now core.Time) bool {
	return now >= max(k.startedAt.Add(ClockProbation), k.probationEnd)
}

// trusted returns the reading of this node's wall clock, or zero while a jump is on probation.
//
// A faulty time server moves all clocks at once, so that they agree. If the log followed them for only a second,
// it would stay ahead for twice the length of the jump, and no restore to a time could be trusted.
func (k *timekeeper) trusted(now core.Time) core.WallTime {
	wall := k.own.continued(now)
	if k.settled && now < k.probationEnd && wall.Sub(k.estimate.continued(now)).Abs() > maxStep {
		return 0
	}
	return wall
}

// SetWallClock passes a reading of the host's wall clock, which may be wrong and may jump. The host
// calls it before the other inputs of each Flush. Without such calls, entries have no stamps.
func (r *Replica) SetWallClock(now core.Time, wall core.WallTime) {
	k := &r.clock
	if k.own.time != 0 && wall.Sub(k.own.continued(now)).Abs() > MaxClockSkew {
		k.probationEnd = now.Add(ClockProbation)
	}
	k.own = reading{wall, now}
}

// restore starts the estimate from the newest stamp that recovery has found.
func (k *timekeeper) restore(now core.Time, restored *core.Restored) {
	k.startedAt = now
	k.correctedAt = now
	k.correctAt = now
	k.noteStamp(now, k.r.sm.LogState().Clock.Time)
	k.noteValue(now, restored.Committed)
	for _, e := range restored.Entries {
		k.noteValue(now, e.Value)
	}
}

// noteStamps records the stamps of the entries that are appended to the log.
func (k *timekeeper) noteStamps(now core.Time, records []core.Record) {
	for i := range records {
		if records[i].Kind == core.RecordAccepted {
			k.noteValue(now, records[i].Bytes)
		}
	}
}

// send sets the Clock of the outgoing messages that carry one.
func (k *timekeeper) send(now core.Time) {
	for i := range k.r.output.Send {
		switch env := &k.r.output.Send[i]; env.Msg.(type) {
		case *core.Promise, *core.HeartbeatReply:
			env.Clock = k.trusted(now)
		case *core.Renew, *core.ReportReply:
			if k.settled {
				env.Clock = k.estimate.continued(now)
			}
		default:
		}
	}
}

// receive records the Clock of a voter's message.
func (k *timekeeper) receive(now core.Time, env *core.Envelope) {
	if env.Clock < 0 || env.Clock > core.MaxWallTime || !k.r.sentByVoter(env) {
		return
	}
	switch env.Msg.(type) {
	case *core.Renew, *core.ReportReply:
		if env.Clock != 0 && !k.r.Leads() {
			k.follow(now, env.Clock, k.r.cfg.Core.LeasePeriod)
		}
	case *core.Promise, *core.HeartbeatReply:
		if k.r.node.Timely(now, env.Msg) { // a delayed reading would look like a clock that is behind
			k.peers[env.From] = reading{env.Clock, now}
			k.correctAt = now
		}
	default:
	}
}

// sentByVoter reports whether the sender of env is a voter of this node's cluster.
func (r *Replica) sentByVoter(env *core.Envelope) bool {
	return env.Cluster == r.node.Cluster() && r.node.IsVoter(env.From, env.FromInc)
}

// tick corrects the estimate. It needs no wake-up, because only a Flush issues stamps.
func (k *timekeeper) tick(now core.Time) {
	if k.own.time == 0 || k.settled && now < k.correctAt {
		return
	}
	k.correctAt = now.Add(correctionInterval)
	clocks := []core.WallTime{k.trusted(now)}
	for _, seat := range k.r.node.Voters() {
		if p := k.peers[seat]; p.at != 0 && now.Sub(p.at) <= readingLeases*k.r.cfg.Core.LeasePeriod {
			clocks = append(clocks, p.continued(now))
		}
	}
	several := len(clocks) > 1
	clocks = slices.DeleteFunc(clocks, func(t core.WallTime) bool { return t == 0 })
	if len(clocks) > 0 {
		k.correct(now, clocks, several, k.onlyVoter())
	}
}

func (k *timekeeper) onlyVoter() bool {
	voters := k.r.node.Voters()
	return len(voters) == 1 && voters[0] == k.r.cfg.Core.Self
}

// logTime returns the stamp for an entry that is proposed now. It returns zero if the time is
// unknown.
func (k *timekeeper) logTime(now core.Time) core.WallTime {
	if k.own.time == 0 {
		return 0
	}
	return k.time(now)
}

// mayProposeTimestamp reports whether proposeTimestamp would propose an entry.
func (k *timekeeper) mayProposeTimestamp(now core.Time) bool {
	return k.r.proposer.mayProposeBytes(1+core.StampBytes) && k.logTime(now) != 0
}

// proposeTimestamp proposes an entry that only advances the time of the log, and reports whether it
// has done so. The entry is lost if the master changes before it is chosen.
func (k *timekeeper) proposeTimestamp(now core.Time) bool {
	if !k.mayProposeTimestamp(now) {
		return false
	}
	k.r.step(now, core.Propose{Value: core.TimestampValue(k.logTime(now))})
	return true
}

// ClockStatus compares a node's wall clock with the time of the log.
type ClockStatus struct {
	// LogTime is the stamp that an entry would get now, or zero if this node does not know it.
	LogTime core.WallTime
	// Skew is the time by which the wall clock is ahead of LogTime, or 0 if LogTime is unknown.
	Skew time.Duration
	// OnlyVoter is true if there are no other voters whose clocks could confirm this node's.
	OnlyVoter bool
}

// Skewed reports whether the wall clock and the time of the log differ by more than MaxClockSkew.
func (s *ClockStatus) Skewed() bool { return s.Skew.Abs() > MaxClockSkew }

func (k *timekeeper) describe(now core.Time, s *Status) { s.Clock = k.status(now) }

func (k *timekeeper) status(now core.Time) ClockStatus {
	s := ClockStatus{LogTime: k.logTime(now)}
	if s.LogTime == 0 || !k.settled && !k.onlyVoter() {
		return ClockStatus{}
	}
	s.Skew = k.own.continued(now).Sub(s.LogTime)
	s.OnlyVoter = k.onlyVoter()
	return s
}
