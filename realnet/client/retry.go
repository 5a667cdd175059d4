package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The pause between attempts doubles from minBackoff to maxBackoff, with a jitter of ±50 %.
const (
	minBackoff = 20 * time.Millisecond
	maxBackoff = time.Second
)

// backOff waits before attempt number n (from 0), or until the call must end.
func (c *Client) backOff(ctx context.Context, n int) error {
	if n == 0 {
		return ctx.Err()
	}
	d := min(minBackoff<<min(n-1, 10), maxBackoff)
	d = d/2 + time.Duration(c.random.Int64N(int64(d)))
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-c.ctx.Done():
		return ErrClosed
	}
}

// lockedSource lets many goroutines draw from one source.
type lockedSource struct {
	mu      sync.Mutex
	numbers rand.Source
}

// Uint64 implements rand.Source.
func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.numbers.Uint64()
}

// request is one call's request, encoded.
type request struct {
	op        wire.Op
	key       string
	frame     []byte
	update    bool // it changes the state, so it is retried only if it certainly was not executed
	exclusive bool // it needs a connection to itself: it may take long, or its failure closes the connection
	stalls    int  // how many attempts of this read ran into the stall time-out
}

// timeout returns how long a node may take to answer r; 0: as long as the context allows. A large
// update gets time to cross a slow link, an exclusive command time for work such as a checkpoint.
func (r *request) timeout(answer time.Duration) time.Duration {
	switch {
	case r.update:
		return answer + time.Duration(len(r.frame)/minBytesPerSecond)*time.Second
	case r.exclusive:
		return 20 * answer
	default:
		return 0 // the stall time-out sends a read to another node
	}
}

// minBytesPerSecond is how many bytes a second a link carries at least.
const minBytesPerSecond = 128 << 10

// errSilent says that a request timed out: the node may hang, or its machine may be down.
var errSilent = errors.New("the node doesn't answer")

// send sends r to a node and waits for the answer, for r.timeout at most: a machine that has lost
// power never closes its connections. If sent is true, r may have been executed.
func (r *request) send(ctx context.Context, n *node) (reply wire.Reply, endpoint string, sent bool, err error) {
	timeout := r.timeout(n.client.cfg.AnswerTimeout)
	if timeout == 0 {
		return r.sendOn(ctx, n)
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reply, endpoint, sent, err = r.sendOn(limited, n)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w for %v", errSilent, timeout)
	}
	return reply, endpoint, sent, err
}

// sendOn picks the connection for r (exclusive, or from the read or update pool) and sends r.
func (r *request) sendOn(ctx context.Context, n *node) (reply wire.Reply, endpoint string, sent bool, err error) {
	if r.exclusive {
		reply, sent, err = n.sendExclusive(ctx, r.op, r.frame)
		return reply, n.name, sent, err
	}
	if r.stalls > 0 && !r.update {
		reply, endpoint, err = n.resendSlowRead(ctx, r)
		return reply, endpoint, true, err
	}
	p := &n.reads
	if r.update {
		p = &n.updates
	}
	conn, err := p.get(ctx)
	if err != nil {
		return reply, n.name, false, err
	}
	reply, sent, err = conn.do(ctx, r.op, r.frame)
	return reply, conn.endpoint, sent, err
}

// countStall doubles the stall time-out of the next attempt if this one stalled. Otherwise a read
// that really takes longer than the time-out would be retried for ever.
func (r *request) countStall(err error) {
	if errors.Is(err, errStalled) {
		r.stalls++
	}
}

// onMaster sends r to the master, wherever it is, until it is answered, can't be
// repeated, or the context ends.
func (c *Client) onMaster(ctx context.Context, r request) (wire.Reply, error) {
	s := attemptLog{op: r.op, key: r.key}
	why := ErrNoMaster // should the time run out now
	for n := 0; ; n++ {
		if err := c.backOff(ctx, n/2); err != nil { // the first hint is followed at once
			return wire.Reply{}, c.failCall(&s, why, err)
		}
		m, err := c.master(ctx, &s)
		if errors.Is(err, ErrTLS) {
			return wire.Reply{}, err
		}
		if err != nil {
			return wire.Reply{}, c.failCall(&s, why, err)
		}
		if m == nil {
			why = ErrNoMaster
			continue
		}
		s.attempts++
		reply, endpoint, sent, err := r.send(ctx, m)
		switch {
		case err == nil && reply.Err == nil:
			return reply, nil
		case err == nil && mayRetry(reply.Err.Code, r.update):
			s.recordFailure(endpoint, reply.Err)
			c.followRedirect(m, reply.Err)
		case err == nil:
			return reply, s.refused(endpoint, reply.Err)
		case sent && r.update:
			if !errors.Is(err, errRetired) && ctx.Err() == nil {
				c.finder.forget(m)
			}
			return reply, c.failCall(&s, ErrOutcomeUnknown, fmt.Errorf("%s: %w", endpoint, err))
		default:
			s.recordFailure(endpoint, err)
			r.countStall(err)
			if sent { // a read that the master got: it is there, and slow
				why = ErrUnavailable
			}
			if !errors.Is(err, errRetired) {
				c.finder.forget(m)
			}
		}
	}
}

