// Package election is an example of leader election among several instances of an application.
//
// The leader increments a counter periodically. If a candidate sees no change in the counter for a
// full period, measured on its own clock, it takes over with a conditional update. The leader steps
// down before that can happen, slightly less than one period after it sent its last successful
// renewal.
//
// This scheme assumes that clocks run at about the same rate and that the leader's process is not
// paused. If those assumptions do not hold, use the term as a fencing token, as the lock example
// does.
package election

import (
	"context"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Candidate is a participant in a leader election.
type Candidate struct {
	Client *client.Client
	Key    string        // key that stores the record "TERM LEADER COUNTER"
	Name   string        // must be unique and contain no white space
	Period time.Duration // leadership timeout, which must be the same for all candidates
}

// record is the decoded value of the election key.
type record struct {
	term    int
	leader  string
	counter int
}

func (r record) value() client.Option {
	return client.Some(fmt.Appendf(nil, "%d %s %d", r.term, r.leader, r.counter))
}

func parse(value client.Option) (r record) {
	// An absent value yields the zero record.
	_, _ = fmt.Sscan(string(value.Bytes), &r.term, &r.leader, &r.counter)
	return r
}

// Lead blocks until the candidate is elected, and then calls work with a context that is canceled
// when the leadership ends. Each leader has a higher term than its predecessor.
//
// Lead returns nil when work returns, or if the leadership expired before work could be called. It
// returns an error if the key cannot be read, for example because ctx is done.
func (c *Candidate) Lead(ctx context.Context, work func(ctx context.Context, term int)) error {
	mine, sent, err := c.win(ctx)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	end := time.AfterFunc(c.left(sent), stop)
	defer end.Stop()
	go c.renew(ctx, mine, func(sent time.Time) { end.Reset(c.left(sent)) })
	// Skip the work if the response arrived so late that the leadership has already expired.
	if c.left(sent) > 0 {
		work(ctx, mine.term)
	}
	return nil
}

// left returns how much longer the candidate may act as leader, given the time at which it sent its
// last successful update. A tenth of the period is reserved as a margin for clock drift.
func (c *Candidate) left(sent time.Time) time.Duration { return c.Period*9/10 - time.Since(sent) }

// win waits until the key is absent or has not changed for one period, and then claims the
// leadership. It returns the record that it wrote and the time at which it sent the write.
func (c *Candidate) win(ctx context.Context) (mine record, sent time.Time, err error) {
	seen := client.None
	since := time.Time{}
	for ; ; time.Sleep(c.Period / 8) {
		now, err := c.Client.MultiGetOption(ctx, []string{c.Key})
		if err != nil {
			return mine, sent, err
		}
		if !now[0].Equal(seen) {
			seen = now[0]
			since = time.Now()
		}
		if time.Since(since) < c.Period {
			continue
		}
		mine = record{term: parse(seen).term + 1, leader: c.Name}
		sent = time.Now()
		if before, err := c.Client.TestAndSet(ctx, c.Key, seen, mine.value()); err == nil && before.Equal(seen) {
			return mine, sent, nil
		}
	}
}

// renew increments the counter periodically until ctx is done or another candidate has taken over.
// After each successful renewal, it calls renewed with the time at which the request was sent.
func (c *Candidate) renew(ctx context.Context, mine record, renewed func(sent time.Time)) {
	for time.Sleep(c.Period / 4); ctx.Err() == nil; time.Sleep(c.Period / 4) {
		next := record{mine.term, mine.leader, mine.counter + 1}
		sent := time.Now()
		before, err := c.Client.TestAndSet(ctx, c.Key, mine.value(), next.value())
		switch found := parse(before); {
		case err != nil:
		case found == mine:
			mine = next
			renewed(sent)
		case found.term == mine.term:
			// An earlier renewal with an unknown outcome was applied.
			mine = found
		default:
			return
		}
	}
}
