package native

import (
	"errors"
	"sync"
	"time"
)

// Requests beyond smallRequest bytes are read only as far as largeRequests bytes of them, in
// all connections together, fit in memory: a thousand clients that each announce a large one cost
// no more than that.
const (
	smallRequest  = 128 << 10
	largeRequests = 128 << 20
	// memoryWait is how long a request or an answer waits for memory before it is refused.
	memoryWait = 10 * time.Second
)

// Answers take memory until their clients have taken them.
const (
	// largeAnswers bounds the answers that are being read and written, in bytes, of all
	// connections together.
	largeAnswers = 128 << 20
	// waitingAnswers bounds those to updates that wait for the ones before them on their
	// connections: they can't be refused, for the updates were executed.
	waitingAnswers = 64 << 20
	// smallAnswer is how much each connection has besides: one that asks for little never waits.
	smallAnswer = 64 << 10
	// answerPatience is how long a connection may hold memory that others need, without
	// finishing an answer or a request.
	answerPatience = time.Second
	// maxAnswerWait is how long the answer to an update waits for the one before it. It may
	// keep pages of the store from being used again.
	maxAnswerWait = time.Minute
)

// MaxMemory is how many bytes the budgets and the fair queue allow all clients together.
const MaxMemory = largeRequests + largeAnswers + waitingAnswers + largeMessages + maxCostInFlight

var errRequestMemory = errors.New("too many large requests at once")

var errAnswerMemory = errors.New("too many large answers at once: try again later, or ask for less at a time")

// budget bounds the bytes that all connections together reserve for one purpose. When it is exhausted,
// the stalled connection with the largest reservation is closed.
type budget struct {
	capacity     int
	spared       int // bytes that a connection may use without a reservation, or reserve without being closed for it
	mu           sync.Mutex
	available    int
	reservations map[*session]reservation
	released     chan struct{} // closed and replaced when bytes are given back
	// turn is held by the connection that waits for bytes to be given back; the others wait for it,
	// in their order. If all of them woke each time, a hundred clients that ask for much would
	// keep the processors from everybody else.
	turn chan struct{}
}

// reservation is one connection's part of a budget.
type reservation struct {
	bytes int
	since time.Time // when it last released bytes, or first reserved some
}

func newBudget(bytes int) *budget {
	return &budget{capacity: bytes, spared: smallAnswer, available: bytes, reservations: map[*session]reservation{}, released: make(chan struct{}), turn: make(chan struct{}, 1)}
}

// tryAcquire reserves n bytes if they are available.
func (b *budget) tryAcquire(s *session, n int) bool {
	now := time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.available < n {
		return false
	}
	b.reserveLocked(s, n, now)
	return true
}

// acquire reserves n bytes. It waits up to memoryWait for them, and closes stalled connections
// meanwhile.
func (b *budget) acquire(s *session, n int) error {
	if b.tryAcquire(s, n) {
		return nil
	}
	late := time.NewTimer(memoryWait)
	defer late.Stop()
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-late.C:
		return errAnswerMemory
	case <-s.closed:
		return errAnswerMemory
	}
	for !b.tryAcquire(s, n) {
		b.mu.Lock()
		victim := b.reclaim(time.Now())
		released := b.released
		b.mu.Unlock()
		if victim != nil {
			victim.kill()
			continue
		}
		select {
		case <-released:
		case <-time.After(answerPatience / 10): // somebody may have lost patience by then
		case <-late.C:
			return errAnswerMemory
		case <-s.closed:
			return errAnswerMemory
		}
	}
	return nil
}

// force accounts for n bytes that are allocated already, even beyond the capacity.
func (b *budget) force(s *session, n int) {
	now := time.Now()
	b.mu.Lock()
	b.reserveLocked(s, n, now)
	var victim *session
	if b.available < 0 {
		victim = b.reclaim(now)
	}
	b.mu.Unlock()
	if victim != nil {
		victim.kill()
	}
}

// reserveLocked adds n bytes to a reservation. The caller holds mu.
func (b *budget) reserveLocked(s *session, n int, now time.Time) {
	h := b.reservations[s]
	if h.bytes == 0 {
		h.since = now
	}
	h.bytes += n
	b.reservations[s] = h
	b.available -= n
}

// reclaim cancels the largest reservation that has been stalled for answerPatience, and returns its
// session, which the caller must kill; nil if there is none. The caller holds mu.
func (b *budget) reclaim(now time.Time) *session {
	var largest *session
	for s, h := range b.reservations { // the largest, of these the oldest: any order will do
		worst := b.reservations[largest]
		worse := h.bytes > worst.bytes || h.bytes == worst.bytes && h.since.Before(worst.since)
		if h.bytes > b.spared && !s.largeReceived.Load() && now.Sub(h.since) >= answerPatience && worse {
			largest = s
		}
	}
	if largest != nil {
		b.releaseLocked(largest, b.reservations[largest].bytes)
	}
	return largest
}

// release gives n bytes back, as far as the connection still holds them.
func (b *budget) release(s *session, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.releaseLocked(s, n)
}

// releaseLocked is release for a caller that holds mu.
func (b *budget) releaseLocked(s *session, n int) {
	h, some := b.reservations[s]
	if !some {
		return
	}
	n = min(n, h.bytes)
	h.bytes -= n
	h.since = time.Now()
	b.reservations[s] = h
	if h.bytes == 0 {
		delete(b.reservations, s)
	}
	b.available += n
	close(b.released)
	b.released = make(chan struct{})
}

// releaseAll gives back all that a connection holds.
func (b *budget) releaseAll(s *session) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.releaseLocked(s, b.reservations[s].bytes)
}

// overdue reports whether a connection has held something for too long.
func (b *budget) overdue(s *session) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	h, some := b.reservations[s]
	return some && time.Since(h.since) > maxAnswerWait
}
