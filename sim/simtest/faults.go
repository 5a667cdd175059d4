package simtest

import (
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// KillMaster waits until there is a master, kills its process, and returns its name. The node
// restarts after two lease periods, which is normally long enough for another node to take over.
func (c *Cluster) KillMaster() string {
	name := c.Master()
	c.Kill(2*c.cfg.Lease, name)
	return name
}

// Kill kills the processes of the named nodes and restarts them after d. Their client connections
// are closed.
func (c *Cluster) Kill(d time.Duration, nodes ...string) { c.onNodes(c.kill, d, nodes) }

// PowerOff cuts the power to the named nodes for d. The nodes may lose any data that they have not
// synced to disk. Unlike with [Cluster.Kill], clients receive no indication that their connections
// are dead while the power is off.
func (c *Cluster) PowerOff(d time.Duration, nodes ...string) { c.onNodes(c.powerOff, d, nodes) }

// Pause suspends the processes of the named nodes for d, like SIGSTOP followed by SIGCONT.
func (c *Cluster) Pause(d time.Duration, nodes ...string) { c.onNodes(c.pause, d, nodes) }

// Partition disconnects the named nodes from the other nodes for d. The named nodes can still reach
// each other, and clients can still reach all nodes.
func (c *Cluster) Partition(d time.Duration, nodes ...string) { c.onNodes(c.partition, d, nodes) }

// SlowDisk stalls the disks of the named nodes for d. During that time, each fsync takes up to two
// lease periods.
func (c *Cluster) SlowDisk(d time.Duration, nodes ...string) { c.onNodes(c.slowDisk, d, nodes) }

// FullDisk fills the disks of the named nodes for d. A node detects the full disk within a second.
// A master with a full disk transfers leadership if another node has free space. Otherwise, updates
// that store data fail with [client.ErrLimit], but deletions still succeed.
func (c *Cluster) FullDisk(d time.Duration, nodes ...string) { c.onNodes(c.fullDisk, d, nodes) }

// LoseDisk replaces the disk of the named node with an empty one and returns true. The node then
// recovers its data from its peers and becomes a voter again automatically.
//
// If the remaining nodes could not compensate for the loss, for example because another node is
// still recovering, LoseDisk does nothing and returns false. It panics if the name is unknown.
func (c *Cluster) LoseDisk(name string) (lost bool) {
	n := c.named(name)
	c.act(func() { lost = c.loseDisk(n) })
	return lost
}

// CutOff disconnects a client from all nodes for d. To the cluster and to other clients, this looks
// as if the client's program had been paused. CutOff panics if the client was not returned by
// [Cluster.Client].
func (c *Cluster) CutOff(d time.Duration, of *client.Client) {
	k := c.hostOf(of)
	c.act(func() { c.cutOff(d, k) })
}

// LoseNextResponse drops the response to the next update that the client sends to the master, by
// resetting the connection. The update is executed, but the call returns
// [client.ErrOutcomeUnknown]. LoseNextResponse panics if the client was not returned by
// [Cluster.Client].
func (c *Cluster) LoseNextResponse(of *client.Client) {
	k := c.hostOf(of)
	c.act(func() { k.loseResponse = true })
}

// LoseNextAnswer is the former name of [Cluster.LoseNextResponse].
//
// Deprecated: Use [Cluster.LoseNextResponse].
func (c *Cluster) LoseNextAnswer(of *client.Client) { c.LoseNextResponse(of) }

// Setup calls f with the injection of random faults suspended. Call it at the start of a test to
// store the initial data. Faults that are already active are not ended.
func (c *Cluster) Setup(f func()) {
	c.act(func() { c.injector.setups++ })
	defer c.act(func() { c.injector.setups-- })
	f()
}

// Heal ends all active faults, disables random faults for the rest of the seed, and blocks until
// the cluster has a master. It takes at least two lease periods plus two seconds of virtual time.
// Call Heal before reading the final state through a client.
func (c *Cluster) Heal() {
	c.act(c.heal)
	// Wait for stalled fsyncs to complete, for old leases to expire, and for nodes to detect that
	// their disks have free space again.
	time.Sleep(2*c.cfg.Lease + 2*time.Second)
	c.Master()
}

// onNodes validates the arguments of a manual fault and injects the fault on the named nodes.
func (c *Cluster) onNodes(inject func(time.Duration, ...*node), d time.Duration, names []string) {
	if len(names) == 0 || d <= 0 {
		panic("simtest: a fault requires a positive duration and at least one node name")
	}
	var nodes []*node
	for _, name := range names {
		nodes = append(nodes, c.named(name))
	}
	c.act(func() { inject(d, nodes...) })
}

func (c *Cluster) named(name string) *node {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.name == name })
	if i < 0 {
		panic("simtest: unknown node \"" + name + "\" (the nodes are " + strings.Join(c.Nodes(), ", ") + ")")
	}
	return c.nodes[i]
}

func (c *Cluster) hostOf(of *client.Client) *clientHost {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.clientHosts, func(k *clientHost) bool { return k.client == of && of != nil })
	if i < 0 {
		panic("simtest: the client was not created by Cluster.Client in this seed")
	}
	return c.clientHosts[i]
}

