package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

const (
	clockDay  = 24 * time.Hour
	clockYear = 365 * clockDay
)

// clockBench is a bench whose nodes have wall clocks.
type clockBench struct {
	*bench
	newest core.WallTime // result of the last call to stampError
}

// newClockBench starts one node for each of the given clock errors.
func newClockBench(t *testing.T, errors ...time.Duration) *clockBench {
	b := &clockBench{bench: newBench(t, len(errors), withServerTimeouts)}
	for k, ahead := range errors {
		b.setClock(k, ahead)
	}
	b.elect()
	b.pass(time.Second)
	return b
}

func (b *clockBench) trueTime() core.WallTime {
	return core.WallTime(1_800_000_000e6).Add(time.Duration(b.now))
}

func (b *clockBench) setClock(k int, ahead time.Duration) {
	b.nodes[k].SetWallClock(b.now, b.trueTime().Add(ahead))
}

// restart stops all nodes, and after the outage starts one node for each of the given clock errors.
func (b *clockBench) restart(outage time.Duration, errors ...time.Duration) {
	for k := range b.nodes {
		b.kill(k)
	}
	b.mail = nil
	b.now = b.now.Add(outage)
	for k, ahead := range errors {
		b.open(k)
		b.setClock(k, ahead)
	}
}

func (b *clockBench) lastValue(k int) core.Value {
	last := b.nodes[k].node.Last()
	return b.nodes[k].log.Cached(last, last, 1<<20)[0].Value
}

// stampError writes an update and returns the time by which its stamp is ahead of the true time.
func (b *clockBench) stampError() time.Duration {
	b.t.Helper()
	m := b.elect()
	at := b.trueTime()
	response := b.submit(m, fmt.Sprint("at ", b.now))
	require.NoError(b.t, response.Err)
	stamp, ok := b.nodes[m].log.Cached(response.Instance, response.Instance, 1<<20)[0].Value.Stamp()
	require.True(b.t, ok)
	require.Greater(b.t, stamp, b.newest)
	b.newest = stamp
	return stamp.Sub(at)
}

func (b *clockBench) requireStampError(want time.Duration) {
	b.t.Helper()
	require.InDelta(b.t, want.Seconds(), b.stampError().Seconds(), 0.1)
}

func (b *clockBench) skewed(k int) bool { return new(b.status(k).Clock).Skewed() }

func TestClock_AJumpOfTheMastersClockIsReportedAndChangesNoStamp(t *testing.T) {
	for _, size := range []int{1, 2, 3, 4, 5} {
		b := newClockBench(t, make([]time.Duration, size)...)
		m := b.master()
		for _, ahead := range []time.Duration{clockYear, 0, -clockYear, 10 * time.Second, -10 * time.Second, 0} {
			b.setClock(m, ahead)
			b.requireStampError(0)
			b.pass(time.Second)
			b.requireStampError(0)
			for k := range size {
				require.Equal(t, k == m && ahead != 0, b.skewed(k), "node %d of %d with an error of %v", k, size, ahead)
			}
			require.InDelta(t, ahead.Seconds(), b.nodes[m].Status(b.now).Clock.Skew.Seconds(), 0.1)
		}
	}
}

func TestClock_ANewMasterContinuesTheTimeOfItsPredecessor(t *testing.T) {
	// In an idle cluster, the log alone cannot show that a clock is an hour behind.
	for _, ahead := range []time.Duration{time.Hour, -time.Hour} {
		for wrong := range 2 {
			b := newClockBench(t, 0, 0, 0)
			m := b.master()
			b.setClock((m+1+wrong)%3, ahead)
			b.pass(time.Second)
			b.kill(m)
			b.requireStampError(0)
		}
	}
}

func TestClock_AClockThatIsWrongFromTheFirstStartIsOutvoted(t *testing.T) {
	for _, ahead := range []time.Duration{clockYear, -clockYear} {
		for wrong := range 3 {
			errors := make([]time.Duration, 3)
			errors[wrong] = ahead
			newClockBench(t, errors...).requireStampError(0)
		}
	}
}

