package consistency

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"

	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Counter is a key that a single client increments from n to n+1 with a test-and-set. Such an
// update has no effect if it is repeated or executed late, so the value never decreases. A read
// that returns less than was known before it was sent is therefore stale, or an update was lost.
type Counter struct {
	Key string

	mu    sync.Mutex
	acked int64 // the highest value whose update was acknowledged
	seen  int64 // the highest value that a read has returned
}

func (c *Counter) acknowledged() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acked
}

// Floor returns the lowest value that a read may return if it is sent now.
func (c *Counter) Floor() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(c.acked, c.seen)
}

// Counters holds the counters of a workload and the violations that they have revealed. It is safe
// for concurrent use.
type Counters struct {
	all []*Counter

	mu         sync.Mutex
	violations []error
}

// newCounters returns n counters, whose keys are prefix followed by a number. The keys must not
// exist yet.
func newCounters(prefix string, n int) *Counters {
	cs := &Counters{}
	for i := range n {
		cs.all = append(cs.all, &Counter{Key: prefix + strconv.Itoa(i)})
	}
	return cs
}

// Random returns a random counter.
func (cs *Counters) Random(rng *rand.Rand) *Counter {
	return cs.all[rng.IntN(len(cs.all))]
}

// Check returns an error that wraps the first violation, or nil if there has been none. A violation
// wraps ErrLostUpdate or ErrStaleRead.
func (cs *Counters) Check() error {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if len(cs.violations) == 0 {
		return nil
	}
	return fmt.Errorf("the first of %d violations: %w", len(cs.violations), cs.violations[0])
}

func (cs *Counters) report(violation error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.violations = append(cs.violations, violation)
}

// increment increments counter number i, and returns the error of the store. Only one client may
// increment each counter.
func (cs *Counters) increment(ctx context.Context, store Store, i int) error {
	c := cs.all[i]
	from := c.acknowledged()
	found, err := store.TestAndSet(ctx, c.Key, encodeCounter(from), encodeCounter(from+1))
	if err == nil {
		cs.recordIncrement(c, found)
	}
	return err
}

// read reads a random counter and records the result. It returns the error of the store.
func (cs *Counters) read(ctx context.Context, store Store, rng *rand.Rand) error {
	c := cs.Random(rng)
	floor := c.Floor()
	values, err := store.MultiGetOption(ctx, []string{c.Key})
	if err == nil {
		cs.RecordRead(c, floor, values[0], "a client")
	}
	return err
}

// recordIncrement records an acknowledged test-and-set, which found the given previous value.
func (cs *Counters) recordIncrement(c *Counter, found command.Option) {
	value := decodeCounter(found)
	c.mu.Lock()
	defer c.mu.Unlock()
	if value < c.acked {
		cs.report(fmt.Errorf("%w: %s was acknowledged at %d, but the next update found %d", ErrLostUpdate, c.Key, c.acked, value))
	}
	// The update finds the new value if an earlier attempt with an unknown outcome was executed.
	c.acked = max(c.acked+1, value)
}

// RecordRead records the result of a consistent read that was sent when c had the given floor.
func (cs *Counters) RecordRead(c *Counter, floor int64, result command.Option, reader string) {
	value := decodeCounter(result)
	if value < floor {
		cs.report(fmt.Errorf("%w: %s read %d from %s, which was known to be at least %d", ErrStaleRead, reader, value, c.Key, floor))
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = max(c.seen, value)
}

// Audit reads all counters, and records a violation for each counter that lacks an acknowledged
// increment. It returns an error only if the read fails.
func (cs *Counters) Audit(ctx context.Context, reader Store) error {
	var keys []string
	var acked []int64
	for _, c := range cs.all {
		keys = append(keys, c.Key)
		acked = append(acked, c.acknowledged())
	}
	values, err := reader.MultiGetOption(ctx, keys)
	if err != nil {
		return err
	}
	for i, key := range keys {
		if value := decodeCounter(values[i]); value < acked[i] {
			cs.report(fmt.Errorf("%w: %s was acknowledged at %d, but is now %d", ErrLostUpdate, key, acked[i], value))
		}
	}
	return nil
}

// encodeCounter represents 0 as an absent key, and other values in decimal.
func encodeCounter(value int64) command.Option {
	if value == 0 {
		return command.None
	}
	return command.Some(strconv.AppendInt(nil, value, 10))
}

// decodeCounter returns 0 for a malformed value, so that all increments count as lost.
func decodeCounter(o command.Option) int64 {
	value, err := strconv.ParseInt(string(o.Bytes), 10, 64)
	if err != nil {
		return 0
	}
	return value
}
