package keyspace

import (
	"context"
	"iter"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// native is the native key space.
type native struct {
	client  *client.Client
	timeout time.Duration
	options []client.ReadOption
}

// Get implements Space.
func (n native) Get(ctx context.Context, key string) (Entry, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	value, err := n.client.Get(ctx, key, n.options...)
	return Entry{Key: key, Value: value}, 0, err
}

// Set implements Space.
func (n native) Set(ctx context.Context, key string, value []byte) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	return 0, n.client.Set(ctx, key, value)
}

// Delete implements Space.
func (n native) Delete(ctx context.Context, key string) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	return 0, n.client.Delete(ctx, key)
}

// DeletePrefix implements Space.
func (n native) DeletePrefix(ctx context.Context, prefix string) (int64, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, n.timeout)
	defer cancel()
	deleted, err := n.client.DeletePrefix(ctx, prefix)
	return int64(deleted), 0, err
}

// Scan implements Space.
func (n native) Scan(ctx context.Context, s *Scan) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		take := func(e client.Entry, err error) bool {
			if err != nil {
				return yield(Entry{}, err)
			}
			return s.take(Entry{Key: e.Key, Value: e.Value}, yield)
		}
		if !s.KeysOnly {
			n.client.Scan(ctx, s.Span, n.options...)(take)
			return
		}
		for key, err := range n.client.ScanKeys(ctx, s.Span, n.options...) {
			if !take(client.Entry{Key: key}, err) {
				return
			}
		}
	}
}

// Watch implements Space.
func (n native) Watch(ctx context.Context, prefix, from string, onOutage func(error)) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		token, err := client.ParseResumeToken(from)
		if err != nil {
			yield(Batch{}, err)
			return
		}
		for b, err := range n.client.Watch(ctx, prefix, token, client.OnOutage(onOutage)) {
			batch := Batch{Token: b.ResumeToken.String(), Position: int64(b.ResumeToken.Instance), Reset: b.Reset, Content: b.Content}
			for _, c := range b.Changes {
				batch.Changes = append(batch.Changes, Change{Kind: c.Kind, Entry: Entry{Key: c.Key, Value: c.Value}})
			}
			if !yield(batch, err) {
				return
			}
		}
	}
}
