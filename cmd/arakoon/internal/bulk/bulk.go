// Package bulk stores many entries in a cluster, about a megabyte at a time.
package bulk

import (
	"context"
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// What is sent at once, at most. A larger entry is sent alone.
const (
	maxEntries = 1000
	maxBytes   = 1 << 20
)

// Writer gathers entries and sends them together. Client and Timeout are required.
type Writer struct {
	Client  *client.Client
	Timeout time.Duration // for each update
	Stored  int           // entries that the cluster has acknowledged

	steps client.Sequence
	bytes int // of the keys and values in steps
}

// Added is the number of entries so far, stored or not.
func (w *Writer) Added() int { return w.Stored + w.steps.Len() }

// Set gathers an entry, after sending the earlier ones if they are enough. The value must not change
// until it is stored.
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

// Flush stores what was gathered.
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

// Apply executes steps that may be executed twice: it repeats them as long as their outcome is unknown.
func (w *Writer) Apply(ctx context.Context, steps *client.Sequence) error {
	return w.repeat(ctx, func(ctx context.Context) error { return w.Client.Apply(ctx, steps) })
}

// UserFunction is Apply for one call of a function.
func (w *Writer) UserFunction(ctx context.Context, function string, argument []byte) error {
	return w.repeat(ctx, func(ctx context.Context) error {
		_, err := w.Client.UserFunction(ctx, function, client.Some(argument))
		return err
	})
}

func (w *Writer) repeat(ctx context.Context, update func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	err := update(ctx)
	for errors.Is(err, client.ErrOutcomeUnknown) && ctx.Err() == nil {
		err = update(ctx)
	}
	return err
}
