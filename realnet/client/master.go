package client

import (
	"context"
	"errors"
	"slices"
	"sync"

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
type round struct {
	done     chan struct{} // closed once master and failures are final
	master   *node
	failures []Failure

	// afterFailure is true if the previous round found no master. In that case this round also
	// refreshes the membership.
	afterFailure bool
	replies      chan masterReply
	// asked has an entry for each node that this round has contacted. The value is true until the
	// node's request completes.
	asked     map[*node]bool
	responded []*node
}

// known returns the cached master, or nil if there is none.
func (f *finder) known() *node {
	f.mu.Lock()
	defer f.mu.Unlock()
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

func (f *finder) run(r *round) {
	ctx, cancel := context.WithTimeout(f.client.ctx, 2*f.client.cfg.DialTimeout)
	defer cancel()
	for r.master == nil && f.askNew(ctx, r) {
		r.record(<-r.replies)
	}
	if r.master != nil {
		f.client.directory.startPolling(r.master)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.master = r.master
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
			r.asked[n] = f.client.spawn(func() { f.askNode(ctx, r, n) })
		}
	}
	memberReplied := slices.ContainsFunc(r.responded, func(n *node) bool { return !nonMembers[n] })
	return slices.ContainsFunc(nodes, func(n *node) bool { return r.asked[n] && (!memberReplied || !nonMembers[n]) })
}

// askNode sends WHO_MASTER to n and passes the reply to round r. It also fetches the membership
// from n if the master might be an unknown node or have an unknown address.
func (f *finder) askNode(ctx context.Context, r *round, n *node) {
	d := &f.client.directory
	c := n.whoMaster(ctx)
	if c.err == nil && c.master != n.name && (r.afterFailure || d.named(c.master) == nil) {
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
		r.responded = append(r.responded, c.node)
	}
	switch {
	case c.err != nil:
		r.failures = append(r.failures, Failure{c.endpoint, c.err})
	case c.master == c.node.name:
		r.master = c.node
	case c.master == "":
		r.failures = append(r.failures, Failure{c.endpoint, errNoMasterKnown})
	default:
		r.failures = append(r.failures, Failure{c.endpoint, otherMasterError(c.master)})
	}
}

// whoMaster sends WHO_MASTER to the node on an exclusive connection. On a shared connection the
// request could time out while queued after a slow read, and closing the connection would then fail
// that read too.
func (n *node) whoMaster(ctx context.Context) masterReply {
	result := masterReply{node: n, endpoint: n.name}
	c, err := n.getIdle(ctx)
	if err != nil {
		result.err = err
		return result
	}
	result.endpoint = c.endpoint
	ctx, cancel := context.WithTimeout(ctx, n.client.cfg.DialTimeout)
	defer cancel()
	reply, _, err := c.do(ctx, wire.OpWhoMaster, wire.AppendCommand(nil, wire.OpWhoMaster))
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
