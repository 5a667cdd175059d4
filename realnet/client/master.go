package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// finder discovers the master by sending WHO_MASTER to all nodes in parallel. Like the original
// Arakoon clients, it accepts a node as the master only if that node reports itself as the master.
type finder struct {
	client *Client

	mu              sync.Mutex
	master          *node  // the cached master, or nil
	round           *round // the discovery round in progress, or nil
	lastRoundFailed bool   // the last round found no master
}

// round is one round of master discovery, in which WHO_MASTER is sent to all nodes. It is shared by
// all calls that need the master while it runs.
//
// While the round waits for a silent node, it repeats the request to the nodes that have responded.
// Otherwise a frozen master would hide the election of its successor until the request timed out.
type round struct {
	done     chan struct{} // closed once master and failures are final
	master   *node
	failures []Failure

	// afterFailure is true if the previous round found no master. In that case this round also
	// refreshes the membership.
	afterFailure bool
	replies      chan masterReply
	// asked has an entry for each node that this round has contacted. The value is true until the
	// node's first request completes.
	asked     map[*node]bool
	responded []*node
	repeat    []*node // the nodes that have responded and have no request in flight
	failed    []*node // the node of each element of failures
}

// known returns the cached master, or nil if there is none or it is suspected. An update that is
// held back from a frozen master can still be sent to its successor.
func (f *finder) known() *node {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.master == nil || f.master.suspected.Load() {
		return nil
	}
	return f.master
}

// forget clears the cached master if it is still n.
func (f *finder) forget(n *node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.master == n {
		f.master = nil
	}
}

// hint caches n as the master after another node has redirected a request to n.
func (f *finder) hint(n *node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.master = n
}

