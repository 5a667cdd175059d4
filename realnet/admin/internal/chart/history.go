// Package chart remembers a node's counters of the last half hour (history.go), and turns them into charts
// of rates and durations that a template draws as SVG (chart.go).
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
	maxPoints    = 120 // of a curve
)

// Sample is a node's totals since its start, at one time.
type Sample struct {
	Time                  time.Time
	Updates, Reads, Syncs metrics.Total
}

// History is a ring of the newest samples. The zero value is empty. It is safe for concurrent use.
type History struct {
	mu    sync.Mutex
	ring  [maxSamples]Sample
	count int // of all samples so far
}

// Record takes a sample now and every few seconds, until ctx ends.
func (h *History) Record(ctx context.Context, sample func() Sample) {
	tick := time.NewTicker(samplePeriod)
	defer tick.Stop()
	for {
		h.put(sample())
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (h *History) put(s Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ring[h.count%maxSamples] = s
	h.count++
}

// spaced returns evenly spaced samples for at most maxPoints intervals, the newest last. Samples are totals,
// so no operation is lost by leaving some out.
func (h *History) spaced() (samples []Sample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.count == 0 {
		return nil
	}
	intervals := min(h.count, maxSamples) - 1
	stride := max((intervals+maxPoints-1)/maxPoints, 1)
	for back := intervals / stride * stride; back >= 0; back -= stride {
		samples = append(samples, h.ring[(h.count-1-back)%maxSamples])
	}
	return samples
}
