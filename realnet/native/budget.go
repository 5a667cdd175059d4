package native

import (
	"errors"
	"sync"
	"time"
)

// Requests larger than smallRequest bytes are buffered only while their total size across all
// connections is within requestBudgetBytes. This bounds memory use no matter how many clients start
// to send a large request.
const (
	smallRequest       = 128 << 10
	requestBudgetBytes = 128 << 20
	// memoryWait is how long a request may wait for memory or for admission before it is rejected.
	memoryWait = 10 * time.Second
)

// Limits on the memory used by responses that clients have not read yet.
const (
	// responseBudgetBytes limits the total size of the responses that are being built or written,
	// across all connections.
	responseBudgetBytes = 128 << 20
	// backlogBudgetBytes limits the total size of the update responses that are waiting for earlier
	// responses on their connections to be written. The limit is enforced by closing stalled
	// connections. A waiting response cannot be replaced by an error, because its update has
	// already been executed.
	backlogBudgetBytes = 64 << 20
	// smallResponse is the number of bytes that each connection may use outside the budgets, so
	// that small reads never wait for memory.
	smallResponse = 64 << 10
	// stallGracePeriod is how long a connection may hold memory without completing a request or
	// response before it can be closed to free that memory for other connections.
	stallGracePeriod = time.Second
	// maxResponseWait is how long the response to an update may be queued after earlier responses
	// before its connection is closed. The limit exists because a queued response can prevent pages
	// of the store from being reused.
	maxResponseWait = time.Minute
)

// MaxMemory is the maximum number of bytes that all clients together may use for requests,
// responses and updates in flight.
const MaxMemory = requestBudgetBytes + responseBudgetBytes + backlogBudgetBytes + maxCostInFlight

var errRequestMemory = errors.New("too many concurrent large requests")

var errResponseMemory = errors.New("too many concurrent large responses: try again later, or request less data at a time")

// budget limits the total memory that all connections reserve for one purpose. When the budget is
// exhausted, the stalled connection with the largest reservation is closed. A budget is safe for
// concurrent use.
type budget struct {
	capacity int
	// allowance is the number of bytes that a connection may use without a reservation. A
	// connection is never closed for a reservation of this size or less.
	allowance    int
	mu           sync.Mutex
	available    int
	reservations map[*session]reservation
	released     chan struct{} // closed and replaced whenever bytes are released
	// waitLock allows only one connection at a time to wait for memory to be released. Other
	// waiters queue for the lock in FIFO order. If every release woke all waiters, a hundred
	// clients with large requests could starve all other clients of CPU.
	waitLock chan struct{}
}

// reservation records the memory that one connection holds in a budget.
type reservation struct {
	bytes int
	since time.Time // time of the most recent release, or of the first reservation
}

func newBudget(bytes int) *budget {
	return &budget{capacity: bytes, allowance: smallResponse, available: bytes, reservations: map[*session]reservation{}, released: make(chan struct{}), waitLock: make(chan struct{}, 1)}
}

// tryAcquire reserves n bytes for s without blocking, and reports whether it succeeded.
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

// acquire reserves n bytes for s, closing stalled connections to free memory if necessary. It
// returns an error if the memory is not available within memoryWait or s is closed.
func (b *budget) acquire(s *session, n int) error {
	if b.tryAcquire(s, n) {
		return nil
	}
	timeout := time.NewTimer(memoryWait)
	defer timeout.Stop()
	select {
	case b.waitLock <- struct{}{}:
		defer func() { <-b.waitLock }()
	case <-timeout.C:
		return errResponseMemory
	case <-s.closed:
		return errResponseMemory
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
		case <-time.After(stallGracePeriod / 10): // check again for connections that have become stalled
		case <-timeout.C:
			return errResponseMemory
		case <-s.closed:
			return errResponseMemory
		}
	}
	return nil
}

// force charges s for n bytes that are already allocated, even if this exceeds the capacity. If the
// capacity is exceeded, force closes the stalled connection with the largest reservation, if there
// is one.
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

// reserveLocked adds n bytes to the reservation of s. b.mu must be held.
func (b *budget) reserveLocked(s *session, n int, now time.Time) {
	h := b.reservations[s]
	if h.bytes == 0 {
		h.since = now
	}
	h.bytes += n
	b.reservations[s] = h
	b.available -= n
}

// reclaim cancels the largest reservation that has been stalled for at least stallGracePeriod. It
// returns the session that held the reservation, which the caller must kill, or nil if no session
// qualifies. b.mu must be held.
func (b *budget) reclaim(now time.Time) *session {
	var largest *session
	// Iteration order does not matter, because the loop selects the largest reservation and breaks
	// ties by age.
	for s, h := range b.reservations {
		worst := b.reservations[largest]
		worse := h.bytes > worst.bytes || h.bytes == worst.bytes && h.since.Before(worst.since)
		if h.bytes > b.allowance && !s.largeReceived.Load() && now.Sub(h.since) >= stallGracePeriod && worse {
			largest = s
		}
	}
	if largest != nil {
		b.releaseLocked(largest, b.reservations[largest].bytes)
	}
	return largest
}

// release returns n bytes from the reservation of s to the budget, or the whole reservation if it
// is smaller than n.
func (b *budget) release(s *session, n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.releaseLocked(s, n)
}

// releaseLocked is like release, but requires b.mu to be held.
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

// releaseAll returns the entire reservation of s to the budget.
func (b *budget) releaseAll(s *session) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.releaseLocked(s, b.reservations[s].bytes)
}

// overdue reports whether s has held a reservation for longer than maxResponseWait without
// releasing any of it.
func (b *budget) overdue(s *session) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	h, some := b.reservations[s]
	return some && time.Since(h.since) > maxResponseWait
}
