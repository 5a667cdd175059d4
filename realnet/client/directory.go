package client

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// directory is the set of nodes known to the Client. It always contains the nodes in Config.Nodes
// and those found at Config.Endpoints. It contains other nodes for as long as they are cluster members.
type directory struct {
	client  *Client
	polling sync.Once

	mu      sync.Mutex
	nodes   []*node
	members *clusterinfo.Membership // the latest membership received, or nil
	former  []*node                 // removed members whose connections are still draining
}

// membersRetryInterval is how long to wait before requesting the membership again from a node that
// does not support the request. Such a node closes the connection on every attempt.
const membersRetryInterval = time.Minute

// named returns the node with the given name, or nil if there is none.
func (d *directory) named(name string) *node {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.find(name)
}

// lookUp is like the method named, but asks the master for the membership if the name is unknown. The node may have
// been added since the last poll.
func (d *directory) lookUp(ctx context.Context, name string) *node {
	if n := d.named(name); n != nil || d.client.cfg.FixedNodes {
		return n
	}
	if r, err := d.client.finder.ask(ctx); err == nil && r.master != nil {
		d.fetchMembers(ctx, r.master)
	}
	return d.named(name)
}

// find is like named, but requires d.mu to be held.
func (d *directory) find(name string) *node {
	if i := slices.IndexFunc(d.nodes, func(n *node) bool { return n.name == name }); i >= 0 {
		return d.nodes[i]
	}
	return nil
}

// candidates returns the nodes to contact during master discovery. nonMembers is true for each node
// that is missing from the latest known membership.
func (d *directory) candidates() (all []*node, nonMembers map[*node]bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	nonMembers = map[*node]bool{}
	for _, n := range d.nodes {
		nonMembers[n] = d.members != nil && d.members.Find(n.name) == nil
	}
	return slices.Clone(d.nodes), nonMembers
}

// readers returns the nodes to try for local reads and watches, in order of preference. The
// configured nodes come first, including any witnesses. Next come the discovered voters other than
// witnesses, and then the suspected nodes. Removed members come last, because their state may no
// longer be updated.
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
	var responsive, suspected []*node
	for _, n := range slices.Concat(d.shuffled(chosen), d.shuffled(others)) {
		if n.suspected.Load() {
			suspected = append(suspected, n)
		} else {
			responsive = append(responsive, n)
		}
	}
	return slices.Concat(responsive, suspected, left)
}

func (d *directory) shuffled(nodes []*node) []*node {
	d.client.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// accepts reports whether m may replace the current membership. An older membership from a lagging
// node is rejected, because it would restore removed nodes. So is the membership of another cluster
// than the Client's. d.mu must be held.
func (d *directory) accepts(m *clusterinfo.Membership) bool {
	switch {
	case len(m.Members) == 0, m.Fenced, d.client.incarnation.admit(m) != nil:
		return false
	case d.members == nil:
		return true
	case d.members.Cluster != m.Cluster:
		return m.Matches(d.members.Cluster) || m.Master != ""
	default:
		return !m.Before(d.members)
	}
}

// apply adds and removes nodes to match m, unless m is stale.
func (d *directory) apply(m *clusterinfo.Membership) {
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

// addMember adds m to the directory, or updates its addresses if it is already present. d.mu must
// be held.
func (d *directory) addMember(m *clusterinfo.Member) {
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

// addEndpoint makes address a configured address of the named node, and returns that node.
func (d *directory) addEndpoint(name, address string) *node {
	d.mu.Lock()
	defer d.mu.Unlock()
	n := d.find(name)
	if n == nil {
		n = newNode(d.client, name, nil)
		d.nodes = append(d.nodes, n)
	}
	n.addConfigured(address)
	return n
}

// dropFormerMembers marks members that are missing from m as removed, and deletes them from the
// directory unless they have a configured address. The connections of deleted nodes are drained
// rather than closed, because closing them would leave the outcome of in-flight updates unknown.
// d.mu must be held.
func (d *directory) dropFormerMembers(m *clusterinfo.Membership) {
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

// fetchMembers requests the membership from n and applies it to the directory. m is nil if no
// membership was obtained. reached is false only if a request was attempted and got no response.
func (d *directory) fetchMembers(ctx context.Context, n *node) (m *clusterinfo.Membership, reached bool) {
	if d.client.cfg.FixedNodes || n.skipsMembers() {
		return nil, true
	}
	ctx, cancel := context.WithTimeout(ctx, 2*d.client.cfg.DialTimeout)
	defer cancel()
	// A denial starts no login, because an idle program would otherwise try an outdated password at every poll.
	r := request{op: wire.OpUserHook, frame: membersRequest(), affinity: thisNode, rejections: maxRejections}
	reply, _, err := n.sendExclusive(ctx, &r)
	if reply.Err != nil && !mayRetry(reply.Err.Code, false) {
		n.skipMembersUntil.Store(new(time.Now().Add(membersRetryInterval)))
	}
	if err != nil || reply.Err != nil {
		return nil, err == nil
	}
	if m, err = decodeMembers(reply.Bytes); err != nil {
		return nil, true
	}
	d.apply(m)
	if m.Source != n.name {
		n.nextAddress() // a different node is now listening at this address
	}
	return m, true
}

// startPolling starts the goroutine that periodically refreshes the membership, beginning with node
// n. Only the first call has an effect. Without polling, a Client that is idle or performs only
// local reads would lose track of the cluster once all machines had been replaced.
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

// refresh fetches the membership from n, and also from the master if n is unreachable or reports
// that it is not serving as master. It returns the node to use for the next refresh.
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
