// Package counter is an example of a counter that applies each addition exactly once.
//
// An update that fails with [client.ErrOutcomeUnknown] may already have been applied, or may still
// be applied later, so it is not safe to simply retry it. Instead, each writer numbers its
// additions and stores the latest number atomically with the sum. The stored number shows whether
// an addition has been applied, and prevents a delayed duplicate from being applied again.
package counter

import (
	"context"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Writer adds to a counter. It is not safe for concurrent use.
type Writer struct {
	client *client.Client
	// sum is the key that stores the counter. receipt is the key that stores the sequence number of
	// this writer's last addition.
	sum, receipt string
	additions    int
}

// NewWriter returns a Writer for the counter that is stored under key. The name must never have
// been used by another Writer of that counter.
func NewWriter(c *client.Client, key, name string) *Writer {
	return &Writer{client: c, sum: key, receipt: key + "/writers/" + name}
}

// Add adds n to the counter, retrying until it succeeds. It returns an error if the counter cannot
// be read, for example because ctx is done. In that case the addition is applied at most once.
func (w *Writer) Add(ctx context.Context, n int) error {
	w.additions++
	for {
		old, err := w.client.MultiGetOption(ctx, []string{w.sum, w.receipt})
		if err != nil {
			return err
		}
		if number(old[1]) == w.additions {
			return nil // an earlier attempt with an unknown outcome was applied
		}
		add := client.NewSequence().Assert(w.sum, old[0]).Assert(w.receipt, old[1]).
			Set(w.sum, text(number(old[0])+n)).Set(w.receipt, text(w.additions))
		if w.client.Apply(ctx, add) == nil {
			return nil
		}
		// Retry after a conflict with another writer, an unknown outcome, or a full disk.
		time.Sleep(20 * time.Millisecond)
	}
}

// number parses value as a decimal integer. It returns 0 if the value is absent.
func number(value client.Option) int {
	n, _ := strconv.Atoi(string(value.Bytes))
	return n
}

func text(n int) []byte { return []byte(strconv.Itoa(n)) }