// ask starts a discovery round, or joins the one in progress, and waits for it to finish.
func (f *finder) ask(ctx context.Context) (*round, error) {
	f.mu.Lock()
	r := f.round
	if r == nil {
		r = &round{done: make(chan struct{}), afterFailure: f.lastRoundFailed, replies: make(chan masterReply), asked: map[*node]bool{}}
		if !f.client.spawn(func() { f.run(r) }) {
			f.mu.Unlock()
			return nil, ErrClosed
		}
		f.round = r
	}
	f.mu.Unlock()
	select {
	case <-r.done:
		return r, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// masterReply is the result of a WHO_MASTER request to one node.
type masterReply struct {
	node     *node
	endpoint string
	master   string
	err      error
}

// busy reports whether the node is running but has rejected the connection because of its limit.
func (c masterReply) busy() bool {
	e, ok := errors.AsType[*command.Error](c.err)
	return ok && e.Code == command.CodeMaxConnections
}

func (f *finder) run(r *round) {
	ctx, cancel := context.WithTimeout(f.client.ctx, 2*f.client.cfg.DialTimeout)
	defer cancel()
	poll := time.NewTicker(f.client.pollInterval())
	defer poll.Stop()
	for r.master == nil && f.askNew(ctx, r) {
		select {
		case reply := <-r.replies:
			r.record(reply)
		case <-poll.C:
			for _, n := range r.repeat {
				f.client.spawn(func() { f.askNode(ctx, r, n, false) })
			}
			r.repeat = nil
		}
	}
	if r.master != nil {
		f.client.directory.startPolling(r.master)
	} else {
		f.client.endpoints.refresh()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	// A failed round clears the cache only if the cached node has denied being the master, because a
	// master that accepts no new connections may still serve the existing ones.
	if r.master != nil || slices.Contains(r.responded, f.master) {
		f.master = r.master
	}
	f.lastRoundFailed = r.master == nil
	f.round = nil
	close(r.done)
}

// askNew sends WHO_MASTER to the nodes that round r has not contacted yet, and reports whether the
// round should wait for another reply.
//
// Once a current member has replied, the round does not wait for former members. Otherwise a
// machine that has been replaced and switched off would delay every master discovery by a timeout.
func (f *finder) askNew(ctx context.Context, r *round) (wait bool) {
	nodes, nonMembers := f.client.directory.candidates()
	for _, n := range nodes {
		if _, asked := r.asked[n]; !asked && ctx.Err() == nil {
			r.asked[n] = f.client.spawn(func() { f.askNode(ctx, r, n, true) })
		}
	}
	memberReplied := slices.ContainsFunc(r.responded, func(n *node) bool { return !nonMembers[n] })
	return slices.ContainsFunc(nodes, func(n *node) bool { return r.asked[n] && (!memberReplied || !nonMembers[n]) })
}

// askNode sends WHO_MASTER to n and passes the reply to round r. It also fetches the membership
// from n if the master might be an unknown node or have an unknown address. first is false if
// the round is repeating its request.
func (f *finder) askNode(ctx context.Context, r *round, n *node, first bool) {
	d := &f.client.directory
	p := n.probe()
	select {
	case <-p.done:
	case <-r.done:
		return
	}
	c := p.reply
	unknown := d.named(c.master) == nil && (first || c.master != "")
	if c.err == nil && c.master != n.name && (unknown || first && r.afterFailure) {
		d.fetchMembers(ctx, n)
	}
	select {
	case r.replies <- c:
	case <-r.done:
	}
}

// record adds the reply of one node to the results of the round.
func (r *round) record(c masterReply) {
	r.asked[c.node] = false
	if c.err == nil {
		r.repeat = append(r.repeat, c.node)
		if !slices.Contains(r.responded, c.node) {
			r.responded = append(r.responded, c.node)
		}
	}
	switch {
	case c.err != nil:
		r.recordFailure(c, c.err)
	case c.master == c.node.name:
		r.master = c.node
	case c.master == "":
		r.recordFailure(c, errNoMasterKnown)
	default:
		r.recordFailure(c, otherMasterError(c.master))
	}
}

// recordFailure records err as the most recent failure of the node that sent c.
func (r *round) recordFailure(c masterReply, err error) {
	if i := slices.Index(r.failed, c.node); i >= 0 {
		r.failures[i] = Failure{c.endpoint, err}
		return
	}
	r.failed = append(r.failed, c.node)
	r.failures = append(r.failures, Failure{c.endpoint, err})
}

// pollInterval returns how often the other nodes are asked for the master while a node is silent.
func (c *Client) pollInterval() time.Duration { return max(c.cfg.ProbeDelay/4, time.Millisecond) }

// probe is a WHO_MASTER request to one node. Discovery rounds and watchdogs share it, so a node has
// at most one in flight regardless of the number of waiting calls.
type probe struct {
	began time.Time
	done  chan struct{} // closed once reply is final
	reply masterReply
}

// probe returns the node's probe in flight, or starts a new one.
func (n *node) probe() *probe {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.probing != nil {
		return n.probing
	}
	p := &probe{began: time.Now(), done: make(chan struct{})}
	started := n.client.spawn(func() {
		ctx, cancel := context.WithTimeout(n.client.ctx, 2*n.client.cfg.DialTimeout)
		defer cancel()
		p.reply = n.whoMaster(ctx)
		n.mu.Lock()
		defer n.mu.Unlock()
		n.probing = nil
		close(p.done)
	})
	if started {
		n.probing = p
	} else {
		p.reply = masterReply{node: n, endpoint: n.name, err: ErrClosed}
		close(p.done)
	}
	return p
}

// await returns the reply, or a reply with errStalled once the probe has been in flight for limit.
func (p *probe) await(limit time.Duration) masterReply {
	timer := time.NewTimer(limit - time.Since(p.began))
	defer timer.Stop()
	select {
	case <-p.done:
		return p.reply
	case <-timer.C:
		return masterReply{err: errStalled}
	}
}

// whoMaster sends WHO_MASTER to the node on an exclusive connection. On a shared connection the
// request could time out while queued after a slow read, and closing the connection would then fail
// that read too.
func (n *node) whoMaster(ctx context.Context) masterReply {
	result := masterReply{node: n, endpoint: n.name}
	c, err := n.getIdle(ctx, thisNode)
	if err != nil {
		result.err = err
		return result
	}
	result.endpoint = c.endpoint
	ctx, cancel := context.WithTimeout(ctx, n.client.cfg.DialTimeout)
	defer cancel()
	reply, _, err := c.do(ctx, wire.OpWhoMaster, wire.AppendCommand(nil, wire.OpWhoMaster), thisNode)
	n.putIdle(c, err)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		result.err = errStalled
	case err != nil:
		result.err = err
	case reply.Err != nil:
		result.err = reply.Err
	default:
		result.master = string(reply.Option.Bytes)
	}
	return result
}

var errNoMasterKnown = errors.New("no master is known to this node")

// otherMasterError indicates that a node reported another node as the master. Its value is the name
// of that master.
type otherMasterError string

func (e otherMasterError) Error() string { return "this node reports that the master is " + string(e) }
