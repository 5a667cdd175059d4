package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The pauses between attempts: none, then doubling from the least to the most,
// each with a jitter of half of it.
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
	d = d/2 + time.Duration(rand.Int64N(int64(d)))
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

// request is one call's request, encoded.
type request struct {
	op        wire.Op
	key       string
	frame     []byte
	update    bool
	exclusive bool // its failure closes the connection: nothing else may travel with it
	stalls    int  // of a read: how often a node was silent for the stall time-out
}

// timeout is how long a node may take for r; 0: as long as the context allows. What is
// large takes a slow link a while, and an order like a checkpoint the node.
func (r *request) timeout(answer time.Duration) time.Duration {
	switch {
	case r.update:
		return answer + time.Duration(len(r.frame)/minBytesPerSecond)*time.Second
	case r.exclusive:
		return 20 * answer
	default:
		return 0 // a read goes elsewhere
	}
}

// minBytesPerSecond is how many bytes a second a link carries at least.
const minBytesPerSecond = 128 << 10

// errSilent: the node may be frozen, or its machine gone.
var errSilent = errors.New("the node doesn't answer")

// send sends r to a node and waits for the answer, but not for ever: nobody may tell this
// end that the other one is gone.
func (r *request) send(ctx context.Context, n *node) (reply wire.Reply, at string, sent bool, err error) {
	patience := r.timeout(n.client.cfg.AnswerTimeout)
	if patience == 0 {
		return r.sendOn(ctx, n)
	}
	limited, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	reply, at, sent, err = r.sendOn(limited, n)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w for %v", errSilent, patience)
	}
	return reply, at, sent, err
}

// sendOn sends r on the connection that it belongs on.
func (r *request) sendOn(ctx context.Context, n *node) (reply wire.Reply, at string, sent bool, err error) {
	if r.exclusive {
		reply, sent, err = n.sendExclusive(ctx, r.op, r.frame)
		return reply, n.name, sent, err
	}
	if r.stalls > 0 && !r.update {
		reply, at, err = n.resendSlowRead(ctx, r)
		return reply, at, true, err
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

// countStall makes the next try more patient if the node said nothing for too long: it may
// be dead, or the read takes it longer than that.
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
		if err != nil {
			return wire.Reply{}, c.failCall(&s, why, err)
		}
		if m == nil {
			why = ErrNoMaster
			continue
		}
		s.attempts++
		reply, at, sent, err := r.send(ctx, m)
		switch {
		case err == nil && reply.Err == nil:
			return reply, nil
		case err == nil && mayRetry(reply.Err.Code, r.update):
			s.recordFailure(at, reply.Err)
			c.followRedirect(m, reply.Err)
		case err == nil:
			return reply, s.refused(at, reply.Err)
		case sent && r.update:
			if !errors.Is(err, errRetired) && ctx.Err() == nil {
				c.finder.forget(m)
			}
			return reply, c.failCall(&s, ErrOutcomeUnknown, fmt.Errorf("%s: %w", at, err))
		default:
			s.recordFailure(at, err)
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

// followRedirect goes where a node that refused points to.
func (c *Client) followRedirect(from *node, e *command.Error) {
	if e.Code == command.CodeMaxConnections {
		return // too busy: the same node is asked again
	}
	c.finder.forget(from)
	if to := c.directory.named(e.Message); to != nil && to != from {
		c.finder.hint(to)
	}
}

// master returns the master as far as known, or asks for it once. Neither a node
// nor an error: there is none now.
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
	return round.master, nil
}

// onAny sends a read to one node after another, the one that served last first.
// Nodes that are not fresh enough are asked once each.
func (c *Client) onAny(ctx context.Context, r request) (wire.Reply, error) {
	s := attemptLog{op: r.op, key: r.key}
	for n := 0; ; n++ {
		if err := c.backOff(ctx, n); err != nil {
			return wire.Reply{}, c.failCall(&s, ErrUnavailable, err)
		}
		var stale error
		for nd := range c.localNodes {
			s.attempts++
			reply, at, _, err := r.send(ctx, nd)
			if err == nil {
				c.directory.startPolling(nd)
			}
			switch {
			case err == nil && reply.Err == nil:
				c.localReadNode.Store(nd)
				return reply, nil
			case err == nil && reply.Err.Code == command.CodeInconsistentRead:
				stale = s.refused(at, reply.Err)
			case err == nil && !mayRetry(reply.Err.Code, false):
				return reply, s.refused(at, reply.Err)
			case err == nil:
				s.recordFailure(at, reply.Err)
			default:
				s.recordFailure(at, err)
				r.countStall(err)
			}
			if ctx.Err() != nil {
				break
			}
		}
		if stale != nil {
			return wire.Reply{}, stale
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
		reply, at, _, err := r.send(ctx, n)
		switch {
		case err == nil && reply.Err == nil:
			return reply, nil
		case err == nil:
			return reply, s.refused(at, reply.Err)
		case errors.Is(err, errRetired) && s.attempts < 10:
		default:
			s.recordFailure(at, err)
			return reply, c.failCall(&s, ErrUnavailable, ctx.Err())
		}
	}
}

// failCall ends a call; one whose Client was closed says so.
func (c *Client) failCall(s *attemptLog, kind, cause error) error {
	if c.ctx.Err() != nil {
		if kind == ErrOutcomeUnknown {
			return s.fail(kind, ErrClosed)
		}
		return s.fail(ErrClosed, nil)
	}
	return s.fail(kind, cause)
}
