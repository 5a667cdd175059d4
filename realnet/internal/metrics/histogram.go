package metrics

import (
	"math/bits"
	"time"
)

// The buckets of a histogram of durations: their upper bounds are minBucket and
// its doubles, 0.25 ms to 8.192 s, and one without a bound.
const (
	minBucket      = 250 * time.Microsecond
	boundedBuckets = 16
)

// Histogram counts durations in buckets. It is not safe for concurrent use.
type Histogram struct {
	counts [boundedBuckets + 1]uint64
	Sum    time.Duration
}

// Observe counts one duration.
func (b *Histogram) Observe(d time.Duration) {
	d = max(d, 0)
	b.counts[bucketOf(d)]++
	b.Sum += d
}

// bucketOf is the first bucket whose bound isn't below d.
func bucketOf(d time.Duration) int {
	if d <= minBucket {
		return 0
	}
	return min(bits.Len64(uint64((d-1)/minBucket)), boundedBuckets)
}

// bucketBound is the upper bound of a bucket, in seconds.
func bucketBound(i int) float64 { return (minBucket << i).Seconds() }

// Merge adds the counts of c.
func (b *Histogram) Merge(c *Histogram) {
	for i := range b.counts {
		b.counts[i] += c.counts[i]
	}
	b.Sum += c.Sum
}

// Cumulative returns the total count, and how many durations lie at or below each bound in seconds.
func (b *Histogram) Cumulative() (count uint64, below map[float64]uint64) {
	below = make(map[float64]uint64, boundedBuckets)
	for i := range boundedBuckets {
		count += b.counts[i]
		below[bucketBound(i)] = count
	}
	return count + b.counts[boundedBuckets], below
}

// Total counts operations, and adds up how long they took.
type Total struct {
	Timed, Untimed uint64        // operations whose duration is in Sum, and others
	Sum            time.Duration // of the timed ones
}

// Include adds the durations of a histogram.
func (t *Total) Include(b *Histogram) {
	for _, n := range b.counts {
		t.Timed += n
	}
	t.Sum += b.Sum
}
