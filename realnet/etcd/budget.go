package etcd

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// requestBytes limits the total size of the requests that are being received or processed,
	// across all connections. responseBytes limits the total size of the responses that have not
	// been written yet.
	requestBytes  = 64 << 20
	responseBytes = 128 << 20
	// allowanceBytes is the amount of request memory and of response memory that each connection
	// may use outside the shared budgets. A connection that stays within its allowance is served
	// even while the budgets are exhausted.
	allowanceBytes = 64 << 10
	// gracePeriod is how long a connection may exceed its memory allowance before it can be closed
	// to free memory for other connections.
	gracePeriod = time.Second
	// budgetPause is the polling interval while waiting for memory.
	budgetPause = 5 * time.Millisecond
)

// budget limits the total memory that all connections use for either requests or responses. When
// the budget is exhausted, connections that need more memory wait, and the connection that uses the
// most is closed once its grace period has passed.
type budget struct {
	capacity int64
	// used is the total number of bytes by which connections exceed their individual allowance.
	// Memory within the allowance is not counted, so an exhausted budget always has a connection
	// that can be closed.
	used    atomic.Int64
	evicted atomic.Uint64

	mu sync.Mutex
	// large maps each connection that exceeds its memory allowance to the time at which it began to
	// do so.
	large map[*share]time.Time
	// waiter is a lock that allows only one goroutine at a time to poll for free memory. Other
	// goroutines queue for it in FIFO order.
	waiter chan struct{}
}

func newBudget(bytes int) *budget {
	return &budget{capacity: int64(bytes), large: map[*share]time.Time{}, waiter: make(chan struct{}, 1)}
}

// share tracks one connection's usage of a memory budget.
type share struct {
	budget *budget
	evict  func() // closes the connection

	mu     sync.Mutex
	bytes  int
	closed bool
}

// adjust adds n bytes, which may be negative, to the connection's usage.
func (a *share) adjust(n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.closed {
		a.set(max(a.bytes+n, 0))
	}
}

// clear resets the connection's usage to zero. If ended is set, later calls to adjust have no
// effect.
func (a *share) clear(ended bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.closed = a.closed || ended
	a.set(0)
}

// set updates the usage of the share and of its budget. The caller must hold a.mu.
func (a *share) set(bytes int) {
	b := a.budget
	wasLarge := a.bytes > allowanceBytes
	b.used.Add(int64(max(bytes, allowanceBytes) - max(a.bytes, allowanceBytes)))
	a.bytes = bytes
	if wasLarge == (bytes > allowanceBytes) {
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

// await blocks until the connection may use more memory or ctx is done. It returns immediately if
// the connection is within its allowance.
func (a *share) await(ctx context.Context) error {
	if !a.budget.exhausted() || a.held() <= allowanceBytes {
		return nil
	}
	return a.budget.await(ctx)
}

func (b *budget) exhausted() bool { return b.used.Load() > b.capacity }

// await blocks until the budget is no longer exhausted or ctx is done. To free memory, it closes
// connections whose grace period has passed.
func (b *budget) await(ctx context.Context) error {
	select {
	case b.waiter <- struct{}{}:
		defer func() { <-b.waiter }()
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

// largestStalled returns the connection that uses the most memory among those that have exceeded
// their allowance for at least gracePeriod. It returns nil if there is none.
func (b *budget) largestStalled() (largest *share) {
	var stalled []*share
	b.mu.Lock()
	for a, since := range b.large { // order does not matter, because the largest is selected below
		if time.Since(since) >= gracePeriod {
			stalled = append(stalled, a)
		}
	}
	// Release b.mu before locking any share, because share.set acquires the two locks in the
	// opposite order.
	b.mu.Unlock()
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

// semaphore limits the number of goroutines that concurrently build responses whose size is not
// known in advance.
type semaphore chan struct{}

// acquire acquires the semaphore and then, if b is non-nil, waits until b is no longer exhausted.
// If it returns nil, the caller must call release.
func (t semaphore) acquire(ctx context.Context, b *budget) error {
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

func (t semaphore) release() { <-t }
