package load

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Run is a load under way.
type Run struct {
	*Recorder
	ctx      context.Context // of all requests; its cause is what has ended the Run
	fail     context.CancelCauseFunc
	stopping atomic.Bool
	clients  sync.WaitGroup
}

var errStopped = errors.New("stopped")

// Start starts the clients, which share the stores evenly. It returns when each has had one answer, and so
// has its connection, or when ctx ends. The clients go on until Stop, which must be called.
func (d *Data) Start(ctx context.Context, l Load, stores ...Store) *Run {
	r := &Run{Recorder: NewRecorder()}
	r.ctx, r.fail = context.WithCancelCause(context.WithoutCancel(ctx))
	go r.watch(l.Timeout)
	connected := make(chan struct{}, l.Clients)
	for n := range l.Clients {
		r.clients.Go(func() { r.serve(d.newWorker(l, stores[n%len(stores)], n), connected) })
	}
	for range l.Clients {
		select {
		case <-connected:
		case <-ctx.Done():
		}
	}
	r.Take()
	return r
}

func (r *Run) serve(w *worker, connected chan<- struct{}) {
	ctx, cancel := context.WithCancel(r.ctx) // or all clients would contend for one channel
	defer cancel()
	r.request(ctx, w)
	connected <- struct{}{}
	for !r.stopping.Load() && ctx.Err() == nil {
		r.request(ctx, w)
	}
}

// request counts an update that a change of master has left without an answer. Any other error ends the Run.
func (r *Run) request(ctx context.Context, w *worker) {
	sent := time.Now()
	switch err := w.request(ctx); {
	case err == nil:
		r.Ack(w.number, time.Since(sent))
	case errors.Is(err, client.ErrOutcomeUnknown):
		r.Fail(w.number, 1, err)
	default:
		r.fail(err)
	}
}

// watch ends a Run that gets no answers. It is cheaper than a deadline for each request.
func (r *Run) watch(timeout time.Duration) {
	const looks = 10
	for silent, total := 0, int64(0); silent < looks; silent++ {
		if !r.Wait(r.ctx, timeout/looks) {
			return
		}
		if now := r.Total(); now != total {
			silent, total = -1, now
		}
	}
	r.fail(fmt.Errorf("no request was answered for %v: %w", timeout, client.ErrUnavailable))
}

// Wait waits for d, and reports whether the Run and ctx have lasted so long.
func (r *Run) Wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-r.ctx.Done():
	}
	return false
}

// Stop waits for the requests under way, so that none is executed after what the caller does next. It
// returns what has ended the Run before, if anything has.
func (r *Run) Stop() error {
	r.stopping.Store(true)
	r.clients.Wait()
	r.fail(errStopped)
	if err := context.Cause(r.ctx); !errors.Is(err, errStopped) {
		return err
	}
	return nil
}

// Fill writes each key once. After an error, and when ctx ends, it still waits for the updates under way:
// each for the timeout at most.
func (d *Data) Fill(ctx context.Context, s Store, timeout time.Duration) error {
	return d.inParts(ctx, s, timeout, func(ctx context.Context, w *worker, first, n int) error {
		for i := range n {
			w.indexes = append(w.indexes, first+i)
		}
		return w.write(ctx, w.indexes)
	})
}

// Verify reads each key once: a lost update is an ErrWrong.
func (d *Data) Verify(ctx context.Context, s Store, timeout time.Duration) error {
	return d.inParts(ctx, s, timeout, func(ctx context.Context, w *worker, first, n int) error { return w.between(ctx, first, n) })
}

// inParts does something with all keys, in parts that fit into one request of any store.
func (d *Data) inParts(ctx context.Context, s Store, timeout time.Duration, do func(ctx context.Context, w *worker, first, n int) error) error {
	const partKeys, partBytes, atOnce = 100, 1 << 20, 8
	size := max(1, min(partKeys, partBytes/d.valueBytes))
	parts, going := errgroup.WithContext(ctx)
	parts.SetLimit(atOnce)
	for first := 0; first < len(d.keys) && going.Err() == nil; first += size {
		parts.Go(func() error {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeout)
			defer cancel()
			return do(ctx, d.newWorker(Load{Kind: Sequences}, s, 0), first, min(size, len(d.keys)-first))
		})
	}
	if err := parts.Wait(); err != nil {
		return err
	}
	return ctx.Err()
}
