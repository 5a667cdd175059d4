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

// The delay between attempts starts at minBackoff and doubles up to maxBackoff, with ±50% jitter.
const (
	minBackoff = 20 * time.Millisecond
	maxBackoff = time.Second
)

// backOff sleeps before attempt n, counting from 0. The first attempt is not delayed. It returns an
// error if ctx is done or the Client is closed during the wait.
func (c *Client) backOff(ctx context.Context, n int) error {
	if n == 0 {
		return ctx.Err()
	}
	return c.sleep(ctx, min(minBackoff<<min(n-1, 10), maxBackoff))
}

// electionWait paces the discovery rounds of one call while the cluster has no master. The delay is
// a sixteenth of the time waited so far, within the limits of the backoff. A delay that doubled
// would add up to the length of the election again before the call found the new master.
type electionWait struct{ began time.Time }

// pause sleeps after a round that found no master. It returns the same errors as backOff.
func (w *electionWait) pause(ctx context.Context, c *Client) error {
	if w.began.IsZero() {
		w.began = time.Now()
	}
	return c.sleep(ctx, min(max(time.Since(w.began)/16, minBackoff), maxBackoff))
}

// sleep waits for d with ±50% jitter, or until ctx is done or the Client is closed.
func (c *Client) sleep(ctx context.Context, d time.Duration) error {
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

// lockedSource makes a rand.Source safe for concurrent use.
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

// request is an encoded request, together with the state needed to route and retry it.
type request struct {
	op    wire.Op
	key   string
	frame []byte
	// update is true if the request modifies the store. An update is retried only if it is certain
	// not to have been executed.
	update bool
	// exclusive is true if the request needs a connection of its own, because it may be slow or its
	// failure may close the connection.
	exclusive  bool
	affinity   affinity
	stalls     int // number of attempts that hit the stall timeout
	rejections int // number of attempts whose token was rejected
}

// timeout returns how long to wait for the response to r, or 0 if only the context limits the wait.
// Large updates get extra time for transmission over a slow link, and exclusive commands get extra
// time for slow operations such as a checkpoint.
func (r *request) timeout(base time.Duration) time.Duration {
	switch {
	case r.update:
		return base + time.Duration(len(r.frame)/minBytesPerSecond)*time.Second
	case r.exclusive:
		return 20 * base
	default:
		return 0 // reads are covered by the stall timeout
	}
}

// minBytesPerSecond is the lowest network throughput assumed when computing the timeout of an
// update.
const minBytesPerSecond = 128 << 10

// errNoResponse indicates that a request timed out, for example because the node is hung or its
// machine is down.
var errNoResponse = errors.New("the node did not respond")

// send sends r to node n and waits for the response. The wait is limited by r.timeout, because a
// machine that loses power never closes its connections. If sent is true, r may have been executed.
func (r *request) send(ctx context.Context, n *node) (reply wire.Reply, endpoint string, sent bool, err error) {
	timeout := r.timeout(n.client.cfg.ResponseTimeout)
	if timeout == 0 {
		return r.sendOn(ctx, n)
	}
	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	reply, endpoint, sent, err = r.sendOn(limited, n)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		err = fmt.Errorf("%w within %v", errNoResponse, timeout)
	}
	return reply, endpoint, sent, err
}

