package client

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// growThreshold is how many requests on each connection make a pool open another one.
const growThreshold = 24

// maxStallDoublings bounds how often the stall time-out of a slow read doubles.
const maxStallDoublings = 10

// maxIdle is how many idle connections per node are kept for exclusive requests.
const maxIdle = 4

// node is one node of the cluster, with the connections to it. Reads and updates
// have their own: a read must not wait behind an update on its way to the disks.
type node struct {
	client     *Client
	name       string
	configured []string // its addresses in Config.Nodes; none: the cluster told of it
	reads      pool
	updates    pool

	removed          atomic.Bool               // the node was a member and no longer is
	skipMembersUntil atomic.Pointer[time.Time] // the node lacks the members hook, and isn't asked again before this time

	mu              sync.Mutex
	addresses       []string // the configured ones, then the cluster's; replaced, never changed
	lastGoodAddress string   // tried first at the next connect
	idle            []*conn  // kept for exclusive requests; at most maxIdle
	conns           []*conn  // every open connection, pooled or exclusive
}

func newNode(c *Client, name string, configured []string) *node {
	n := &node{client: c, name: name, configured: configured, addresses: configured}
	n.reads = pool{node: n, stall: stallBreaks}
	n.updates = pool{node: n, stall: stallRetires}
	return n
}

// learnAddresses puts the addresses that the cluster knows behind the configured ones. Those
// stay: through a tunnel or a proxy they are the only ones that work.
func (n *node) learnAddresses(learned []string) {
	if len(learned) == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.addresses = slices.Concat(n.configured, slices.DeleteFunc(learned, func(a string) bool { return slices.Contains(n.configured, a) }))
}

// nextAddress gives up the address in use, if there is another one.
func (n *node) nextAddress() {
	n.mu.Lock()
	was := n.lastGoodAddress
	n.lastGoodAddress = n.addresses[(slices.Index(n.addresses, was)+1)%len(n.addresses)]
	changed := n.lastGoodAddress != was
	n.mu.Unlock()
	if changed {
		n.drain()
	}
}

// pool is a set of connections of a kind, opened as the load asks for them.
type pool struct {
	node  *node
	stall stallRule

	mu    sync.Mutex
	conns []*conn
	dial  *dialing // under way
}

// dialing is one attempt to connect, shared by all calls that wait for a connection.
type dialing struct {
	done chan struct{}
	err  error
}

// get returns the connection with the fewest pending requests. It opens one if there is none, and
// another in the background if all have reached growThreshold.
func (p *pool) get(ctx context.Context) (*conn, error) {
	for {
		best, dial := p.pick()
		if best != nil {
			return best, nil
		}
		if dial == nil {
			return nil, ErrClosed
		}
		select {
		case <-dial.done:
			if dial.err != nil {
				return nil, dial.err
			}
		case <-ctx.Done():
			return nil, fmt.Errorf("connecting: %w", ctx.Err())
		}
	}
}

func (p *pool) pick() (*conn, *dialing) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = slices.DeleteFunc(p.conns, func(c *conn) bool { return !c.usable() })
	var best *conn
	for _, c := range p.conns {
		if best == nil || c.pending.Load() < best.pending.Load() {
			best = c
		}
	}
	if p.dial == nil && (best == nil || best.pending.Load() >= growThreshold && len(p.conns) < p.node.client.cfg.Connections) {
		p.open()
	}
	return best, p.dial
}

// open starts an attempt to connect. The caller holds mu.
func (p *pool) open() {
	d := &dialing{done: make(chan struct{})}
	started := p.node.client.spawn(func() {
		c, err := p.node.connect(p.node.client.ctx, p.stall, p.node.client.cfg.StallTimeout)
		p.mu.Lock()
		defer p.mu.Unlock()
		if err == nil {
			p.conns = append(p.conns, c)
		}
		d.err = err
		p.dial = nil
		close(d.done)
	})
	if started {
		p.dial = d
	}
}

