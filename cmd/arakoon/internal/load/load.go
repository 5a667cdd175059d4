package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Kind says what clients ask. Each key is as likely as any other.
type Kind string

// The kinds.
const (
	Updates   Kind = "updates"   // set one key
	Reads     Kind = "reads"     // get one key
	Mixed     Kind = "mixed"     // one update in mixedEvery requests, and reads
	Sequences Kind = "sequences" // set Batch keys, far from each other
	Ranges    Kind = "ranges"    // get Batch keys that follow each other
)

const mixedEvery = 10

// Load is what is asked of a store. The Data must have Batch keys at least, and so many for each client that writes.
type Load struct {
	Kind    Kind
	Clients int
	Batch   int           // keys of a sequence or a range
	Timeout time.Duration // for which the store may answer nobody
}

// worker is one client.
type worker struct {
	Load
	data   *Data
	store  Store
	number int // from 0; it writes the keys number, number+Clients, ...

	// These are used again by each request.
	indexes []int
	entries []client.Entry
	oldest  []uint64
	values  []byte
}

func (d *Data) newWorker(l Load, s Store, number int) *worker {
	return &worker{Load: l, data: d, store: s, number: number, values: make([]byte, 0, d.valueBytes+8)}
}

// request sends one request and verifies its answer.
func (w *worker) request(ctx context.Context) error {
	switch keys := len(w.data.keys); {
	case w.Kind == Ranges:
		return w.between(ctx, rand.IntN(keys-w.Batch+1), w.Batch)
	case w.Kind == Sequences:
		return w.write(ctx, w.pick(w.Batch))
	case w.Kind == Updates, w.Kind == Mixed && rand.IntN(mixedEvery) == 0:
		return w.write(ctx, w.pick(1))
	default:
		return w.get(ctx, rand.IntN(keys))
	}
}

// pick chooses n of the worker's own keys: one from each n-th of them.
func (w *worker) pick(n int) []int {
	own := (len(w.data.keys) - w.number + w.Clients - 1) / w.Clients
	w.indexes = w.indexes[:0]
	for part := range n {
		from, to := int(int64(part)*int64(own)/int64(n)), int(int64(part+1)*int64(own)/int64(n))
		w.indexes = append(w.indexes, w.number+w.Clients*(from+rand.IntN(to-from)))
	}
	return w.indexes
}

// write gives each of the keys its next version.
func (w *worker) write(ctx context.Context, indexes []int) (err error) {
	w.entries, w.values = w.entries[:0], w.values[:0]
	for _, i := range indexes {
		k, begin := &w.data.keys[i], len(w.values)
		w.values = w.data.appendValue(w.values, i, k.sent.Add(1))
		w.entries = append(w.entries, client.Entry{Key: k.name, Value: w.values[begin:]})
	}
	if w.Kind == Sequences {
		err = w.store.SetAll(ctx, w.entries)
	} else {
		err = w.store.Set(ctx, w.entries[0].Key, w.entries[0].Value)
	}
	for _, i := range indexes {
		if k := &w.data.keys[i]; err == nil {
			k.acknowledged.Store(k.sent.Load())
		} else {
			k.doubtful.Store(true)
		}
	}
	return err
}

func (w *worker) get(ctx context.Context, i int) error {
	k := &w.data.keys[i]
	oldest := k.acknowledged.Load()
	value, err := w.store.Get(ctx, k.name)
	if errors.Is(err, client.ErrNotFound) {
		return fmt.Errorf("%w: key %q is missing", ErrWrong, k.name)
	} else if err != nil {
		return err
	}
	return w.data.verify(i, oldest, value, w.values)
}

// between reads n keys from the first on.
func (w *worker) between(ctx context.Context, first, n int) error {
	keys := w.data.keys[first : first+n]
	w.oldest = w.oldest[:0]
	for i := range keys {
		w.oldest = append(w.oldest, keys[i].acknowledged.Load())
	}
	entries, err := w.store.Between(ctx, keys[0].name, keys[n-1].name)
	if err == nil && len(entries) != n {
		return fmt.Errorf("%w: the range from %q has %d keys, and %d were written", ErrWrong, keys[0].name, len(entries), n)
	}
	for i := 0; i < n && err == nil; i++ {
		if entries[i].Key != keys[i].name {
			return fmt.Errorf("%w: a range has key %q in place of %q", ErrWrong, entries[i].Key, keys[i].name)
		}
		err = w.data.verify(first+i, w.oldest[i], entries[i].Value, w.values)
	}
	return err
}
