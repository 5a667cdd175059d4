// Package chart records a node's counters over the last half hour (series.go) and converts them to
// charts of rates and latencies, which the status page renders as SVG (chart.go).
package chart

import (
	"context"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

const (
	samplePeriod = 3 * time.Second
	window       = 30 * time.Minute
	maxSamples   = int(window/samplePeriod) + 1
	maxPoints    = 120 // maximum number of points in a chart
)

// A Sample holds a node's cumulative counters at one point in time.
type Sample struct {
	Time                  time.Time
	Updates, Reads, Syncs metrics.Total
}

// Series is a ring buffer of the most recent samples. The zero value is an empty series. It is
// safe for concurrent use.
type Series struct {
	mu    sync.Mutex
	ring  [maxSamples]Sample
	count int // total number of samples ever added
}

// Record calls sample immediately and then every few seconds, and stores the results. It blocks
// until ctx is done.
func (r *Series) Record(ctx context.Context, sample func() Sample) {
	tick := time.NewTicker(samplePeriod)
	defer tick.Stop()
	for {
		r.put(sample())
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (r *Series) put(s Sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ring[r.count%maxSamples] = s
	r.count++
}

// spaced returns evenly spaced samples, oldest first, that delimit at most maxPoints intervals.
// Skipping samples loses no operations, because the counters are cumulative.
func (r *Series) spaced() (samples []Sample) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count == 0 {
		return nil
	}
	intervals := min(r.count, maxSamples) - 1
	stride := max((intervals+maxPoints-1)/maxPoints, 1)
	for back := intervals / stride * stride; back >= 0; back -= stride {
		samples = append(samples, r.ring[(r.count-1-back)%maxSamples])
	}
	return samples
}