// The remaining functions in this file must be called from the event loop, with Cluster.mu held.

func (c *Cluster) kill(d time.Duration, nodes ...*node) {
	c.logFault("%s: killed, down for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		c.takeDown(n, d, false)
	}
}

func (c *Cluster) powerOff(d time.Duration, nodes ...*node) {
	c.logFault("%s: powered off for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		n.poweredOff = true
		c.takeDown(n, d, true)
	}
}

// takeDown terminates the process of n and prevents it from restarting for d. If power is true, the
// node crashes as in a power failure.
func (c *Cluster) takeDown(n *node, d time.Duration, power bool) {
	if n.Up {
		n.Deaths++
		n.DieAs("a fault", power)
	}
	n.StaysDown = true
	n.downUntil = max(n.downUntil, c.world.Now+int64(d))
	c.after(d, n.restartIfDue)
}

func (n *node) restartIfDue() {
	if n.downUntil <= n.W.Now {
		n.StaysDown = false
		n.W.Push(cluster.Event{At: n.W.Now, Kind: cluster.EvStart, Node: n.Id()})
	}
}

func (c *Cluster) pause(d time.Duration, nodes ...*node) {
	c.logFault("%s: paused for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		n.Pause(c.world.Now + int64(d))
	}
}

func (c *Cluster) partition(d time.Duration, nodes ...*node) {
	c.logFault("%s: partitioned from the other nodes for %v", c.list(nodes), short(d))
	c.world.CutFor(simnet.Around("partition", seats(nodes), c.world.Seats()), int64(d))
}

// isolateInbound creates a one-way partition for d: the nodes can send messages to their peers, but
// receive none.
func (c *Cluster) isolateInbound(d time.Duration, nodes ...*node) {
	c.logFault("%s: messages from other nodes dropped for %v", c.list(nodes), short(d))
	c.world.CutFor(simnet.Between("deaf", c.world.Seats()&^seats(nodes), seats(nodes)), int64(d))
}

func seats(nodes []*node) (set core.SeatSet) {
	for _, n := range nodes {
		set = set.With(n.Seat)
	}
	return set
}

func (c *Cluster) slowDisk(d time.Duration, nodes ...*node) {
	c.logFault("%s: fsyncs stalled for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		n.slowUntil = max(n.slowUntil, c.world.Now+int64(d))
		c.keepSlow(n)
	}
}

// keepSlow stalls the fsyncs of n until n.slowUntil, but for at most two lease periods at a time.
// The limit is needed because Heal cannot shorten an fsync that has already started.
func (c *Cluster) keepSlow(n *node) {
	n.SlowDiskUntil = min(n.slowUntil, c.world.Now+int64(2*c.cfg.Lease))
	if n.SlowDiskUntil < n.slowUntil {
		c.after(c.cfg.Lease/2, func() { c.keepSlow(n) })
	}
}

// fullDiskFreeBytes is the free space that remains on a "full" disk. It is too small for a node to
// accept new data, but large enough to process deletions.
const fullDiskFreeBytes = 1 << 20

func (c *Cluster) fullDisk(d time.Duration, nodes ...*node) {
	c.logFault("%s: disk full for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		n.FullUntil = max(n.FullUntil, c.world.Now+int64(d))
		n.Disk.SetCapacity(n.Disk.Used() + fullDiskFreeBytes)
		c.after(d, n.freeDisk)
	}
}

func (n *node) freeDisk() {
	if n.FullUntil <= n.W.Now {
		n.Disk.SetCapacity(0)
	}
}

func (c *Cluster) loseDisk(n *node) bool {
	if !c.world.Budget.MayLoseDisk(n.Node) {
		return false
	}
	c.logFault("%s: disk replaced with an empty one", c.list([]*node{n}))
	c.world.Inject(config.FaultWipe, n.Node, 0)
	return true
}

func (c *Cluster) cutOff(d time.Duration, k *clientHost) {
	c.logFault("client %d: disconnected from all nodes for %v", k.number, short(d))
	k.cutOffUntil = max(k.cutOffUntil, c.world.Now+int64(d))
}

func (c *Cluster) heal() {
	c.logEvent("all faults healed")
	c.injector.stopped = true
	for _, cut := range c.world.Nemesis.Cuts {
		c.world.EndCut(cut)
	}
	for _, l := range c.injector.delayed {
		l.cancelDelays()
	}
	for _, k := range c.clientHosts {
		k.cutOffUntil = 0
		k.loseResponse = false
	}
	for _, n := range c.nodes {
		n.SlowDiskUntil = 0
		n.slowUntil = 0
		n.FullUntil = 0
		n.downUntil = 0
		n.freeDisk()
		n.restartIfDue()
		if n.PausedUntil > c.world.Now {
			n.PausedUntil = c.world.Now
			n.Resume()
		}
	}
}

// list formats the names of nodes for the event log, and marks the master.
func (c *Cluster) list(nodes []*node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.name)
		if n.IsMaster {
			names[len(names)-1] += " (master)"
		}
	}
	return strings.Join(names, ", ")
}

func short(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
