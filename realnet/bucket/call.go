package bucket

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// maxOperations limits the operations that have not returned, including abandoned ones. Each
	// operation on a hung file system holds a thread and up to one part.
	maxOperations = 16
	// attempts is how often a read or a part of an upload is tried. Without repetition, one broken connection would end
	// a restore that has been running for minutes.
	attempts   = 3
	retryDelay = 200 * time.Millisecond
)

var errInterrupted = errors.New("the operation was interrupted")

// A transientError is a failure that a new connection may avoid.
type transientError struct{ error }

func (e transientError) Unwrap() error { return e.error }

// A caller runs operations that may block forever.
type caller struct {
	stall       time.Duration // how long an operation may run without progress
	running     chan struct{} // semaphore of size maxOperations
	transferred atomic.Int64  // bytes that were passed to reportProgress

	mu     sync.Mutex
	ctx    context.Context // cancelled and replaced by Interrupt
	cancel context.CancelCauseFunc
	closed bool
}

func newCaller(stall time.Duration) *caller {
	c := &caller{stall: stall, running: make(chan struct{}, maxOperations)}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	return c
}

// context returns a context that the next interruption cancels.
func (c *caller) context() context.Context {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ctx
}

func (c *caller) Interrupt() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cancel(errInterrupted)
	if !c.closed {
		c.ctx, c.cancel = context.WithCancelCause(context.Background())
	}
}

func (c *caller) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.cancel(errInterrupted)
}

func (c *caller) Transferred() int64 { return c.transferred.Load() }

// watchdog is the timer that ends a stalled operation. It is stored in the operation's context.
type watchdog struct {
	timer  *time.Timer
	caller *caller
}

type watchdogKey struct{}

// reportProgress restarts the stall timeout of the operation that ctx belongs to, and extends that
// timeout once by extra. bytes is the amount of data that was transferred since the last report, if known.
func reportProgress(ctx context.Context, bytes int, extra time.Duration) {
	w, ok := ctx.Value(watchdogKey{}).(watchdog)
	if ok && ctx.Err() == nil {
		w.caller.transferred.Add(int64(bytes))
		w.timer.Reset(w.caller.stall + extra)
	}
}

// call runs operation in a new goroutine. It returns when the operation returns or stalls, or when
// ctx is cancelled.
func call[T any](ctx context.Context, c *caller, operation func(context.Context) (T, error)) (T, error) {
	var zero T
	if ctx.Err() != nil {
		return zero, context.Cause(ctx)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(c.stall, func() {
		cancel(transientError{fmt.Errorf("the storage has not responded for %v or longer", c.stall)})
	})
	defer timer.Stop()
	ctx = context.WithValue(ctx, watchdogKey{}, watchdog{timer, c})

	select {
	case c.running <- struct{}{}:
	case <-ctx.Done():
		return zero, context.Cause(ctx)
	}
	var result T
	var err error
	done := make(chan struct{})
	go func() {
		result, err = operation(ctx)
		<-c.running
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	// The result of a cancelled operation is discarded, because a listing could be incomplete.
	if ctx.Err() != nil {
		return zero, context.Cause(ctx)
	}
	return result, err
}

// do is call for an operation without a result.
func (c *caller) do(ctx context.Context, operation func(context.Context) error) error {
	_, err := call(ctx, c, func(ctx context.Context) (struct{}, error) { return struct{}{}, operation(ctx) })
	return err
}

// repeat is call for an operation that changes nothing, and tries again after a transient error.
func repeat[T any](ctx context.Context, c *caller, operation func(context.Context) (T, error)) (T, error) {
	for attempt := 1; ; attempt++ {
		result, err := call(ctx, c, operation)
		if !waitToRepeat(ctx, attempt, err) {
			return result, err
		}
	}
}

// waitToRepeat reports whether an attempt that ended with err should be repeated, and pauses if so.
func waitToRepeat(ctx context.Context, attempt int, err error) bool {
	if attempt == attempts || !errors.As(err, new(transientError)) {
		return false
	}
	select {
	case <-time.After(retryDelay):
		return true
	case <-ctx.Done():
		return false
	}
}
