// Package bulk writes, compares, reverts and lists many entries of a cluster, in batches of up to about one
// megabyte. It supports both key spaces.
package bulk

import (
	"context"
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// These constants limit the size of a batch. An entry that exceeds maxBytes is sent on its own.
const (
	maxEntries = 1000
	maxBytes   = 1 << 20
)

// item is one entry of a batch.
type item struct {
	key    string
	value  []byte
	delete bool // used only by Writer
	tag    int  // not used by Writer
}

type batch struct {
	items []item
	bytes int // total size of the keys and values
}

func (b *batch) fits(next item, etcd bool) bool {
	limit := maxEntries
	if etcd {
		limit = mvcc.DefaultOperations
	}
	return len(b.items) < limit && b.bytes+len(next.key)+len(next.value) <= maxBytes
}

func (b *batch) add(next item) {
	b.items = append(b.items, next)
	b.bytes += len(next.key) + len(next.value)
}

// flush passes all items to send, in order, and empties the batch.
func (b *batch) flush(send func([]item) error) error {
	if len(b.items) == 0 {
		return nil
	}
	err := sendOrSplit(b.items, send)
	*b = batch{}
	return err
}

// sendOrSplit calls send, and repeats it for each half of items if the cluster refuses them. A small
// batch can exceed a limit because the values that are already stored under its keys are large. The
// etcd key space also refuses a batch that contains a key twice, and one failed condition fails a whole batch.
func sendOrSplit(items []item, send func([]item) error) error {
	err := send(items)
	if len(items) == 1 || !isRefusal(err) {
		return err
	}
	half := len(items) / 2
	if err := sendOrSplit(items[:half], send); err != nil {
		return err
	}
	return sendOrSplit(items[half:], send)
}

// isRefusal reports whether a request had no effect and may succeed if it is smaller.
func isRefusal(err error) bool {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Code == command.CodeBadInput || e.Code == command.CodeAssertionFailed
	}
	return errors.Is(err, mvcc.ErrResultTooLarge)
}

// Check returns an error if the entry can never be written to the given key space.
func Check(key string, value []byte, etcd bool) error {
	if etcd {
		return mvcc.Check(mvcc.Put{Key: key, Value: value})
	}
	if len(key)+len(value) < maxBytes {
		return nil
	}
	return command.DefaultLimits().Check(command.Sequence{Updates: []command.Update{command.Set{Key: key, Value: value}}})
}

// Writer buffers changes and writes them in batches. Client and Timeout must be set. A Writer is
// not safe for concurrent use.
type Writer struct {
	Client  *client.Client
	Timeout time.Duration // timeout for each update, including retries
	Etcd    bool          // write to the etcd key space instead of the native one
	Stored  int           // number of changes that the cluster has acknowledged

	batch batch
}

// Added returns the number of changes added so far, including changes that are still buffered.
func (w *Writer) Added() int { return w.Stored + len(w.batch.items) }

// Set adds an entry to the current batch. If the batch is full, Set flushes it first. The caller
// must not modify value until the entry has been flushed.
func (w *Writer) Set(ctx context.Context, key string, value []byte) error {
	return w.add(ctx, item{key: key, value: value})
}

// Delete is like Set, but deletes the key if it exists.
func (w *Writer) Delete(ctx context.Context, key string) error {
	return w.add(ctx, item{key: key, delete: true})
}

func (w *Writer) add(ctx context.Context, next item) error {
	if !w.batch.fits(next, w.Etcd) {
		if err := w.Flush(ctx); err != nil {
			return err
		}
	}
	w.batch.add(next)
	return nil
}

// Flush writes the buffered changes to the cluster.
func (w *Writer) Flush(ctx context.Context) error {
	write := w.writeNative
	if w.Etcd {
		write = w.writeEtcd
	}
	return w.batch.flush(func(items []item) error {
		err := write(ctx, items)
		if err == nil {
			w.Stored += len(items)
		}
		return err
	})
}

func (w *Writer) writeNative(ctx context.Context, items []item) error {
	steps := client.NewSequence()
	for _, it := range items {
		if it.delete {
			steps.Replace(it.key, client.Option{})
		} else {
			steps.Set(it.key, it.value)
		}
	}
	return w.Apply(ctx, steps)
}

func (w *Writer) writeEtcd(ctx context.Context, items []item) error {
	var txn mvcc.Txn
	for _, it := range items {
		if it.delete {
			txn.Then = append(txn.Then, mvcc.DeleteRange{Span: mvcc.Span{Key: it.key}})
		} else {
			txn.Then = append(txn.Then, mvcc.Put{Key: it.key, Value: it.value})
		}
	}
	request := mvcc.Encode(txn)
	return w.Retry(ctx, func(ctx context.Context) error {
		_, err := w.Client.Admin().UpdateMVCC(ctx, request)
		return err
	})
}

// Apply executes a sequence, and retries until the timeout while the outcome is unknown. The
// sequence must be idempotent, because it may be executed more than once.
func (w *Writer) Apply(ctx context.Context, steps *client.Sequence) error {
	return w.Retry(ctx, func(ctx context.Context) error { return w.Client.Apply(ctx, steps) })
}

// Retry calls update, and repeats it until the timeout while its outcome is unknown. The update must
// be idempotent.
func (w *Writer) Retry(ctx context.Context, update func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, w.Timeout)
	defer cancel()
	err := update(ctx)
	for errors.Is(err, client.ErrOutcomeUnknown) && ctx.Err() == nil {
		err = update(ctx)
	}
	return err
}
