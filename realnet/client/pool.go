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
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// growThreshold is the number of pending requests that every connection in a pool must have before
// the pool opens another connection.
const growThreshold = 24

// maxStallDoublings is the maximum number of times that the stall timeout of a slow read is
// doubled.
const maxStallDoublings = 10

// maxIdle is the maximum number of idle connections per node that are kept for requests that need a
// connection of their own.
const maxIdle = 4

// node holds the addresses of one cluster node and the connections to it. Reads and updates use
// separate pools, so that a read is not blocked by an update that is waiting to be committed.
type node struct {
	client *Client
	name   string
	// configured holds the node's addresses from the Config, and is nil for a discovered node. It is
	// replaced only while both mu and directory.mu are held.
	configured []string
	reads      pool
	updates    pool

	removed atomic.Bool // the node has been removed from the cluster
	// suspected is set when a watchdog of the node expires, and cleared when the node sends data on
	// any connection. New requests avoid a suspected node.
	suspected atomic.Bool
	// skipMembersUntil is the time before which no membership requests are sent to the node. It is
	// set when the node rejects such a request, typically because it runs the OCaml Arakoon.
	skipMembersUntil atomic.Pointer[time.Time]

	mu sync.Mutex
	// addresses contains the configured addresses followed by the discovered ones. The slice is
	// replaced on update and never modified in place.
	addresses       []string
	lastGoodAddress string  // tried first when dialing
	idle            []*conn // up to maxIdle unused connections for exclusive requests
	conns           []*conn // all open connections, both pooled and exclusive
	probing         *probe  // the WHO_MASTER request in flight, or nil
}

func newNode(c *Client, name string, configured []string) *node {
	n := &node{client: c, name: name, configured: configured, addresses: configured}
	n.reads = pool{node: n, stall: stallCloses}
	n.updates = pool{node: n, stall: stallRetires}
	return n
}

func (n *node) clearSuspicion() {
	if n.suspected.Load() { // avoid a write to shared memory for every response
		n.suspected.Store(false)
	}
}

func (n *node) skipsMembers() bool {
	until := n.skipMembersUntil.Load()
	return until != nil && time.Now().Before(*until)
}

// admit is like incarnation.admit for the membership that n has reported. After a refusal, the next
// connection tries another address of n.
func (n *node) admit(m *clusterinfo.Membership) error {
	err := n.client.incarnation.admit(m)
	if err != nil {
		n.nextAddress()
	}
	return err
}

