package load

import (
	"fmt"
	"strings"
	"time"
)

// Bucket is one bucket of a latency histogram. It counts the responses whose latency is above the
// previous bucket's limit and at most UpToMicros.
type Bucket struct {
	UpToMicros int64 `json:"up_to_us"`
	Count      int64 `json:"count"`
}

// Histogram returns buckets that end at 1, 2, 5, 10, 20, ... microseconds. Empty buckets at both
// ends are omitted.
func (r *Result) Histogram() (buckets []Bucket) {
	end := int64(1)
	for _, bar := range r.Latencies.Distribution() {
		if bar.Count == 0 {
			continue
		}
		if buckets == nil {
			for end < bar.From {
				end = nextEnd(end)
			}
			buckets = []Bucket{{UpToMicros: end}}
		}
		for end < bar.From {
			end = nextEnd(end)
			buckets = append(buckets, Bucket{UpToMicros: end})
		}
		buckets[len(buckets)-1].Count += bar.Count
	}
	return buckets
}

func nextEnd(end int64) int64 {
	if fmt.Sprint(end)[0] == '2' {
		return end / 2 * 5
	}
	return end * 2
}

// Bars formats the histogram as text, with one line per bucket.
func (r *Result) Bars() string {
	const width = 40
	var b strings.Builder
	for _, bucket := range r.Histogram() {
		share := float64(bucket.Count) / float64(r.Acked)
		bar := strings.Repeat("#", int((bucket.Count*width+r.Acked-1)/r.Acked))
		line := fmt.Sprintf("  up to %6v %10d %6.2f%% %s", time.Duration(bucket.UpToMicros)*time.Microsecond, bucket.Count, 100*share, bar)
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}
