package bulk

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Reader reads one key space with linearizable reads. Client and Timeout must be set.
type Reader struct {
	Client  *client.Client
	Timeout time.Duration // timeout for each request
	Etcd    bool          // read the etcd key space instead of the native one
}

// Query executes a read-only request in the etcd key space. A refusal is returned as an mvcc.Error.
func (r Reader) Query(ctx context.Context, request mvcc.Request) (mvcc.Result, error) {
	return keyspace.Etcd{Client: r.Client, Timeout: r.Timeout}.Query(ctx, request)
}

// Key is a key that exists in the cluster.
type Key struct {
	Name   string
	Leased bool // the key is attached to a lease
}

// Keys iterates in ascending order over the keys that start with prefix or, if single is true, over
// the key that equals prefix. The iteration ends after the first error.
func (r Reader) Keys(ctx context.Context, prefix string, single bool) iter.Seq2[Key, error] {
	span := client.Prefix(prefix)
	if single {
		span = client.Between(prefix, prefix)
	}
	space := keyspace.New(r.Client, r.Etcd, r.Timeout)
	return func(yield func(Key, error) bool) {
		for e, err := range space.Scan(ctx, &keyspace.Scan{Span: span, KeysOnly: true, Latest: true}) {
			if !yield(Key{Name: e.Key, Leased: e.Lease != 0}, err) {
				return
			}
		}
	}
}

// State describes a key in the cluster, relative to the entry with which it was compared.
type State int

// Values of State.
const (
	Absent    State = iota
	Equal           // the key has the same value and no lease
	Different       // the key has another value, or is attached to a lease
)

// Comparer compares entries with the contents of a key space, in batches. It is not safe for
// concurrent use.
type Comparer struct {
	Reader
	// Report receives the result for each entry, in the order in which the entries were added.
	Report func(tag int, key string, value []byte, state State)

	batch batch
}

// Add adds an entry to the current batch. If the batch is full, Add flushes it first. The tag is
// passed to Report.
func (c *Comparer) Add(ctx context.Context, tag int, key string, value []byte) error {
	next := item{key: key, value: value, tag: tag}
	if !c.batch.fits(next, c.Etcd) {
		if err := c.Flush(ctx); err != nil {
			return err
		}
	}
	c.batch.add(next)
	return nil
}

// Flush compares the buffered entries.
func (c *Comparer) Flush(ctx context.Context) error {
	return c.batch.flush(func(items []item) error {
		entries, err := c.entries(ctx, items)
		for i, e := range entries {
			c.Report(items[i].tag, items[i].key, items[i].value, stateOf(e, items[i].value))
		}
		return err
	})
}

func stateOf(e *mvcc.Entry, value []byte) State {
	switch {
	case e == nil:
		return Absent
	case e.Lease == 0 && bytes.Equal(e.Value, value):
		return Equal
	default:
		return Different
	}
}

// entries returns the current entry for each item, or nil for an absent key.
func (r Reader) entries(ctx context.Context, items []item) ([]*mvcc.Entry, error) {
	read := r.nativeEntries
	if r.Etcd {
		read = r.etcdEntries
	}
	entries, err := read(ctx, items)
	if err != nil || len(entries) != len(items) {
		return nil, cmp.Or(err, fmt.Errorf("the cluster returned %d results for %d keys", len(entries), len(items)))
	}
	return entries, nil
}

func (r Reader) nativeEntries(ctx context.Context, items []item) ([]*mvcc.Entry, error) {
	keys := make([]string, len(items))
	for i, it := range items {
		keys[i] = it.key
	}
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	stored, err := r.Client.MultiGetOption(ctx, keys)
	entries := make([]*mvcc.Entry, len(stored))
	for i, o := range stored {
		if o.Some {
			entries[i] = &mvcc.Entry{Value: o.Bytes}
		}
	}
	return entries, err
}

func (r Reader) etcdEntries(ctx context.Context, items []item) ([]*mvcc.Entry, error) {
	var txn mvcc.Txn
	for _, it := range items {
		txn.Then = append(txn.Then, mvcc.Range{Span: mvcc.Span{Key: it.key}})
	}
	result, err := r.Query(ctx, txn)
	entries := make([]*mvcc.Entry, len(result.Results))
	for i, found := range result.Results {
		if len(found.Entries) > 0 {
			entries[i] = &found.Entries[0]
		}
	}
	return entries, err
}
