package etcd

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// requestBytes and answerBytes bound the requests that were received and are not yet answered, and the
	// answers that are not yet written, of all connections together.
	requestBytes = 64 << 20
	answerBytes  = 128 << 20
	// sparedBytes is how much of either each connection has besides: one that asks for little never waits.
	sparedBytes = 64 << 10
	// patience is how long a connection may hold more than that while others wait for memory.
	patience = time.Second
	// budgetPause is how often those that wait look again.
	budgetPause = 5 * time.Millisecond
)

// budget bounds the bytes that all connections together hold for one purpose. When it is exhausted, those
// that want more wait, and the connection that holds most is closed once it has had its time.
type budget struct {
	capacity int64
	used     atomic.Int64 // beyond sparedBytes, so an exhausted budget always has a connection to close
	evicted  atomic.Uint64

	mu    sync.Mutex
	large map[*share]time.Time // the shares above sparedBytes, and since when they are
	turn  chan struct{}        // held by the one that looks for memory; the others wait in their order
}

func newBudget(bytes int) *budget {
	return &budget{capacity: int64(bytes), large: map[*share]time.Time{}, turn: make(chan struct{}, 1)}
}

// share is one connection's part of a budget.
type share struct {
	budget *budget
	evict  func() // closes the connection

	mu     sync.Mutex
	bytes  int
	closed bool
}

// adjust counts n bytes more, or fewer if n is negative.
func (a *share) adjust(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.closed {
		a.set(max(a.bytes+n, 0))
	}
}

// clear gives back all that is counted; for good if the connection has ended.
func (a *share) clear(ended bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = a.closed || ended
	a.set(0)
}

// set changes the count. The caller holds mu.
func (a *share) set(bytes int) {
	b := a.budget
	wasLarge := a.bytes > sparedBytes
	b.used.Add(int64(max(bytes, sparedBytes) - max(a.bytes, sparedBytes)))
	a.bytes = bytes
	if wasLarge == (bytes > sparedBytes) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if wasLarge {
		delete(b.large, a)
	} else {
		b.large[a] = time.Now()
	}
}

func (a *share) held() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.bytes
}

// await returns once the connection may take a few bytes more, or with the error of ctx.
func (a *share) await(ctx context.Context) error {
	if !a.budget.exhausted() || a.held() <= sparedBytes {
		return nil
	}
	return a.budget.await(ctx)
}

func (b *budget) exhausted() bool { return b.used.Load() > b.capacity }

// await returns once the budget has room, or with the error of ctx.
func (b *budget) await(ctx context.Context) error {
	select {
	case b.turn <- struct{}{}:
		defer func() { <-b.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	for b.exhausted() {
		if a := b.largestStalled(); a != nil {
			a.evict()
			b.evicted.Add(1)
		} else if err := sleep(ctx, budgetPause); err != nil {
			return err
		}
	}
	return nil
}

// largestStalled returns the largest share of those that have had their time; nil if there is none.
func (b *budget) largestStalled() (largest *share) {
	var stalled []*share
	b.mu.Lock()
	for a, since := range b.large { // any order: the largest is picked below
		if time.Since(since) >= patience {
			stalled = append(stalled, a)
		}
	}
	b.mu.Unlock() // share.set takes the two locks in the other order
	for _, a := range stalled {
		if largest == nil || a.held() > largest.held() {
			largest = a
		}
	}
	return largest
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// turns lets a few goroutines at a time make answers whose size isn't known before.
type turns chan struct{}

// acquire waits for a turn, and then for room in the budget, if there is one. Unless it fails, release must follow.
func (t turns) acquire(ctx context.Context, b *budget) error {
	select {
	case t <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	if b == nil || !b.exhausted() {
		return nil
	}
	err := b.await(ctx)
	if err != nil {
		t.release()
	}
	return err
}

func (t turns) release() { <-t }
