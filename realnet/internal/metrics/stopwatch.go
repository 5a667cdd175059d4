package metrics

import (
	"sync"
	"time"
)

// maxWindow is the length of a window. A maximum is reported for one to two windows.
const maxWindow = time.Minute

// Stopwatch times jobs that run one at a time, and remembers the recent maximum: an average hides the
// sync that took three seconds. It is safe for concurrent use.
type Stopwatch struct {
	mu               sync.Mutex
	histogram        Histogram
	max, previousMax time.Duration // of this window and of the one before
	windowStart      time.Time     // when this window began
	jobStart         time.Time     // when the job that is under way began; zero: none is
}

// Begin notes that a job has begun.
func (s *Stopwatch) Begin(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.jobStart = now
}

// Age is for how long the present job has been under way; 0: none is.
func (s *Stopwatch) Age(now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.jobStart.IsZero() {
		return 0
	}
	return max(now.Sub(s.jobStart), 0)
}

// End notes that the present job has ended.
func (s *Stopwatch) End(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	took := now.Sub(s.jobStart)
	s.jobStart = time.Time{}
	s.rotate(now)
	s.histogram.Observe(took)
	s.max = max(s.max, took)
}

// rotate begins a new window when the present one is over. The caller holds mu.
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
