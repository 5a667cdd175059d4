package load

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// A Requester is one client of a closed-loop workload. Its methods are called from a single
// goroutine.
type Requester interface {
	// Prepare does any setup for the next request that must be excluded from its latency, such as
	// connecting. An error stops the workload.
	Prepare(ctx context.Context) error
	// Request sends one request and waits for the response.
	Request(ctx context.Context) error
	// Tolerates reports whether the workload can continue after a request failed with err.
	// Tolerated errors are counted as failures.
	Tolerates(err error) bool
	// Close releases the client's resources.
	Close()
}

// Run is a running closed-loop load. [Start] and [Data.Start] create one. The caller must
// end it with [Run.Stop]. Its methods are safe for concurrent use.
type Run struct {
	*Recorder

	ctx      context.Context // the context of all requests
	cancel   context.CancelFunc
	err      atomic.Pointer[error] // the first error that ended the Run, or nil
	stopping atomic.Bool           // set when clients must not send further requests
	started  chan struct{}         // receives a value when a client has finished its first request
	clients  sync.WaitGroup
}

// Start starts a goroutine for each client. Requests in flight are cancelled when ctx ends.
func Start(ctx context.Context, recorder *Recorder, clients []Requester) *Run {
	r := &Run{Recorder: recorder, started: make(chan struct{}, len(clients))}
	r.ctx, r.cancel = context.WithCancel(ctx)
	for id, c := range clients {
		r.clients.Go(func() { r.loop(id, c) })
	}
	return r
}

func (r *Run) loop(id int, c Requester) {
	// Each client has its own context, because otherwise all would contend for one Done channel.
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	defer c.Close()
	r.step(ctx, id, c)
	r.started <- struct{}{}
	for !r.stopping.Load() && ctx.Err() == nil {
		r.step(ctx, id, c)
	}
}

// step sends one request and records its outcome.
func (r *Run) step(ctx context.Context, id int, c Requester) {
	if err := c.Prepare(ctx); err != nil {
		r.abort(err)
		return
	}
	sent := time.Now()
	err := c.Request(ctx)
	switch {
	case err == nil:
		r.Ack(id, time.Since(sent))
	case ctx.Err() != nil:
		// The request was cancelled, which is not a failure of the cluster.
	case c.Tolerates(err):
		r.Fail(id, 1, err)
	default:
		r.abort(err)
	}
}

// abort ends the Run with an error, unless it has already ended.
func (r *Run) abort(err error) {
	if r.ctx.Err() == nil {
		r.err.CompareAndSwap(nil, &err)
		r.cancel()
	}
}

// waitStarted waits until every client has finished its first request, or ctx ends.
func (r *Run) waitStarted(ctx context.Context) {
	for range cap(r.started) {
		select {
		case <-r.started:
		case <-ctx.Done():
			return
		}
	}
}

// abortOnStall ends the Run if no request succeeds for the duration of timeout. This is cheaper
// than a deadline for each request.
func (r *Run) abortOnStall(timeout time.Duration) {
	const checks = 10
	var total int64
	for unchanged := 0; unchanged < checks; {
		if !r.Wait(r.ctx, timeout/checks) {
			return
		}
		unchanged++
		if now := r.Total(); now != total {
			total = now
			unchanged = 0
		}
	}
	r.abort(fmt.Errorf("no request succeeded for %v: %w", timeout, client.ErrUnavailable))
}

// Wait waits for the duration d and returns true. It returns false as soon as the Run or ctx ends.
func (r *Run) Wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-r.ctx.Done():
	}
	return false
}

// Stop stops the clients. It waits for the requests in flight, so that none of them is executed
// after the caller's next operation. It returns the error that ended the Run early, if any.
func (r *Run) Stop() error {
	r.stopping.Store(true)
	r.clients.Wait()
	r.cancel()
	if err := r.err.Load(); err != nil {
		return *err
	}
	return nil
}
