package metrics

import (
	"math/bits"
	"time"
)

// The upper bounds of the histogram buckets double from 0.25 ms to 8.192 s. One additional bucket
// has no upper bound.
const (
	minBucket      = 250 * time.Microsecond
	boundedBuckets = 16
)

// Histogram counts durations in buckets. It is not safe for concurrent use.
type Histogram struct {
	counts [boundedBuckets + 1]uint64
	Sum    time.Duration
}

// Observe adds a duration to the histogram. Negative durations count as zero.
func (b *Histogram) Observe(d time.Duration) {
	d = max(d, 0)
	b.counts[bucketOf(d)]++
	b.Sum += d
}

// bucketOf returns the index of the first bucket whose upper bound is at least d.
func bucketOf(d time.Duration) int {
	if d <= minBucket {
		return 0
	}
	return min(bits.Len64(uint64((d-1)/minBucket)), boundedBuckets)
}

// bucketBound returns the upper bound of bucket i, in seconds.
func bucketBound(i int) float64 { return (minBucket << i).Seconds() }

// Merge adds the observations in c to b.
func (b *Histogram) Merge(c *Histogram) {
	for i := range b.counts {
		b.counts[i] += c.counts[i]
	}
	b.Sum += c.Sum
}

// Cumulative returns the total number of observations and a map from each bucket's upper bound, in
// seconds, to the number of observations at or below that bound.
func (b *Histogram) Cumulative() (count uint64, below map[float64]uint64) {
	below = make(map[float64]uint64, boundedBuckets)
	for i := range boundedBuckets {
		count += b.counts[i]
		below[bucketBound(i)] = count
	}
	return count + b.counts[boundedBuckets], below
}

// Total holds a count of operations and their total duration.
type Total struct {
	Timed, Untimed uint64        // number of operations with and without a measured duration
	Sum            time.Duration // total duration of the timed operations
}

// Include adds the observations in b to t as timed operations.
func (t *Total) Include(b *Histogram) {
	for _, n := range b.counts {
		t.Timed += n
	}
	t.Sum += b.Sum
}
