package sys

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// How many log lines may be queued, and how long a stopping node waits for them to be written.
const (
	maxQueuedLines = 1024
	flushTimeout   = time.Second
)

// asyncHandler writes log lines on a goroutine of its own, so that a stopped terminal, a full pipe
// or a hanging disk can't block the node's loop. Lines beyond maxQueuedLines are dropped, and the
// next line that is written says how many.
type asyncHandler struct {
	next    slog.Handler
	queue   chan func()
	dropped *atomic.Int64
}

// StartAsyncLog returns a logger that never blocks. end flushes its queue and stops it.
func StartAsyncLog(to *slog.Logger) (log *slog.Logger, end func()) {
	l := asyncHandler{to.Handler(), make(chan func(), maxQueuedLines), new(atomic.Int64)}
	over, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case write := <-l.queue:
				write()
			case <-over:
				for len(l.queue) > 0 {
					(<-l.queue)()
				}
				return
			}
		}
	}()
	return slog.New(l), func() {
		close(over)
		select {
		case <-ended:
		case <-time.After(flushTimeout):
		}
	}
}

// Enabled implements slog.Handler.
func (l asyncHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return l.next.Enabled(ctx, level)
}

// Handle implements slog.Handler. It never waits.
func (l asyncHandler) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	write := func() {
		if n := l.dropped.Swap(0); n > 0 {
			r.AddAttrs(slog.Int64("lines_lost_before", n))
		}
		_ = l.next.Handle(ctx, r) // nobody is left to be told
	}
	select {
	case l.queue <- write:
	default:
		l.dropped.Add(1)
	}
	return nil
}

// WithAttrs implements slog.Handler.
func (l asyncHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return asyncHandler{l.next.WithAttrs(attrs), l.queue, l.dropped}
}

// WithGroup implements slog.Handler.
func (l asyncHandler) WithGroup(name string) slog.Handler {
	return asyncHandler{l.next.WithGroup(name), l.queue, l.dropped}
}
