// Package counter is a recipe: a counter to which each addition counts exactly once.
//
// An update that ends with client.ErrOutcomeUnknown may have happened, or may happen yet. So each writer
// numbers its additions, and stores the last number in the same sequence as the sum. That number tells
// whether an addition has happened, and keeps a late copy of it from happening again.
package counter

import (
	"context"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Writer adds to one counter, one addition at a time.
type Writer struct {
	client       *client.Client
	sum, receipt string // the keys of the counter, and of the number of this writer's last addition
	additions    int
}

// NewWriter returns a writer of the counter at key. No other writer may ever have had the same name.
func NewWriter(c *client.Client, key, name string) *Writer {
	return &Writer{client: c, sum: key, receipt: key + "/writers/" + name}
}

// Add adds n. It tries until that has happened or ctx ends; then it has happened once at most.
func (w *Writer) Add(ctx context.Context, n int) error {
	w.additions++
	for {
		old, err := w.client.MultiGetOption(ctx, []string{w.sum, w.receipt})
		if err != nil {
			return err
		}
		if number(old[1]) == w.additions {
			return nil // an attempt of unknown outcome has happened
		}
		add := client.NewSequence().Assert(w.sum, old[0]).Assert(w.receipt, old[1]).
			Set(w.sum, text(number(old[0])+n)).Set(w.receipt, text(w.additions))
		if w.client.Apply(ctx, add) == nil {
			return nil
		}
		time.Sleep(20 * time.Millisecond) // another writer was faster, the outcome is unknown, or the disks are full
	}
}

// number returns the number that a value holds; 0 for none.
func number(value client.Option) int {
	n, _ := strconv.Atoi(string(value.Bytes))
	return n
}

func text(n int) []byte { return []byte(strconv.Itoa(n)) }