// sendExclusive sends a request on a connection that carries nothing else meanwhile.
func (n *node) sendExclusive(ctx context.Context, op wire.Op, frame []byte) (wire.Reply, bool, error) {
	c, err := n.getIdle(ctx)
	if err != nil {
		return wire.Reply{}, false, err
	}
	reply, sent, err := c.do(ctx, op, frame)
	n.putIdle(c, err)
	return reply, sent, err
}

// resendSlowRead retries a read that has stalled, on a connection of its own whose stall time-out
// doubles with each stall.
func (n *node) resendSlowRead(ctx context.Context, r *request) (wire.Reply, string, error) {
	c, err := n.connect(ctx, stallBreaks, n.client.cfg.StallTimeout<<min(r.stalls, maxStallDoublings))
	if err != nil {
		return wire.Reply{}, n.name, err
	}
	defer c.end(errRetired)
	reply, _, err := c.do(ctx, r.op, r.frame)
	return reply, c.endpoint, err
}

func (n *node) getIdle(ctx context.Context) (*conn, error) {
	n.mu.Lock()
	for len(n.idle) > 0 {
		c := n.idle[len(n.idle)-1]
		n.idle = n.idle[:len(n.idle)-1]
		if c.usable() {
			n.mu.Unlock()
			return c, nil
		}
	}
	n.mu.Unlock()
	return n.connect(ctx, stallRetires, n.client.cfg.StallTimeout)
}

// putIdle keeps a connection for the next exclusive request, unless its last request failed.
func (n *node) putIdle(c *conn, err error) {
	n.mu.Lock()
	keep := err == nil && c.usable() && len(n.idle) < maxIdle
	if keep {
		n.idle = append(n.idle, c)
	}
	n.mu.Unlock()
	if !keep {
		c.end(errRetired)
	}
}

// connect returns a new connection for requests.
func (n *node) connect(ctx context.Context, stall stallRule, stallTimeout time.Duration) (*conn, error) {
	nc, address, err := n.dial(ctx)
	if err != nil {
		return nil, err
	}
	c := newConn(nc, n.name+" ("+address+")", stall, stallTimeout)
	if stall == stallRetires {
		c.onStall = func() { n.client.finder.forget(n) } // others may have a new master
	}
	if err := n.startLoops(c, address); err != nil {
		c.end(err)
		return nil, err
	}
	return c, nil
}

// dial tries the node's addresses in turn, the last good one first.
func (n *node) dial(ctx context.Context) (nc net.Conn, address string, err error) {
	n.mu.Lock()
	addresses, good := n.addresses, max(slices.Index(n.addresses, n.lastGoodAddress), 0)
	n.mu.Unlock()
	for i := range addresses {
		address = addresses[(good+i)%len(addresses)]
		if nc, err = n.dialOne(ctx, address); err == nil {
			break
		}
	}
	return nc, address, err
}

// startLoops registers a connection and starts its writer and its reader.
func (n *node) startLoops(c *conn, address string) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	first := wire.AppendPrologue(nil, n.client.cfg.Cluster)
	if !n.client.spawn(func() { c.writeLoop(first) }) {
		return ErrClosed
	}
	release := context.AfterFunc(n.client.ctx, func() { c.end(ErrClosed) })
	if !n.client.spawn(func() { c.readLoop(); release(); n.forget(c) }) {
		return ErrClosed
	}
	n.lastGoodAddress = address
	n.conns = append(n.conns, c)
	return nil
}

func (n *node) forget(c *conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns = slices.DeleteFunc(n.conns, func(o *conn) bool { return o == c })
}

func (n *node) dialOne(ctx context.Context, address string) (net.Conn, error) {
	cfg := &n.client.cfg
	ctx, cancel := context.WithTimeout(ctx, cfg.DialTimeout)
	defer cancel()
	defer context.AfterFunc(n.client.ctx, cancel)()
	return certs.Dialer{TLS: cfg.TLS, Optional: cfg.TLSOptional, Connect: cfg.Dial}.Dial(ctx, n.name, address)
}

// drain lets each connection end once it has its answers, and returns how many there were.
func (n *node) drain() int {
	n.mu.Lock()
	all := slices.Clone(n.conns)
	n.mu.Unlock()
	for _, c := range all {
		c.drain()
	}
	return len(all)
}
