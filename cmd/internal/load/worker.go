package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Kind selects the requests that a workload sends. Keys are chosen uniformly at random.
type Kind string

// The kinds of load.
const (
	Updates   Kind = "updates"   // set one key
	Reads     Kind = "reads"     // get one key
	Mixed     Kind = "mixed"     // one update for every nine reads
	Sequences Kind = "sequences" // set Batch keys that are far apart
	Ranges    Kind = "ranges"    // get Batch consecutive keys
)

const mixedEvery = 10

// Load describes a workload whose responses are verified. Its Data must contain enough keys: Batch
// for range reads, Clients for single updates, and Clients*Batch for sequences.
type Load struct {
	Kind    Kind
	Clients int
	Batch   int           // keys per sequence or range
	Timeout time.Duration // the load fails if no request succeeds for this long
}

// worker is one client of a workload. It verifies every response.
type worker struct {
	Load
	data  *Data
	store Store
	// number is the index of this worker. The worker writes only the keys whose index modulo
	// Clients equals number.
	number int

	// These buffers are reused for each request.
	indexes []int
	entries []client.Entry
	oldest  []uint64
	values  []byte
}

func (d *Data) newWorker(l Load, s Store, number int) *worker {
	return &worker{Load: l, data: d, store: s, number: number, values: make([]byte, 0, d.valueBytes+8)}
}

// Prepare implements Requester.
func (w *worker) Prepare(context.Context) error { return nil }

// Tolerates implements Requester.
func (w *worker) Tolerates(err error) bool { return errors.Is(err, client.ErrOutcomeUnknown) }

// Close implements Requester.
func (w *worker) Close() {}

// Request sends one request and verifies the response.
func (w *worker) Request(ctx context.Context) error {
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

// pick divides the worker's own keys into n parts and chooses one key from each.
func (w *worker) pick(n int) []int {
	own := (len(w.data.keys) - w.number + w.Clients - 1) / w.Clients
	w.indexes = w.indexes[:0]
	for part := range n {
		from := int(int64(part) * int64(own) / int64(n))
		to := int(int64(part+1) * int64(own) / int64(n))
		w.indexes = append(w.indexes, w.number+w.Clients*(from+rand.IntN(to-from)))
	}
	return w.indexes
}

// write sets each of the keys to its next version.
func (w *worker) write(ctx context.Context, indexes []int) (err error) {
	w.entries = w.entries[:0]
	w.values = w.values[:0]
	for _, i := range indexes {
		k := &w.data.keys[i]
		begin := len(w.values)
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
	}
	if err != nil {
		return err
	}
	return w.data.verify(i, oldest, value, w.values)
}

// between reads and verifies n consecutive keys, starting at the index first.
func (w *worker) between(ctx context.Context, first, n int) error {
	keys := w.data.keys[first : first+n]
	w.oldest = w.oldest[:0]
	for i := range keys {
		w.oldest = append(w.oldest, keys[i].acknowledged.Load())
	}
	entries, err := w.store.Between(ctx, keys[0].name, keys[n-1].name)
	if err == nil && len(entries) != n {
		return fmt.Errorf("%w: the range starting at key %q returned %d keys, expected %d", ErrWrong, keys[0].name, len(entries), n)
	}
	for i := 0; i < n && err == nil; i++ {
		if entries[i].Key != keys[i].name {
			return fmt.Errorf("%w: a range returned key %q instead of %q", ErrWrong, entries[i].Key, keys[i].name)
		}
		err = w.data.verify(first+i, w.oldest[i], entries[i].Value, w.values)
	}
	return err
}
