// Package election is a recipe: of some programs one leads at a time.
//
// The leader renews a counter. A candidate that has seen the counter stand still for the period, on its own
// clock, takes over with a conditional update. The leader stops by its own clock before that can happen: a
// period after it has sent its last renewal that succeeded. This rests on clocks that run at about the same
// rate, and on a leader that isn't paused. Where that isn't enough, use the term as package lock uses its token.
package election

import (
	"context"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// Candidate takes part in one election.
type Candidate struct {
	Client *client.Client
	Key    string        // its value is "TERM LEADER COUNTER"
	Name   string        // one word, and unique
	Period time.Duration // the same for all candidates
}

// record is the value of the key.
type record struct {
	term    int
	leader  string
	counter int
}

func (r record) value() client.Option {
	return client.Some(fmt.Appendf(nil, "%d %s %d", r.term, r.leader, r.counter))
}

func parse(value client.Option) (r record) {
	_, _ = fmt.Sscan(string(value.Bytes), &r.term, &r.leader, &r.counter) // none is the zero record
	return r
}

// Lead waits until the candidate is elected, and calls work, whose context ends with the leadership.
// Each leader has a higher term than the one before.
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
	if c.left(sent) > 0 { // else the answer has come too late
		work(ctx, mine.term)
	}
	return nil
}

// left is how long an update that was sent at that time keeps others from taking over, less a tenth of the
// period for clocks that differ.
func (c *Candidate) left(sent time.Time) time.Duration { return c.Period*9/10 - time.Since(sent) }

// win waits until the key is absent or has stood still for the period, and takes it over. It returns what
// it has written, and when it has sent that.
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

// renew counts up until ctx ends or another candidate has taken over, and tells of each renewal that has succeeded.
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
		case found.term == mine.term: // a renewal of unknown outcome has happened
			mine = found
		default:
			return
		}
	}
}
