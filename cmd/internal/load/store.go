package load

import (
	"context"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Store is a client of the database under test. Its reads must be linearizable, because the
// workload verifies them. It must be safe for concurrent use if several clients share it.
type Store interface {
	Set(ctx context.Context, key string, value []byte) error
	// SetAll stores the entries in one atomic update. The keys are distinct.
	SetAll(ctx context.Context, entries []client.Entry) error
	// Get returns client.ErrNotFound if the key does not exist.
	Get(ctx context.Context, key string) ([]byte, error)
	// Between returns the entries from first to last, both included.
	Between(ctx context.Context, first, last string) ([]client.Entry, error)
	Close() error
}

// Arakoon is a Store that uses the client library. It is safe for concurrent use.
type Arakoon struct{ *client.Client }

// SetAll applies the entries as one sequence.
func (a Arakoon) SetAll(ctx context.Context, entries []client.Entry) error {
	s := client.NewSequence()
	for _, e := range entries {
		s.Set(e.Key, e.Value)
	}
	return a.Apply(ctx, s)
}

// Get reads a key at the master.
func (a Arakoon) Get(ctx context.Context, key string) ([]byte, error) { return a.Client.Get(ctx, key) }

// Between reads the entries from first to last inclusive from the master.
func (a Arakoon) Between(ctx context.Context, first, last string) ([]client.Entry, error) {
	return a.RangeEntries(ctx, client.Including(first), client.Including(last), client.NoLimit)
}