func TestClock_StampsAreCorrectAfterAnOutage(t *testing.T) {
	for _, c := range []struct {
		size   int
		errors []time.Duration
	}{
		{1, []time.Duration{0}},
		{2, []time.Duration{time.Hour, 0}},
		{2, []time.Duration{0, time.Hour}},
		{3, []time.Duration{-clockYear, 0}},
		{3, []time.Duration{0, -clockYear}},
		{3, []time.Duration{clockYear, 0, 0}},
	} {
		b := newClockBench(t, make([]time.Duration, c.size)...)
		b.stampError()
		b.restart(5*clockDay, c.errors...)
		b.requireStampError(0)
	}
}

func TestClock_ALoneNodeThatStartsWithAWildClockContinuesFromItsLog(t *testing.T) {
	for _, ahead := range []time.Duration{clockYear, -clockYear} {
		b := newClockBench(t, 0)
		b.stampError()
		b.restart(time.Minute, ahead)
		b.requireStampError(-time.Minute)
		require.True(t, b.skewed(0))
		b.setClock(0, 0)
		b.requireStampError(0)
		require.False(t, b.skewed(0))
	}
}

func TestClock_ALoneNodeBelievesAVeryLongOutageAfterProbation(t *testing.T) {
	b := newClockBench(t, 0)
	b.stampError()
	b.restart(clockYear, 0)
	b.requireStampError(-clockYear)
	b.now = b.now.Add(ClockProbation)
	b.requireStampError(0)
}

func TestClock_AReplayedStampRefutesAClockThatIsBehind(t *testing.T) {
	const now core.WallTime = 1_800_000_000e6
	var k timekeeper
	clocks := []core.WallTime{now.Add(-clockYear), now}
	k.correct(0, clocks, true, false)
	k.noteApplied(0, now.Add(-time.Hour))
	k.correct(0, clocks, true, false)
	require.Equal(t, now, k.time(0))
}

func TestClock_ALoneNodeSlewsTowardsItsClockUntilTheProbationEnds(t *testing.T) {
	b := newClockBench(t, 0)
	b.setClock(0, 10*time.Second)
	b.now = b.now.Add(ClockProbation - time.Minute)
	b.requireStampError((ClockProbation - time.Minute) / slewDivisor)
	b.now = b.now.Add(time.Minute)
	b.requireStampError(10 * time.Second)
}

func TestClock_TheLogFollowsAJumpOfAllClocksOnlyAfterProbation(t *testing.T) {
	for _, size := range []int{1, 2, 3, 5} {
		b := newClockBench(t, make([]time.Duration, size)...)
		b.now = b.now.Add(ClockProbation) // a long uptime does not shorten the probation
		for _, ahead := range []time.Duration{clockYear, 0, -clockYear, 0, time.Hour} {
			for k := range size {
				b.setClock(k, ahead)
			}
			b.pass(time.Second)
			b.requireStampError(0)
		}
		b.now = b.now.Add(ClockProbation - time.Minute)
		b.pass(5 * time.Second)
		require.Less(t, b.stampError().Abs(), time.Second, "%d nodes", size)
		b.now = b.now.Add(time.Minute)
		b.pass(5 * time.Second)
		b.requireStampError(time.Hour)
	}
}

func TestClock_NodesThatStartWithWildClocksContinueFromTheirLog(t *testing.T) {
	b := newClockBench(t, 0, 0, 0)
	b.stampError()
	b.restart(time.Minute, clockYear, clockYear, clockYear)
	require.Negative(t, b.stampError())
	for k := range 3 {
		b.setClock(k, 0)
	}
	b.pass(time.Second)
	b.requireStampError(0)
}

func TestClock_ALogThatIsAheadOfAllClocksRunsAtHalfSpeed(t *testing.T) {
	const ahead = 8 * time.Second
	b := newClockBench(t, ahead, ahead, ahead)
	b.requireStampError(ahead)
	for k := range 3 {
		b.setClock(k, 0)
	}
	b.pass(2 * time.Second)
	b.requireStampError(ahead - time.Second)
	require.True(t, b.skewed(b.master()))
	require.Equal(t, -7*time.Second, b.status(b.master()).Clock.Skew.Round(time.Second))
	b.pass(2 * ahead)
	b.requireStampError(0)
}