// sendOn sends r to node n, using a dedicated connection or one from the read or update pool as
// appropriate.
func (r *request) sendOn(ctx context.Context, n *node) (reply wire.Reply, endpoint string, sent bool, err error) {
	if r.exclusive {
		reply, sent, err = n.sendExclusive(ctx, r)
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
	conn, err := p.get(ctx, r.affinity)
	if err != nil {
		return reply, n.name, false, err
	}
	reply, sent, err = r.do(ctx, conn)
	return reply, conn.endpoint, sent, err
}

// maxRejections is how often a call is repeated with another token. Each connection of a pool may have an old one,
// and the password may be set again meanwhile. The limit ends a call whose login is at another cluster.
const maxRejections = 8

// do sends r on c, like conn.do. If the node rejects the token of c and the Client's login provides another one, it
// retires c and returns errRetired, so that the caller repeats r on a new connection. A denied update was not executed.
func (r *request) do(ctx context.Context, c *conn) (reply wire.Reply, sent bool, err error) {
	reply, sent, err = c.do(ctx, r.op, r.frame, r.affinity)
	if err != nil {
		return reply, sent, err
	}
	err = c.node.client.replaceToken(ctx, reply.Err, c.token, &r.rejections)
	switch {
	case err == nil:
		return reply, sent, nil
	case err != errRetired:
	case c.stall == stallCloses:
		c.end(errRetired) // the pending reads are repeated too, because a busy connection would never drain
	default:
		c.drain()
	}
	return wire.Reply{}, false, err
}

// replaceToken handles the error response, if any, to a call on a connection with the given token. rejections
// counts the attempts of that call whose token was rejected.
//
// It returns errRetired if the call should be repeated with a new token, and another error if the login has failed
// for now. It returns nil if the response is final. If a login has failed for good, it adds the reason to the response.
func (c *Client) replaceToken(ctx context.Context, response *command.Error, token string, rejections *int) error {
	if c.cfg.Login == nil || *rejections >= maxRejections || !rejectsToken(response, token) {
		return nil
	}
	switch err := c.cfg.Login.replace(ctx, token); {
	case err == nil:
		*rejections++
		return errRetired
	case Retryable(err):
		return err
	case err != errSameToken:
		response.Message += fmt.Sprintf(" (%v)", err)
	}
	return nil
}

// countStall records a stalled attempt, which doubles the stall timeout of the next one. Without
// this, a read that legitimately takes longer than the timeout would be retried forever.
func (r *request) countStall(err error) {
	if errors.Is(err, errStalled) {
		r.stalls++
	}
}

// onMaster sends r to the current master. It retries until r gets a final response, a retry would
// be unsafe, or ctx is done.
func (c *Client) onMaster(ctx context.Context, r request) (wire.Reply, error) {
	s := attemptLog{op: r.op, key: r.key}
	why := ErrNoMaster // the error to report if ctx expires
	r.affinity = masterNode
	if err := c.awaitEndpoints(ctx, &s, why); err != nil {
		return wire.Reply{}, err
	}
	for n := 0; ; n++ {
		if err := c.backOff(ctx, n/2); err != nil { // halve the count so that the first retry is not delayed
			return wire.Reply{}, c.failCall(&s, why, err)
		}
		m, err := c.master(ctx, &s)
		for election := (electionWait{}); m == nil && err == nil; {
			why = ErrNoMaster
			err = election.pause(ctx, c)
			if err == nil {
				m, err = c.master(ctx, &s)
			}
		}
		if errors.Is(err, ErrTLS) || errors.Is(err, ErrWrongCluster) {
			return wire.Reply{}, err
		}
		if err != nil {
			return wire.Reply{}, c.failCall(&s, why, err)
		}
		s.attempts++
		reply, endpoint, sent, err := r.send(ctx, m)
		switch {
		case err == nil && reply.Err == nil:
			return reply, nil
		case err == nil && mayRetry(reply.Err.Code, r.update):
			s.recordFailure(endpoint, reply.Err)
			c.followRedirect(m, reply.Err)
		case err == nil && r.update && reply.Err.Code == command.CodeUnknownFailure:
			// A node also uses this code if it has executed the update, but cannot read its result.
			return reply, s.responded(ErrOutcomeUnknown, endpoint, reply.Err)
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
			if sent { // the read reached the master, so the master is slow rather than missing
				why = ErrUnavailable
			}
			if !errors.Is(err, errRetired) {
				c.finder.forget(m)
			}
		}
	}
}

// mayRetry reports whether a request that failed with the given code may be sent again, either
// because the node did not execute it or because it is a read.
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

// followRedirect updates the cached master after node from has rejected a request with e. For
// CodeNotMaster, the error message is usually the name of the actual master, which becomes the
// target of the next attempt.
func (c *Client) followRedirect(from *node, e *command.Error) {
	if e.Code == command.CodeMaxConnections || e.Message == wire.MsgBusy {
		return // the master is busy, so retry on the same node
	}
	c.finder.forget(from)
	// A node never redirects to itself, so a different node must be listening at this address.
	if e.Code == command.CodeNotMaster && e.Message == from.name {
		from.nextAddress()
	}
	if to := c.directory.named(e.Message); to != nil && to != from {
		c.finder.hint(to)
	}
}

// master returns the cached master, or runs one round of discovery if there is none. It returns nil
// and no error if the round finds no master.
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
	if round.master == nil {
		return nil, s.misconfigured(round.failures)
	}
	return round.master, nil
}

