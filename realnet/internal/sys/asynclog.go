package sys

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// maxQueuedLines is the capacity of the log queue. flushTimeout is how long a stopping node waits
// for the queue to be written.
const (
	maxQueuedLines = 1024
	flushTimeout   = time.Second
)

// asyncHandler writes log records on a separate goroutine, so that a suspended terminal, a full
// pipe or a hung disk cannot block the node's event loop. Records are dropped when the queue is
// full, and the next record that is written reports how many were lost.
type asyncHandler struct {
	next    slog.Handler
	queue   chan func()
	dropped *atomic.Int64
}

// StartAsyncLog returns a logger that forwards records to the given logger without blocking.
// Calling end flushes the queue, waiting at most flushTimeout, and stops the logger.
func StartAsyncLog(to *slog.Logger) (log *slog.Logger, end func()) {
	l := asyncHandler{to.Handler(), make(chan func(), maxQueuedLines), new(atomic.Int64)}
	over := make(chan struct{})
	ended := make(chan struct{})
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

// Handle implements slog.Handler. It never blocks.
func (l asyncHandler) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	write := func() {
		if n := l.dropped.Swap(0); n > 0 {
			r.AddAttrs(slog.Int64("lines_lost_before", n))
		}
		_ = l.next.Handle(ctx, r) // there is nowhere to report a logging error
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
