// Package lock is an example of a distributed lock with fencing tokens.
//
// Keys in the native key space do not expire, so the lock implements its own timeout. The holder
// increments a counter periodically. If a waiting client sees no change in the counter for a full
// period, measured on its own clock, it takes over the lock with a conditional update.
//
// A holder that is slow or disconnected can therefore lose the lock without noticing, so the lock
// alone does not guarantee mutual exclusion. Each holder gets a higher token than its predecessor,
// and the protected resource must reject writes that carry an outdated token. [Held.Fenced]
// provides this protection for writes to Arakoon itself.
package lock

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Lock is one owner's handle to a distributed lock.
type Lock struct {
	client *client.Client
	// holder and counter are the two keys of the lock. The value of holder is "TOKEN OWNER" while
	// the lock is held, and "TOKEN" while it is free.
	holder, counter string
	owner           string
	period          time.Duration
}

// New returns a handle to the lock that is stored under key. The owner name must be unique and must
// not contain white space. The period is the time after which an unresponsive holder loses the
// lock, and must be the same for all owners.
func New(c *client.Client, key, owner string, period time.Duration) *Lock {
	return &Lock{client: c, holder: key + "/holder", counter: key + "/counter", owner: owner, period: period}
}

// Held represents an acquired lock. It is valid until Release is called or another owner takes over
// the lock.
type Held struct {
	Token int // fencing token, greater than that of every earlier holder

	lock  *Lock
	value []byte // value that this owner wrote to the holder key
	stop  context.CancelFunc
}

// Acquire blocks until it has acquired the lock, and then renews the lock in the background until
// Release is called or ctx is done. It returns an error if it cannot read the lock, for example
// because ctx is done.
func (l *Lock) Acquire(ctx context.Context) (*Held, error) {
	var seen []client.Option // last observed values of the holder and counter keys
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
		// If the outcome is unknown, this owner may have acquired the lock without knowing it. That
		// is safe: the lock then stays unused for one period and expires.
		if l.client.Apply(ctx, take) == nil {
			return l.hold(ctx, token+1, mine), nil
		}
	}
}

func parse(holder client.Option) (token int, owner string) {
	_, _ = fmt.Sscan(string(holder.Bytes), &token, &owner) // missing fields keep their zero values
	return token, owner
}

// hold returns a Held and starts a goroutine that renews the lock three times per period.
func (l *Lock) hold(ctx context.Context, token int, value []byte) *Held {
	h := &Held{Token: token, lock: l, value: value}
	ctx, h.stop = context.WithCancel(ctx)
	go func() {
		for n := 1; ; n++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(l.period / 3):
				// A failed renewal is ignored, because the next one may succeed before the lock
				// expires.
				_ = l.client.Apply(ctx, h.Fenced().Set(l.counter, []byte(strconv.Itoa(n))))
			}
		}
	}()
	return h
}

// Fenced returns a new sequence (an atomic transaction) that fails with [client.ErrAssertionFailed]
// if the lock is no longer held. Add the writes that the lock protects to this sequence.
func (h *Held) Fenced() *client.Sequence {
	return client.NewSequence().Assert(h.lock.holder, client.Some(h.value))
}

// Release stops renewing the lock and frees it. If Release fails, the next owner has to wait one
// period for the lock to expire.
func (h *Held) Release(ctx context.Context) error {
	h.stop()
	return h.lock.client.Apply(ctx, h.Fenced().Set(h.lock.holder, []byte(strconv.Itoa(h.Token))))
}
