package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// directory holds the known nodes: those of Config.Nodes always, and the cluster's other members
// for as long as they are members.
type directory struct {
	client  *Client
	polling sync.Once

	mu      sync.Mutex
	nodes   []*node
	members *Membership // the newest that was heard; nil: none
	former  []*node     // removed members whose connections are still draining
}

// oldServerPause is how long a node without the members hook is not asked again. Such a node closes
// the connection each time.
const oldServerPause = time.Minute

// named returns the node of that name, or nil.
func (d *directory) named(name string) *node {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.find(name)
}

// find returns the node of that name, or nil. The caller holds mu.
func (d *directory) find(name string) *node {
	if i := slices.IndexFunc(d.nodes, func(n *node) bool { return n.name == name }); i >= 0 {
		return d.nodes[i]
	}
	return nil
}

// candidates returns the nodes to ask for the master, and which of them are no members.
func (d *directory) candidates() (all []*node, outside map[*node]bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	outside = map[*node]bool{}
	for _, n := range d.nodes {
		outside[n] = d.members != nil && d.members.Find(n.name) == nil
	}
	return slices.Clone(d.nodes), outside
}

// readers returns the nodes for a read that needs no master: first the configured ones, then other
// voters with data, last removed members, whose state may no longer advance.
func (d *directory) readers() []*node {
	d.mu.Lock()
	defer d.mu.Unlock()
	var chosen, others, left []*node
	for _, n := range d.nodes {
		if n.removed.Load() {
			left = append(left, n)
		} else if len(n.configured) > 0 {
			chosen = append(chosen, n)
		} else if m := d.members.Find(n.name); m.Voter && !m.Witness {
			others = append(others, n)
		}
	}
	return slices.Concat(d.shuffled(chosen), d.shuffled(others), left)
}

func (d *directory) shuffled(nodes []*node) []*node {
	d.client.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// accepts reports whether m may replace the known membership. An older one, from a node that lags,
// would bring removed machines back. One of another cluster incarnation is accepted from a serving
// master only. The caller holds mu.
func (d *directory) accepts(m *Membership) bool {
	switch {
	case len(m.Members) == 0:
		return false
	case d.members == nil:
		return true
	case d.members.Cluster != m.Cluster:
		return m.Serving
	default:
		return !m.Before(d.members)
	}
}

// apply adds and drops nodes to match m, unless m is stale.
func (d *directory) apply(m *Membership) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.accepts(m) {
		return
	}
	for i := range m.Members {
		d.addMember(&m.Members[i])
	}
	d.dropFormerMembers(m)
	d.members = m
}

// addMember notes a member and its addresses. The caller holds mu.
func (d *directory) addMember(m *Member) {
	n := d.find(m.Name)
	addresses := m.Addresses()
	if n == nil {
		if len(addresses) == 0 || m.Name == "" {
			return
		}
		n = newNode(d.client, m.Name, nil)
		d.nodes = append(d.nodes, n)
	}
	n.removed.Store(false)
	n.learnAddresses(addresses)
}

// dropFormerMembers marks the members that m lacks as removed, and forgets those that are not
// configured. Their connections are drained: closing them would leave the outcome of sent updates
// unknown. The caller holds mu.
func (d *directory) dropFormerMembers(m *Membership) {
	d.former = slices.DeleteFunc(d.former, func(n *node) bool { return n.drain() == 0 })
	d.nodes = slices.DeleteFunc(d.nodes, func(n *node) bool {
		if m.Find(n.name) != nil || d.members == nil || d.members.Find(n.name) == nil {
			return false
		}
		n.removed.Store(true)
		d.client.finder.forget(n)
		if len(n.configured) == 0 {
			d.former = append(d.former, n)
		}
		return len(n.configured) == 0
	})
}

// fetchMembers asks a node for the membership and applies it. m is nil if the node gave none;
// reached is false if the node was asked and did not answer.
func (d *directory) fetchMembers(ctx context.Context, n *node) (m *Membership, reached bool) {
	if until := n.skipMembersUntil.Load(); d.client.cfg.FixedNodes || until != nil && time.Now().Before(*until) {
		return nil, true
	}
	ctx, cancel := context.WithTimeout(ctx, 2*d.client.cfg.DialTimeout)
	defer cancel()
	reply, _, err := n.sendExclusive(ctx, wire.OpUserHook, membersRequest())
	if reply.Err != nil && reply.Err.Code != command.CodeMaxConnections && reply.Err.Code != command.CodeGoingDown {
		n.skipMembersUntil.Store(new(time.Now().Add(oldServerPause)))
	}
	if err != nil || reply.Err != nil {
		return nil, err == nil
	}
	if m, err = decodeMembers(reply.Bytes); err != nil {
		return nil, true
	}
	d.apply(m)
	if m.Source != n.name {
		n.nextAddress() // another node listens at this address now
	}
	return m, true
}

// startPolling starts the goroutine that refreshes the membership, once; it asks n first. Without
// it a Client that is idle, or reads locally, would know no live node once all machines were
// replaced.
func (d *directory) startPolling(n *node) {
	c := d.client
	if c.cfg.FixedNodes {
		return
	}
	d.polling.Do(func() {
		c.spawn(func() {
			tick := time.NewTicker(c.cfg.MembersPeriod)
			defer tick.Stop()
			for from := n; ; {
				from = d.refresh(from)
				select {
				case <-tick.C:
				case <-c.ctx.Done():
					return
				}
			}
		})
	})
}

// refresh fetches the membership from n, and from the master if n isn't the master. It returns the
// node to ask next time.
func (d *directory) refresh(n *node) *node {
	c := d.client
	m, reached := d.fetchMembers(c.ctx, n)
	if reached && (m == nil || m.Serving) {
		return n
	}
	r, err := c.finder.ask(c.ctx)
	if err != nil || r.master == nil {
		return n
	}
	d.fetchMembers(c.ctx, r.master)
	return r.master
}
