//go:build e2e

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

var (
	errLostUpdate = errors.New("lost update")
	errStaleRead  = errors.New("stale read")
)

// counter is a key that a single client increments from n to n+1 with a test-and-set. Such an
// update has no effect if it is repeated or executed late, so the value never decreases. A read
// that returns less than was known before it was sent is therefore stale, or an update was lost.
type counter struct {
	key string

	mu    sync.Mutex
	acked int64 // the highest value whose update was acknowledged
	seen  int64 // the highest value that a read has returned
}

func (c *counter) acknowledged() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.acked
}

// floor returns the lowest value that a read may return if it is sent now.
func (c *counter) floor() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return max(c.acked, c.seen)
}

// counters holds the counters of a workload and the violations that they have revealed. It is safe
// for concurrent use.
type counters struct {
	all []*counter

	mu         sync.Mutex
	violations []error
}

func newCounters(n int) *counters {
	cs := &counters{}
	for i := range n {
		cs.all = append(cs.all, &counter{key: "counter/" + strconv.Itoa(i)})
	}
	return cs
}

func (cs *counters) random(rng *rand.Rand) *counter {
	return cs.all[rng.IntN(len(cs.all))]
}

// check returns an error that wraps the first violation, or nil if there has been none. A violation
// wraps errLostUpdate or errStaleRead.
func (cs *counters) check() error {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if len(cs.violations) == 0 {
		return nil
	}
	return fmt.Errorf("the first of %d violations: %w", len(cs.violations), cs.violations[0])
}

func (cs *counters) report(violation error) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.violations = append(cs.violations, violation)
}

// recordIncrement records an acknowledged test-and-set, which found the given previous value.
func (cs *counters) recordIncrement(c *counter, found command.Option) {
	value := decodeCounter(found)
	c.mu.Lock()
	defer c.mu.Unlock()
	if value < c.acked {
		cs.report(fmt.Errorf("%w: %s was acknowledged at %d, but the next update found %d", errLostUpdate, c.key, c.acked, value))
	}
	// The update finds the new value if an earlier attempt with an unknown outcome was executed.
	c.acked = max(c.acked+1, value)
}

// recordRead records the result of a consistent read that was sent when c had the given floor.
func (cs *counters) recordRead(c *counter, floor int64, result command.Option, reader string) {
	value := decodeCounter(result)
	if value < floor {
		cs.report(fmt.Errorf("%w: %s read %d from %s, which was known to be at least %d", errStaleRead, reader, value, c.key, floor))
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen = max(c.seen, value)
}

// audit reads all counters, and records a violation for each one that lacks an acknowledged
// increment. It returns an error only if the read fails.
func (cs *counters) audit(ctx context.Context, reader *client.Client) error {
	var keys []string
	var acked []int64
	for _, c := range cs.all {
		keys = append(keys, c.key)
		acked = append(acked, c.acknowledged())
	}
	values, err := reader.MultiGetOption(ctx, keys)
	if err != nil {
		return err
	}
	for i, key := range keys {
		if value := decodeCounter(values[i]); value < acked[i] {
			cs.report(fmt.Errorf("%w: %s was acknowledged at %d, but is now %d", errLostUpdate, key, acked[i], value))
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
