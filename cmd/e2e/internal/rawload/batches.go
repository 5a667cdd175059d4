package rawload

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Batches is a bulk load that writes every key of Keys once, in scattered order. It sends pipelined
// sequences on several connections.
type Batches struct {
	Router  *Router
	Cluster string // the cluster ID
	Keys    Keys
	Conns   int
	Steps   int // keys per sequence
	Window  int // sequences in flight per connection

	next atomic.Int64 // index of the next key to be written
	done atomic.Int64
}

// Done returns the number of acknowledged keys. It may be called while Run is running.
func (b *Batches) Done() int64 { return b.done.Load() }

// Run writes all keys. It requires a healthy cluster, and returns at the first failure.
func (b *Batches) Run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	for range b.Conns {
		wg.Go(func() {
			if err := b.connection(ctx); err != nil {
				cancel(err)
			}
		})
	}
	wg.Wait()
	if err := context.Cause(ctx); err != nil {
		return fmt.Errorf("loading %v: %w", b.Keys, err)
	}
	return nil
}

// connection writes on one connection until no key is left.
func (b *Batches) connection(ctx context.Context) error {
	c, _, err := b.Router.dial(ctx, b.Cluster)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)()
	var waiting []int // key count of each request in flight
	for {
		request, keys := b.sequence()
		if keys == 0 && len(waiting) == 0 {
			return ctx.Err()
		}
		if keys > 0 {
			if err := c.Send(request); err != nil {
				return err
			}
			waiting = append(waiting, keys)
		}
		if len(waiting) < b.Window && keys > 0 {
			continue
		}
		if err := c.Receive(Unit); err != nil {
			return err
		}
		b.done.Add(int64(waiting[0]))
		waiting = waiting[1:]
	}
}

// sequence reserves the next batch of keys. It returns an encoded request that writes them, and the
// number of keys in the batch.
func (b *Batches) sequence() ([]byte, int) {
	first := int(b.next.Add(int64(b.Steps))) - b.Steps
	last := min(first+b.Steps, b.Keys.Count)
	if first >= last {
		return nil, 0
	}
	var s command.Sequence
	for i := first; i < last; i++ {
		k := b.Keys.Scattered(i)
		s.Updates = append(s.Updates, command.Set{Key: b.Keys.Name(k), Value: b.Keys.AppendValue(nil, uint64(k))})
	}
	return wire.AppendUpdate(nil, s), last - first
}