// onAny sends a read to each node in turn until one serves it. It starts with the node that served
// the previous local read. If all nodes fail and at least one is too stale, onAny returns ErrStale
// instead of trying them again.
func (c *Client) onAny(ctx context.Context, r request) (wire.Reply, error) {
	s := attemptLog{op: r.op, key: r.key}
	r.affinity = anyNode
	if err := c.awaitEndpoints(ctx, &s, ErrUnavailable); err != nil {
		return wire.Reply{}, err
	}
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
			case err == nil && !mayRetry(reply.Err.Code, false) && !fromWitness(reply.Err):
				return reply, s.refused(endpoint, reply.Err)
			case err == nil:
				s.recordFailure(endpoint, reply.Err)
			default:
				s.recordFailure(endpoint, err)
				r.countStall(err)
				if errors.Is(err, context.DeadlineExceeded) {
					// Otherwise reads with short deadlines would keep waiting for a node that is
					// replaying its log.
					c.avoidForLocalReads(nd)
				}
			}
			if ctx.Err() != nil {
				break
			}
		}
		if stale != nil {
			return wire.Reply{}, stale
		}
		if err := s.misconfigured(s.failures); err != nil {
			return wire.Reply{}, err
		}
		c.endpoints.refresh()
	}
}

// fromWitness reports whether e is the response of a witness to a read.
func fromWitness(e *command.Error) bool {
	return e.Code == command.CodeNotSupported && e.Message == wire.MsgOnWitness
}

// avoidForLocalReads makes the next local read start with another node than n, if there is one.
func (c *Client) avoidForLocalReads(n *node) {
	for _, other := range c.directory.readers() {
		if other != n {
			c.localReadNode.CompareAndSwap(n, other)
			return
		}
	}
}

// localNodes yields the candidate nodes for a read that does not require the master, in order of
// preference.
func (c *Client) localNodes(yield func(*node) bool) {
	first := c.localReadNode.Load()
	if first == nil || first.removed.Load() || first.suspected.Load() {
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

// onNode sends r to the named node, without failing over to any other node. If name is empty, onNode is the same as
// onMaster.
func (c *Client) onNode(ctx context.Context, name string, r request) (wire.Reply, error) {
	if name == "" {
		return c.onMaster(ctx, r)
	}
	s := attemptLog{op: r.op}
	if err := c.awaitEndpoints(ctx, &s, ErrUnavailable); err != nil {
		return wire.Reply{}, err
	}
	n := c.directory.lookUp(ctx, name)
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

// failCall returns the error for a failed call. If the Client has been closed, the error wraps
// ErrClosed.
func (c *Client) failCall(s *attemptLog, kind, cause error) error {
	if c.ctx.Err() != nil {
		if kind == ErrOutcomeUnknown {
			return s.fail(kind, ErrClosed)
		}
		return s.fail(ErrClosed, nil)
	}
	c.endpoints.recordForeign(s)
	return s.fail(kind, cause)
}
