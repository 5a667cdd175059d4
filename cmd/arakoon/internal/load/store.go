package load

import (
	"context"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Store is a client of what is measured, for any number of goroutines. Reads are consistent.
type Store interface {
	Set(ctx context.Context, key string, value []byte) error
	// SetAll stores the entries in one atomic update. No key is among them twice.
	SetAll(ctx context.Context, entries []client.Entry) error
	Get(ctx context.Context, key string) ([]byte, error)
	// Between returns the entries from first to last, both included.
	Between(ctx context.Context, first, last string) ([]client.Entry, error)
	Close() error
}

// Arakoon is the Store of a cluster of ours.
type Arakoon struct{ *client.Client }

// SetAll applies a sequence.
func (a Arakoon) SetAll(ctx context.Context, entries []client.Entry) error {
	s := client.NewSequence()
	for _, e := range entries {
		s.Set(e.Key, e.Value)
	}
	return a.Apply(ctx, s)
}

// Get reads at the master.
func (a Arakoon) Get(ctx context.Context, key string) ([]byte, error) { return a.Client.Get(ctx, key) }

// Between reads at the master.
func (a Arakoon) Between(ctx context.Context, first, last string) ([]client.Entry, error) {
	return a.RangeEntries(ctx, client.Including(first), client.Including(last), -1)
}
