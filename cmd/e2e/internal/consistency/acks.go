package consistency

import (
	"fmt"
	"sync"
	"time"
)

// Acks counts acknowledgements and measures the gaps between them. The zero value is ready for use.
// It is safe for concurrent use.
type Acks struct {
	mu    sync.Mutex
	count int64
	// waiter receives the time of the first acknowledgement of a request sent after waitingSince.
	// It is nil if no caller is waiting.
	waiter       chan time.Time
	waitingSince time.Time
	lastAck      time.Time
	longestGap   time.Duration
}

// Record notes the acknowledgement of a request that was sent at the given time.
func (a *Acks) Record(sent time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	a.count++
	a.longestGap = max(a.longestGap, now.Sub(a.lastAck))
	a.lastAck = now
	if a.waiter != nil && sent.After(a.waitingSince) {
		a.waiter <- now
		a.waiter = nil
	}
}

// Next returns a channel that receives the time of the first acknowledgement of a request that is
// sent after this call. It supersedes the channels of earlier calls.
func (a *Acks) Next() <-chan time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.waitingSince = time.Now()
	a.waiter = make(chan time.Time, 1)
	return a.waiter
}

// Total returns the number of acknowledgements.
func (a *Acks) Total() int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.count
}

// CheckTotal returns an error if there have been fewer than target acknowledgements.
func (a *Acks) CheckTotal(target int64) error {
	if total := a.Total(); total < target {
		return fmt.Errorf("only %d of %d requests were acknowledged", total, target)
	}
	return nil
}

// MeasureFrom discards the gaps so far, and begins a new gap at start.
func (a *Acks) MeasureFrom(start time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.longestGap = 0
	a.lastAck = start
}

// LongestGap returns the longest time without an acknowledgement since [Acks.MeasureFrom], which
// must have been called. A gap that is still open counts until end.
func (a *Acks) LongestGap(end time.Time) time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return max(a.longestGap, end.Sub(a.lastAck))
}
