// Package bulk writes many entries to a cluster, in batches of up to about one megabyte.
package bulk

import (
	"context"
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// These constants limit the size of a batch. An entry that exceeds maxBytes is sent on its own.
const (
	maxEntries = 1000
	maxBytes   = 1 << 20
)

// Writer buffers entries and writes them in batches. Client and Timeout must be set. A Writer is
// not safe for concurrent use.
type Writer struct {
	Client  *client.Client
	Timeout time.Duration // timeout for each update, including retries
	Stored  int           // number of entries that the cluster has acknowledged

	steps client.Sequence
	bytes int // total size of the buffered keys and values
}

// Added returns the number of entries added so far, including entries that are still buffered.
func (w *Writer) Added() int { return w.Stored + w.steps.Len() }

// Set adds an entry to the current batch. If the batch is full, Set flushes it first. The caller
// must not modify value until the entry has been flushed.
func (w *Writer) Set(ctx context.Context, key string, value []byte) error {
	if w.steps.Len() == maxEntries || w.bytes+len(key)+len(value) > maxBytes {
		if err := w.Flush(ctx); err != nil {
			return err
		}
	}
	w.steps.Set(key, value)
	w.bytes += len(key) + len(value)
	return nil
}

// Flush writes the buffered entries to the cluster.
func (w *Writer) Flush(ctx context.Context) error {
	if w.steps.Len() == 0 {
		return nil
	}
	if err := w.Apply(ctx, &w.steps); err != nil {
		return err
	}
	w.Stored += w.steps.Len()
	w.steps = client.Sequence{}
	w.bytes = 0
	return nil
}

// Apply executes a sequence, and retries until the timeout while the outcome is unknown. The
// sequence must be idempotent, because it may be executed more than once.
func (w *Writer) Apply(ctx context.Context, steps *client.Sequence) error {
	return w.retry(ctx, func(ctx context.Context) error { return w.Client.Apply(ctx, steps) })
}

// UserFunction calls a user function, and retries until the timeout while the outcome is unknown.
// The call must be idempotent.
func (w *Writer) UserFunction(ctx context.Context, function string, argument []byte) error {
	return w.retry(ctx, func(ctx context.Context) error {
		_, err := w.Client.UserFunction(ctx, function, client.Some(argument))
		return err
	})
}

func (w *Writer) retry(ctx context.Context, update func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	err := update(ctx)
	for errors.Is(err, client.ErrOutcomeUnknown) && ctx.Err() == nil {
		err = update(ctx)
	}
	return err
}
