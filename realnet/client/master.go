package client

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// finder finds the master by sending WHO_MASTER to all nodes at once. Like Arakoon's own clients,
// it believes only a node that names itself.
type finder struct {
	client *Client

	mu              sync.Mutex
	master          *node  // as far as known
	round           *round // under way
	lastRoundFailed bool   // the last round found no master
}

// round is one WHO_MASTER to all nodes, shared by all calls that need a master meanwhile.
type round struct {
	done     chan struct{} // closed when the fields below are set
	master   *node
	failures []Failure

	afterFailure bool // the previous round found no master, so this one asks for the members too
	claims       chan claim
	asked        map[*node]bool // true until it has answered or failed
	answered     []*node
}

// known returns the master without asking anybody.
func (f *finder) known() *node {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.master
}

// forget drops the known master if it still is n.
func (f *finder) forget(n *node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.master == n {
		f.master = nil
	}
}

// hint notes that a node names n as the master.
func (f *finder) hint(n *node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.master = n
}

// ask joins the round under way, or begins one, and waits for its end.
func (f *finder) ask(ctx context.Context) (*round, error) {
	f.mu.Lock()
	r := f.round
	if r == nil {
		r = &round{done: make(chan struct{}), afterFailure: f.lastRoundFailed, claims: make(chan claim), asked: map[*node]bool{}}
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

// claim is one node's answer to WHO_MASTER.
type claim struct {
	node     *node
	endpoint string
	master   string
	err      error
}

func (f *finder) run(r *round) {
	ctx, cancel := context.WithTimeout(f.client.ctx, 2*f.client.cfg.DialTimeout)
	defer cancel()
	for r.master == nil && f.askNew(ctx, r) {
		r.record(<-r.claims)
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

// askNew asks the nodes that r hasn't asked, and reports whether an outstanding answer is worth
// waiting for. Once a member has answered, the round doesn't wait for non-members: a machine that
// was replaced and switched off would add a time-out to every change of master.
func (f *finder) askNew(ctx context.Context, r *round) (wait bool) {
	nodes, outside := f.client.directory.candidates()
	for _, n := range nodes {
		if _, asked := r.asked[n]; !asked && ctx.Err() == nil {
			r.asked[n] = f.client.spawn(func() { f.askNode(ctx, r, n) })
		}
	}
	heard := slices.ContainsFunc(r.answered, func(n *node) bool { return !outside[n] })
	return slices.ContainsFunc(nodes, func(n *node) bool { return r.asked[n] && (!heard || !outside[n]) })
}

// askNode asks one node for the master, and for the members if the master may be a node, or at
// an address, that the Client doesn't know.
func (f *finder) askNode(ctx context.Context, r *round, n *node) {
	d := &f.client.directory
	c := n.whoMaster(ctx)
	if c.err == nil && c.master != n.name && (r.afterFailure || d.named(c.master) == nil) {
		d.fetchMembers(ctx, n)
	}
	select {
	case r.claims <- c:
	case <-r.done:
	}
}

// record notes what a node answered.
func (r *round) record(c claim) {
	r.asked[c.node] = false
	if c.err == nil {
		r.answered = append(r.answered, c.node)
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

// whoMaster asks one node, on an exclusive connection. On a shared one the question could time out
// behind a slow read, and closing the connection would fail that read.
func (n *node) whoMaster(ctx context.Context) claim {
	answer := claim{node: n, endpoint: n.name}
	c, err := n.getIdle(ctx)
	if err != nil {
		answer.err = err
		return answer
	}
	answer.endpoint = c.endpoint
	ctx, cancel := context.WithTimeout(ctx, n.client.cfg.DialTimeout)
	defer cancel()
	reply, _, err := c.do(ctx, wire.OpWhoMaster, wire.AppendCommand(nil, wire.OpWhoMaster))
	n.putIdle(c, err)
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		answer.err = errStalled
	case err != nil:
		answer.err = err
	case reply.Err != nil:
		answer.err = reply.Err
	default:
		answer.master = string(reply.Option.Bytes)
	}
	return answer
}

var errNoMasterKnown = errors.New("knows no master")

// otherMasterError is the answer of a node that names another node as the master.
type otherMasterError string

func (e otherMasterError) Error() string { return "says that the master is " + string(e) }
