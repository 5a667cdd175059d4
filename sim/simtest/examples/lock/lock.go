// Package lock is a recipe: a lock with a fencing token.
//
// The store knows no time. The holder renews a counter, and a waiter that has seen the counter stand still
// for the period, on its own clock, takes over with a conditional update. So a holder that is slow or cut
// off loses the lock without knowing it. The lock alone keeps nobody out: each holder has a higher token
// than the one before, and whatever it writes to must refuse a lower one. Held.Fenced does so for the store.
package lock

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Lock is one owner's handle of a lock.
type Lock struct {
	client          *client.Client
	holder, counter string // keys; the value of holder is "TOKEN OWNER", or "TOKEN" while the lock is free
	owner           string
	period          time.Duration
}

// New returns a handle of the lock at key. owner is one word, and unique; period is the same for all.
func New(c *client.Client, key, owner string, period time.Duration) *Lock {
	return &Lock{client: c, holder: key + "/holder", counter: key + "/counter", owner: owner, period: period}
}

// Held is the lock from Acquire to Release, or to the moment at which another owner takes it over.
type Held struct {
	Token int // higher than that of every earlier holder

	lock  *Lock
	value []byte // of the key holder
	stop  context.CancelFunc
}

// Acquire waits for the lock, and keeps renewing it until Release, or until ctx ends.
func (l *Lock) Acquire(ctx context.Context) (*Held, error) {
	var seen []client.Option // holder and counter
	var since time.Time
	for ; ; time.Sleep(l.period / 8) {
		now, err := l.client.MultiGetOption(ctx, []string{l.holder, l.counter})
		if err != nil {
			return nil, err
		}
		if !slices.EqualFunc(now, seen, client.Option.Equal) {
			seen = now
			since = time.Now()
		}
		token, owner := parse(seen[0])
		if owner != "" && time.Since(since) < l.period {
			continue
		}
		mine := fmt.Appendf(nil, "%d %s", token+1, l.owner)
		take := client.NewSequence().Assert(l.holder, seen[0]).Assert(l.counter, seen[1]).Set(l.holder, mine)
		if l.client.Apply(ctx, take) == nil { // after an unknown outcome the lock may be taken for a period, in which nobody uses it
			return l.hold(ctx, token+1, mine), nil
		}
	}
}

func parse(holder client.Option) (token int, owner string) {
	_, _ = fmt.Sscan(string(holder.Bytes), &token, &owner) // what is missing stays zero
	return token, owner
}

// hold starts to renew the counter.
func (l *Lock) hold(ctx context.Context, token int, value []byte) *Held {
	h := &Held{Token: token, lock: l, value: value}
	ctx, h.stop = context.WithCancel(ctx)
	go func() {
		for n := 1; ; n++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(l.period / 3):
				_ = l.client.Apply(ctx, h.Fenced().Set(l.counter, []byte(strconv.Itoa(n)))) // the next one may get through
			}
		}
	}()
	return h
}

// Fenced begins a sequence that fails with client.ErrAssertionFailed unless the lock is still held.
func (h *Held) Fenced() *client.Sequence {
	return client.NewSequence().Assert(h.lock.holder, client.Some(h.value))
}

// Release frees the lock. If that fails, the next owner waits for a period.
func (h *Held) Release(ctx context.Context) error {
	h.stop()
	return h.lock.client.Apply(ctx, h.Fenced().Set(h.lock.holder, []byte(strconv.Itoa(h.Token))))
}
