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

// Count returns the number of observations.
func (b *Histogram) Count() (count uint64) {
	for _, n := range b.counts {
		count += n
	}
	return count
}

// Since returns the observations that b has gained since it was equal to earlier.
func (b *Histogram) Since(earlier *Histogram) Histogram {
	gained := Histogram{Sum: b.Sum - earlier.Sum}
	for i := range b.counts {
		gained.counts[i] = b.counts[i] - earlier.counts[i]
	}
	return gained
}

// The range of the results of Histogram.Quantile.
const (
	MinQuantile = minBucket
	MaxQuantile = minBucket << (boundedBuckets - 1)
)

// Quantile estimates the duration that the fraction q of the observations do not exceed, by linear
// interpolation within a bucket. The result MinQuantile stands for that duration or less, and
// MaxQuantile for that duration or more. The histogram must not be empty.
func (b *Histogram) Quantile(q float64) time.Duration {
	rank := q * float64(b.Count())
	for i, n := range b.counts[:boundedBuckets] {
		switch {
		case n == 0 || rank > float64(n):
			rank -= float64(n)
		case i == 0:
			return MinQuantile
		default:
			lower := minBucket << (i - 1) // also the width of the bucket
			return lower + time.Duration(float64(lower)*rank/float64(n))
		}
	}
	return MaxQuantile
}

// Total counts the operations of one kind.
type Total struct {
	Timed   Histogram // durations of the operations that were measured
	Untimed uint64    // number of the other operations
}

// Include adds the observations in b to t as timed operations.
func (t *Total) Include(b *Histogram) { t.Timed.Merge(b) }