// learnAddresses replaces the node's discovered addresses with learned. The configured addresses
// are kept and listed first, because they may be the only ones that work through a tunnel or proxy.
func (n *node) learnAddresses(learned []string) {
	if len(learned) == 0 {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.setAddresses(learned)
}

// addConfigured appends address to the configured addresses. directory.mu must be held.
func (n *node) addConfigured(address string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !slices.Contains(n.configured, address) {
		n.configured = slices.Concat(n.configured, []string{address})
		n.setAddresses(slices.Clone(n.addresses))
	}
}

// setAddresses sets the addresses to the configured ones followed by the rest of learned, which it
// modifies. n.mu must be held.
func (n *node) setAddresses(learned []string) {
	n.addresses = slices.Concat(n.configured, slices.DeleteFunc(learned, func(a string) bool { return slices.Contains(n.configured, a) }))
}

// nextAddress switches to the node's next address and drains the existing connections. It has no
// effect if the node has only one address.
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

// pool is a set of connections to one node, used either for reads or for updates. It grows with the
// load, up to Config.Connections.
type pool struct {
	node  *node
	stall stallPolicy

	mu    sync.Mutex
	conns []*conn
	dial  *dialing // the dial in progress, or nil
}

// dialing is a connection attempt in progress. It is shared by all calls that are waiting for a
// connection from the pool.
type dialing struct {
	done chan struct{}
	err  error
}

// get returns the connection with the fewest pending requests, dialing first if the pool is empty.
// If every connection has at least growThreshold pending requests, it also opens another one in the
// background.
func (p *pool) get(ctx context.Context, a affinity) (*conn, error) {
	for {
		best, dial := p.pick()
		if best != nil {
			return best, nil
		}
		if dial == nil {
			return nil, ErrClosed
		}
		if err := p.await(ctx, dial, a); err != nil {
			return nil, err
		}
	}
}

// await waits for dial on behalf of a request of affinity a.
func (p *pool) await(ctx context.Context, dial *dialing, a affinity) error {
	ctx, stop := p.node.guardDial(ctx, a)
	defer stop()
	select {
	case <-dial.done:
		return dial.err
	case <-ctx.Done():
		return fmt.Errorf("connecting: %w", context.Cause(ctx))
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

// open starts dialing a new connection in the background. p.mu must be held.
func (p *pool) open() {
	d := &dialing{done: make(chan struct{})}
	started := p.node.client.spawn(func() {
		c, err := p.node.connect(p.node.client.ctx, thisNode, p.stall, p.node.client.cfg.StallTimeout)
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

// sendExclusive sends a request on a connection that is not shared with other requests. The boolean
// result reports whether the request may have been executed.
func (n *node) sendExclusive(ctx context.Context, r *request) (wire.Reply, bool, error) {
	c, err := n.getIdle(ctx, r.affinity)
	if err != nil {
		return wire.Reply{}, false, err
	}
	reply, sent, err := r.do(ctx, c)
	n.putIdle(c, err)
	return reply, sent, err
}

// resendSlowRead retries a stalled read on a new, dedicated connection. The stall timeout doubles
// with each attempt that has stalled.
func (n *node) resendSlowRead(ctx context.Context, r *request) (wire.Reply, string, error) {
	c, err := n.connect(ctx, r.affinity, stallCloses, n.client.cfg.StallTimeout<<min(r.stalls, maxStallDoublings))
	if err != nil {
		return wire.Reply{}, n.name, err
	}
	defer c.end(errRetired)
	reply, _, err := r.do(ctx, c)
	return reply, c.endpoint, err
}

func (n *node) getIdle(ctx context.Context, a affinity) (*conn, error) {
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
	return n.connect(ctx, a, stallRetires, n.client.cfg.StallTimeout)
}

// putIdle keeps c for reuse by a later exclusive request. It closes c instead if the last request
// failed with err or there are already enough idle connections.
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

// connect opens a new connection to the node for a request of affinity a, and starts its reader and
// writer goroutines.
func (n *node) connect(ctx context.Context, a affinity, stall stallPolicy, stallTimeout time.Duration) (*conn, error) {
	l, err := n.open(ctx, a)
	if err != nil {
		return nil, err
	}
	c := newConn(n, l.nc, n.name+" ("+l.address+")", stall, stallTimeout)
	c.members = l.members
	c.token = l.token
	if err := n.startLoops(c, l); err != nil {
		c.end(err)
		return nil, err
	}
	return c, nil
}

// dial tries each of the node's addresses until one succeeds, starting with the address that worked
// last.
func (n *node) dial(ctx context.Context) (nc net.Conn, address string, err error) {
	n.mu.Lock()
	addresses := n.addresses
	good := max(slices.Index(n.addresses, n.lastGoodAddress), 0)
	n.mu.Unlock()
	for i := range addresses {
		address = addresses[(good+i)%len(addresses)]
		if nc, err = n.client.dial(ctx, n.name, address); err == nil {
			break
		}
		if context.Cause(ctx) == errAbandoned {
			return nil, address, errAbandoned
		}
	}
	return nc, address, err
}

// startLoops starts the reader and writer goroutines of c and adds c to the node's connections.
func (n *node) startLoops(c *conn, l link) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.client.spawn(func() { c.writeLoop(l.prologue) }) {
		return ErrClosed
	}
	release := context.AfterFunc(n.client.ctx, func() { c.end(ErrClosed) })
	if !n.client.spawn(func() { c.readLoop(); release(); n.forget(c) }) {
		return ErrClosed
	}
	n.lastGoodAddress = l.address
	n.conns = append(n.conns, c)
	return nil
}

func (n *node) forget(c *conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.conns = slices.DeleteFunc(n.conns, func(o *conn) bool { return o == c })
}

// prologue returns the first bytes of a connection. The cluster ID must be known.
func (c *Client) prologue(token string) []byte {
	return wire.AppendPrologueWithToken(nil, c.endpoints.clusterID(), token)
}

// dial connects to the named node at address, or to any node if name is empty.
func (c *Client) dial(ctx context.Context, name, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.DialTimeout)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	d := certs.Dialer{TLS: c.cfg.TLS, Optional: c.cfg.TLSOptional, Connect: c.cfg.Dial}
	if name == "" {
		return d.DialUnnamed(ctx, address)
	}
	return d.Dial(ctx, name, address)
}

// drain arranges for each connection to close after its pending responses have arrived. It returns
// the number of connections that were open.
func (n *node) drain() int {
	n.mu.Lock()
	all := slices.Clone(n.conns)
	n.mu.Unlock()
	for _, c := range all {
		c.drain()
	}
	return len(all)
}