func TestClock_LateRepliesAreNotUsedAsReadings(t *testing.T) {
	b := newClockBench(t, 0, 0, 0)
	var late []core.Envelope
	b.until("replies to a heartbeat", func() bool {
		late = b.inMail(core.KindHeartbeatReply)
		return len(late) == 2
	})
	b.pass(3 * time.Second)
	b.mail = append(b.mail, late...)
	b.requireStampError(0)
}

func TestClock_APromiseThatWaitedDuringAPauseIsNotUsedAsAReading(t *testing.T) {
	b := newClockBench(t, 0, 0, 0)
	b.kill(b.master())
	b.until("a promise", func() bool { return len(b.inMail(core.KindPromise)) > 0 })
	promise := b.inMail(core.KindPromise)[0]
	candidate := b.nodes[promise.To]
	b.now = b.now.Add(maxStep / 2)
	b.setClock(int(promise.To), time.Hour) // the candidate's own clock cannot contradict the promise
	candidate.Deliver(b.now, promise)
	candidate.clock.tick(b.now)
	require.InDelta(t, 0, candidate.clock.logTime(b.now).Sub(b.trueTime()).Seconds(), 0.1)
}

func TestClock_RenewalsThatWaitedDuringAPauseCauseNoWarning(t *testing.T) {
	b := newClockBench(t, 0, 0, 0)
	m := b.master()
	follower := (m + 1) % 3
	var queued []core.Envelope
	for range 3 {
		b.until("renewals", func() bool { return len(b.inMail(core.KindRenew)) == 2 })
		queued = append(queued, b.inMail(core.KindRenew)...)
		b.pass(2 * MaxClockSkew)
	}
	for _, env := range queued {
		b.nodes[follower].clock.receive(b.now, &env)
		require.False(t, b.skewed(follower))
	}
}

func TestClock_AFollowerAdoptsALastingStepBackwards(t *testing.T) {
	const now core.WallTime = 1_800_000_000e6
	const period = time.Second
	var k timekeeper
	k.follow(0, now.Add(time.Hour), period)
	var at core.Time
	for range 5 {
		k.follow(at, now.Add(time.Duration(at)), period)
		require.Equal(t, now.Add(time.Hour), k.estimate.continued(0))
		at = at.Add(period / 5)
	}
	k.follow(at, now.Add(period), period)
	require.Equal(t, now.Add(period), k.estimate.continued(at))
}

func TestClock_ANodeThatHasJustStartedIgnoresAnEstimateBehindItsLog(t *testing.T) {
	const now core.WallTime = 1_800_000_000e6
	var k timekeeper
	k.noteStamp(0, now)
	k.follow(0, now.Add(-2*maxStep), time.Second)
	k.correct(0, []core.WallTime{now.Add(-time.Hour), now.Add(time.Minute)}, true, false)
	require.Equal(t, now.Add(time.Minute), k.time(0))
}

func TestClock_ForwardedBatchesAndTimestampsHaveStamps(t *testing.T) {
	b := newClockBench(t, 0, 0, 0)
	m := b.master()
	follower := (m + 1) % 3
	requireLast := func(kind byte) {
		stamp, _ := b.lastValue(follower).Stamp()
		require.Equal(t, kind, b.lastValue(follower).Kind())
		require.Less(t, b.trueTime().Sub(stamp).Abs(), time.Second)
	}
	require.NoError(t, b.await(b.forward(follower, "forwarded")).Err)
	requireLast(core.KindForwarded)
	require.False(t, b.nodes[follower].clock.proposeTimestamp(b.now))
	require.True(t, b.nodes[m].clock.proposeTimestamp(b.now))
	b.pass(10 * time.Millisecond)
	requireLast(core.KindTimestamp)
}
