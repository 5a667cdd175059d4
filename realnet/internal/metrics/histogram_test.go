package metrics

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBucketsCountADurationAtItsBound(t *testing.T) {
	for i := range boundedBuckets {
		bound := minBucket << i
		require.Equal(t, i, bucketOf(bound), "a bound belongs to its bucket")
		require.Equal(t, min(i+1, boundedBuckets), bucketOf(bound+1))
		require.InDelta(t, bound.Seconds(), bucketBound(i), 0)
	}
	require.Equal(t, 0, bucketOf(0))
	require.Equal(t, boundedBuckets, bucketOf(time.Hour))

	var b, c Histogram
	b.Observe(-time.Second)
	b.Observe(time.Millisecond)
	c.Observe(time.Hour)
	b.Merge(&c)
	count, below := b.Cumulative()
	require.EqualValues(t, 3, count, "the one without a bound counts too")
	require.EqualValues(t, 1, below[minBucket.Seconds()])
	require.EqualValues(t, 2, below[time.Millisecond.Seconds()])
	require.EqualValues(t, 2, below[bucketBound(boundedBuckets-1)])
	require.Equal(t, time.Hour+time.Millisecond, b.Sum)
}

func TestStopwatchForgetsAnOldMaximum(t *testing.T) {
	var s Stopwatch
	at := time.Unix(1000, 0)
	s.Begin(at.Add(-3 * time.Second))
	s.End(at)
	_, longest := s.Read(at.Add(maxWindow))
	require.Equal(t, 3*time.Second, longest, "shown for a window at least")
	s.Begin(at.Add(maxWindow + time.Second - time.Millisecond))
	s.End(at.Add(maxWindow + time.Second))
	_, longest = s.Read(at.Add(maxWindow + time.Second))
	require.Equal(t, 3*time.Second, longest)
	b, longest := s.Read(at.Add(2*maxWindow + time.Second))
	require.Equal(t, time.Millisecond, longest)
	count, _ := b.Cumulative()
	require.EqualValues(t, 2, count, "the histogram forgets nothing")
	_, longest = s.Read(at.Add(9 * maxWindow))
	require.Zero(t, longest)
}
