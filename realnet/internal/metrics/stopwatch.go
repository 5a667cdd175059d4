package metrics

import (
	"sync"
	"time"
)

// maxWindow is the length of the window over which a Stopwatch tracks the maximum duration. A
// maximum is reported for the window in which it occurred and for the next one.
const maxWindow = time.Minute

// Stopwatch measures the durations of jobs that run one at a time. It also tracks the recent
// maximum, because an average would hide outliers such as a single slow fsync. It is safe for
// concurrent use.
type Stopwatch struct {
	mu               sync.Mutex
	histogram        Histogram
	max, previousMax time.Duration // maxima of the current and the previous window
	windowStart      time.Time     // start of the current window
	jobStart         time.Time     // start of the running job, or zero if none is running
}

// Begin records the start of a job.
func (s *Stopwatch) Begin(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.jobStart = now
}

// Age returns how long the current job has been running, or 0 if no job is running.
func (s *Stopwatch) Age(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.jobStart.IsZero() {
		return 0
	}
	return max(now.Sub(s.jobStart), 0)
}

// End records the end of the current job.
func (s *Stopwatch) End(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	took := now.Sub(s.jobStart)
	s.jobStart = time.Time{}
	s.rotate(now)
	s.histogram.Observe(took)
	s.max = max(s.max, took)
}

// rotate starts a new window if the current one has expired. The caller must hold mu.
func (s *Stopwatch) rotate(now time.Time) {
	switch age := now.Sub(s.windowStart); {
	case age >= 2*maxWindow:
		s.previousMax = 0
		s.max = 0
		s.windowStart = now
	case age >= maxWindow:
		s.previousMax = s.max
		s.max = 0
		s.windowStart = now
	}
}

// Read returns the histogram of finished jobs and the recent maximum, which includes the running job.
func (s *Stopwatch) Read(now time.Time) (Histogram, time.Duration) {
	age := s.Age(now)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rotate(now)
	return s.histogram, max(s.max, s.previousMax, age)
}