// mayRetry reports whether a request that was answered with code may be sent
// again, here or elsewhere: the node did nothing, or it was a read.
func mayRetry(code command.Code, update bool) bool {
	switch code {
	case command.CodeNotMaster, command.CodeMaxConnections:
		return true
	case command.CodeGoingDown, command.CodeNoLongerMaster:
		return !update
	default:
		return false
	}
}

// followRedirect forgets a master that refused a request, and adopts the node that the refusal
// names. In Arakoon's protocol the message of CodeNotMaster is the master's name.
func (c *Client) followRedirect(from *node, e *command.Error) {
	if e.Code == command.CodeMaxConnections {
		return // too busy: the same node is asked again
	}
	c.finder.forget(from)
	if e.Code == command.CodeNotMaster && e.Message == from.name { // no node says that of itself: another one is at its address
		from.nextAddress()
	}
	if to := c.directory.named(e.Message); to != nil && to != from {
		c.finder.hint(to)
	}
}

// master returns the known master, or runs one round to find it. It returns nil, nil if no node is
// master now.
func (c *Client) master(ctx context.Context, s *attemptLog) (*node, error) {
	if m := c.finder.known(); m != nil {
		return m, nil
	}
	round, err := c.finder.ask(ctx)
	if err != nil {
		return nil, err
	}
	for _, f := range round.failures {
		s.recordFailure(f.Endpoint, f.Err)
	}
	if round.master == nil && lockedOut(round.failures) {
		return nil, s.failTLS()
	}
	return round.master, nil
}

// onAny sends a read to one node after another, beginning with the node that served last. Nodes
// that are not fresh enough are asked once each.
func (c *Client) onAny(ctx context.Context, r request) (wire.Reply, error) {
	s := attemptLog{op: r.op, key: r.key}
	for n := 0; ; n++ {
		if err := c.backOff(ctx, n); err != nil {
			return wire.Reply{}, c.failCall(&s, ErrUnavailable, err)
		}
		var stale error
		for nd := range c.localNodes {
			s.attempts++
			reply, endpoint, _, err := r.send(ctx, nd)
			if err == nil {
				c.directory.startPolling(nd)
			}
			switch {
			case err == nil && reply.Err == nil:
				c.localReadNode.Store(nd)
				return reply, nil
			case err == nil && reply.Err.Code == command.CodeInconsistentRead:
				stale = s.refused(endpoint, reply.Err)
			case err == nil && !mayRetry(reply.Err.Code, false):
				return reply, s.refused(endpoint, reply.Err)
			case err == nil:
				s.recordFailure(endpoint, reply.Err)
			default:
				s.recordFailure(endpoint, err)
				r.countStall(err)
			}
			if ctx.Err() != nil {
				break
			}
		}
		if stale != nil {
			return wire.Reply{}, stale
		}
		if lockedOut(s.failures) {
			return wire.Reply{}, s.failTLS()
		}
	}
}

// localNodes yields the nodes to ask for a read that needs no master.
func (c *Client) localNodes(yield func(*node) bool) {
	first := c.localReadNode.Load()
	if first == nil || first.removed.Load() {
		c.localReadNode.CompareAndSwap(first, c.directory.readers()[0])
		first = c.localReadNode.Load()
	}
	if !yield(first) {
		return
	}
	for _, n := range c.directory.readers() {
		if n != first && !yield(n) {
			return
		}
	}
}

// onNode sends r to one node and nowhere else.
func (c *Client) onNode(ctx context.Context, name string, r request) (wire.Reply, error) {
	s := attemptLog{op: r.op}
	n := c.directory.named(name)
	if n == nil {
		return wire.Reply{}, s.fail(ErrUnknownNode, fmt.Errorf("node %q", name))
	}
	for {
		s.attempts++
		reply, endpoint, _, err := r.send(ctx, n)
		switch {
		case err == nil && reply.Err == nil:
			return reply, nil
		case err == nil:
			return reply, s.refused(endpoint, reply.Err)
		case errors.Is(err, errRetired) && s.attempts < 10:
		case isTLSMistake(err):
			s.recordFailure(endpoint, err)
			return reply, s.failTLS()
		default:
			s.recordFailure(endpoint, err)
			return reply, c.failCall(&s, ErrUnavailable, ctx.Err())
		}
	}
}

// failCall returns the error that ends a call. After Close it is, or wraps, ErrClosed.
func (c *Client) failCall(s *attemptLog, kind, cause error) error {
	if c.ctx.Err() != nil {
		if kind == ErrOutcomeUnknown {
			return s.fail(kind, ErrClosed)
		}
		return s.fail(ErrClosed, nil)
	}
	return s.fail(kind, cause)
}
