package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// withSizeLimit gives all nodes a size limit. It must follow any other option that configures the nodes.
func withSizeLimit(bytes int64) func(*bench) {
	return func(b *bench) {
		configure := b.configure
		b.configure = func(k int, c *Config) {
			configure(k, c)
			c.MaxDataBytes = bytes
		}
	}
}

// resize replaces the data of a journal with a number of one-byte updates, as if an update had done that.
func (j *journal) resize(bytes int) {
	j.totalWork += int64(max(bytes-len(j.Updates), 1))
	j.Updates = nil
	for range bytes {
		j.Updates = append(j.Updates, "x")
	}
}

func TestSizeLimit_RefusesOnlyUpdatesThatAddDataWhileItIsExceeded(t *testing.T) {
	b := newBench(t, 1, withServerTimeouts, withSizeLimit(100))
	r := b.nodes[b.elect()]
	for _, size := range []int64{100, 101, 150, 100, 101, 3} {
		b.sms[0].resize(int(size))
		b.pass(minRefreshPause)
		require.Equal(t, SizeStatus{Limit: 100, Bytes: size, Exceeded: size > 100}, b.status(0).Size)
		require.NoError(t, r.Validate([]byte("=overwrite")))
		if size > 100 {
			require.ErrorIs(t, r.Validate([]byte("new")), ErrSizeLimit)
		} else {
			require.NoError(t, r.Validate([]byte("new")))
		}
	}
}

func TestSizeLimit_HoldsWhileUpdatesAreApplied(t *testing.T) {
	b := newBench(t, 1, withSizeLimit(1))
	r := b.nodes[b.elect()]
	b.sms[0].resize(2)
	b.pass(2 * time.Millisecond)
	b.write(0, 0, viewJobsPerRead+2) // an applier without readers would stop creating views
	require.ErrorIs(t, r.Validate([]byte("new")), ErrSizeLimit)
}

func TestSizeLimit_DoesNotAffectTheUpdatesOfOtherNodes(t *testing.T) {
	b := newBench(t, 3, withServerTimeouts, withSizeLimit(1))
	master := b.elect()
	for _, j := range b.sms {
		j.resize(2)
	}
	b.until("the limit is exceeded", func() bool { return b.status(master).Size.Exceeded })
	require.NoError(t, b.await(b.forward((master+1)%3, "new")).Err)
}

func TestSizeLimit_MeasuresRarelyUnlessTheLimitMayBeExceeded(t *testing.T) {
	b := newBench(t, 1, withServerTimeouts, withSizeLimit(160))
	b.elect()
	b.pass(2 * time.Millisecond)
	b.sms[0].resize(100)
	b.pass(2 * time.Millisecond)
	require.Zero(t, b.status(0).Size.Bytes)
	b.pass(minRefreshPause)
	require.EqualValues(t, 100, b.status(0).Size.Bytes)
	b.sms[0].resize(161)
	b.pass(2 * time.Millisecond)
	require.True(t, b.status(0).Size.Exceeded)
}

func TestSizeLimit_AddsUpTheStepsOfAMeasurement(t *testing.T) {
	b := newBench(t, 1, withSizeLimit(100))
	r := b.nodes[b.elect()]
	b.until("idle", r.idle)
	size := 2*measureStepBytes/measureKeyBytes + 1
	b.sms[0].resize(size)
	b.hold[0] = true
	for range 3 {
		b.iterate()
		require.Zero(t, b.status(0).Size.Bytes)
		b.runHeld(0, JobScrub)
	}
	require.EqualValues(t, size, b.status(0).Size.Bytes)
}

func TestSizeLimit_ThePauseAfterAMeasurementIsProportionalButBounded(t *testing.T) {
	for took, pause := range map[time.Duration]time.Duration{time.Second: 4 * time.Second, time.Hour: time.Minute} {
		b := newBench(t, 1, withSizeLimit(100))
		r := b.nodes[b.elect()]
		b.until("idle", r.idle)
		b.sms[0].resize(101)
		b.hold[0] = true
		b.iterate()
		b.now = b.now.Add(took)
		b.runHeld(0, JobScrub)
		b.sms[0].resize(1)
		require.Equal(t, b.now.Add(pause), r.sizeLimiter.due(b.now))
	}
}

func TestSizeLimit_AStalledMeasurementHidesNoGrowthForLong(t *testing.T) {
	for growth, pause := range map[int]time.Duration{10: 25 * time.Minute, 11: time.Minute} {
		b := newBench(t, 1, withSizeLimit(160))
		r := b.nodes[b.elect()]
		b.until("idle", r.idle)
		r.sizeLimiter.last = nil
		b.hold[0] = true
		b.pass(2 * time.Millisecond)
		b.now = b.now.Add(time.Hour)
		b.runHeld(0, JobScrub)
		b.sms[0].resize(growth)
		require.Equal(t, b.now.Add(pause), r.sizeLimiter.due(b.now))
	}
}

func TestSizeLimit_ANewStoreIsMeasuredAgain(t *testing.T) {
	b := newBench(t, 1, withSizeLimit(100))
	r := b.nodes[b.elect()]
	b.sms[0].resize(101)
	b.pass(2 * time.Millisecond)
	b.sms[0].resize(102)
	b.hold[0] = true
	b.iterate() // starts a measurement of the old store
	require.True(t, b.status(0).Size.Exceeded)

	b.sms[0].Updates = []string{"new"} // an installation does not count as work
	r.storeReplaced(b.now)
	b.iterate()
	b.runHeld(0, JobScrub)
	require.Equal(t, SizeStatus{Limit: 100}, b.status(0).Size)
	b.hold[0] = false
	b.pass(2 * time.Millisecond)
	require.Equal(t, SizeStatus{Limit: 100, Bytes: 3}, b.status(0).Size)
}

func TestStatus_CapacityIsLimitedByTheDiskAndTheSizeLimit(t *testing.T) {
	capacity := func(size SizeStatus) int64 { return (&Status{DiskFree: 50, Size: size}).Capacity() }
	require.EqualValues(t, 50, capacity(SizeStatus{}))
	require.EqualValues(t, 50, capacity(SizeStatus{Limit: 100, Bytes: 10}))
	require.EqualValues(t, 20, capacity(SizeStatus{Limit: 100, Bytes: 80}))
	require.Zero(t, capacity(SizeStatus{Limit: 100, Bytes: 120}))
}
