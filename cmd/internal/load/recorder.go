package load

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

const (
	longestMicros = 300_000_000 // upper limit of the latency histogram, in microseconds
	digits        = 3           // significant digits of a recorded latency
	shards        = 16
)

// Recorder collects the latencies and failures of requests from many clients, and reports them per
// measurement interval (see Window). It is safe for concurrent use.
type Recorder struct {
	shards  [shards]shard
	base    time.Time
	lastAck atomic.Int64 // the time of the last success, in nanoseconds since base
	longest atomic.Int64 // the longest time between two successes in this window, in nanoseconds
	total   atomic.Int64

	mu    sync.Mutex
	since time.Time // the start of the current window
}

// shard holds the outcomes of a subset of the clients, which reduces lock contention.
type shard struct {
	mu     sync.Mutex
	hist   *hdrhistogram.Histogram
	failed int64
	first  error    // the error of the first failure
	_      [64]byte // prevents false sharing
}

// NewRecorder returns a Recorder whose first window starts now.
func NewRecorder() *Recorder {
	now := time.Now()
	r := &Recorder{base: now, since: now}
	for i := range r.shards {
		r.shards[i].hist = newHistogram()
	}
	return r
}

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, longestMicros, digits) }

// Ack records a successful request and its latency. client is the index of the client that sent it.
func (r *Recorder) Ack(client int, latency time.Duration) {
	now := int64(time.Since(r.base))
	atomicMax(&r.longest, now-r.lastAck.Swap(now))
	// Increment the total last, so that every request counted by Total has already been recorded in
	// the histogram.
	defer r.total.Add(1)
	s := &r.shards[client%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	// A latency beyond the range of the histogram is recorded as the maximum.
	_ = s.hist.RecordValue(min(max(latency.Microseconds(), 1), longestMicros))
}

// Fail records that n requests of the given client have failed. why is the cause.
func (r *Recorder) Fail(client int, n int64, why error) {
	s := &r.shards[client%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed += n
	if s.first == nil {
		s.first = why
	}
}

// Total returns the number of successful requests since the Recorder was created.
func (r *Recorder) Total() int64 { return r.total.Load() }

func atomicMax(a *atomic.Int64, v int64) {
	for old := a.Load(); v > old && !a.CompareAndSwap(old, v); old = a.Load() {
	}
}

// Window holds the measurements of one period of time.
type Window struct {
	Took      time.Duration           // the length of the window
	Latencies *hdrhistogram.Histogram // in microseconds
	Acked     int64                   // successful requests
	Failed    int64                   // failed requests
	Why       error                   // the error of the first failure, or nil
	Stall     time.Duration           // the longest time without a successful request
}

// Take returns the current window and starts the next one.
func (r *Recorder) Take() Window {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	w := Window{Took: now.Sub(r.since), Latencies: newHistogram()}
	r.since = now
	for i := range r.shards {
		r.shards[i].take(&w)
	}
	w.Acked = w.Latencies.TotalCount()
	// A stall that is still in progress counts towards both this measurement window and the next.
	w.Stall = max(time.Duration(r.longest.Swap(0)), now.Sub(r.base)-time.Duration(r.lastAck.Load()))
	w.Stall = min(w.Stall, w.Took)
	return w
}

func (s *shard) take(w *Window) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.Latencies.Merge(s.hist)
	s.hist.Reset()
	w.Failed += s.failed
	if w.Why == nil {
		w.Why = s.first
	}
	s.failed = 0
	s.first = nil
}

// Rate returns the number of successful requests per second.
func (w *Window) Rate() float64 { return float64(w.Acked) / w.Took.Seconds() }

// At returns the latency at a percentile between 0 and 100.
func (w *Window) At(percent float64) time.Duration {
	return time.Duration(w.Latencies.ValueAtQuantile(percent)) * time.Microsecond
}

// Max returns the highest latency.
func (w *Window) Max() time.Duration { return time.Duration(w.Latencies.Max()) * time.Microsecond }

// Add merges a later window into w.
func (w *Window) Add(later *Window) {
	w.Took += later.Took
	w.Latencies.Merge(later.Latencies)
	w.Acked += later.Acked
	w.Failed += later.Failed
	if w.Why == nil {
		w.Why = later.Why
	}
	w.Stall = max(w.Stall, later.Stall)
}
