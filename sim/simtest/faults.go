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

// The methods of this file inject a fault by hand, beside those of the seed. A fault ends by itself after
// its duration of virtual time, or with Heal. A node is named as in Nodes; a client is one that Client has returned.

// KillMaster waits for a master, kills its process, and returns its name. The node starts again after two
// lease periods, when another one has taken over.
func (c *Cluster) KillMaster() string {
	name := c.Master()
	c.Kill(2*c.cfg.Lease, name)
	return name
}

// Kill kills the processes of nodes, and starts them again after d.
func (c *Cluster) Kill(d time.Duration, nodes ...string) { c.onNodes(c.kill, d, nodes) }

// PowerOff cuts the power of nodes for d. They lose what they have not synced, and their clients hear
// nothing, not even that the connection has ended.
func (c *Cluster) PowerOff(d time.Duration, nodes ...string) { c.onNodes(c.powerOff, d, nodes) }

// Pause stops the processes of nodes for d, as SIGSTOP does.
func (c *Cluster) Pause(d time.Duration, nodes ...string) { c.onNodes(c.pause, d, nodes) }

// Partition cuts the links between the given nodes and the others for d. Clients still reach all nodes.
func (c *Cluster) Partition(d time.Duration, nodes ...string) { c.onNodes(c.partition, d, nodes) }

// SlowDisk lets each sync of nodes take up to two lease periods, for d.
func (c *Cluster) SlowDisk(d time.Duration, nodes ...string) { c.onNodes(c.slowDisk, d, nodes) }

// FullDisk fills the disks of nodes for d. They notice within a second. A master with a full disk hands
// over if another node has room; else updates that store something end with client.ErrLimit.
func (c *Cluster) FullDisk(d time.Duration, nodes ...string) { c.onNodes(c.fullDisk, d, nodes) }

// LoseDisk gives a node an empty disk, on which it gets data and vote back by itself. It does nothing, and
// returns false, if the other nodes could not make up for the loss.
func (c *Cluster) LoseDisk(name string) (lost bool) {
	n := c.named(name)
	c.act(func() { lost = c.loseDisk(n) })
	return lost
}

// CutOff lets a client reach no node for d. To the cluster that looks like a program that has stopped.
func (c *Cluster) CutOff(d time.Duration, of *client.Client) {
	k := c.callerOf(of)
	c.act(func() { c.cutOff(d, k) })
}

// LoseNextAnswer breaks a client's connection when the answer to its next update is on its way. That
// update is executed, and ends with client.ErrOutcomeUnknown.
func (c *Cluster) LoseNextAnswer(of *client.Client) {
	k := c.callerOf(of)
	c.act(func() { k.loseAnswer = true })
}

// Setup runs f while the seed injects no faults. Call it first, to store what the test begins with.
func (c *Cluster) Setup(f func()) {
	c.act(func() { c.seeded.setups++ })
	defer c.act(func() { c.seeded.setups-- })
	f()
}

// Heal ends all faults, lets the seed inject no more, and waits for a master. Call it before the reads
// with which a test ends.
func (c *Cluster) Heal() {
	c.act(c.heal)
	time.Sleep(2*c.cfg.Lease + 2*time.Second) // slow syncs end, leases of before run out, and nodes notice that their disks have room
	c.Master()
}

// onNodes injects a fault for the nodes with these names.
func (c *Cluster) onNodes(inject func(time.Duration, ...*node), d time.Duration, names []string) {
	if len(names) == 0 || d <= 0 {
		panic("simtest: a fault needs a positive duration, and the name of a node at least")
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
		panic("simtest: no node is named \"" + name + "\"; there are " + strings.Join(c.Nodes(), ", "))
	}
	return c.nodes[i]
}

func (c *Cluster) callerOf(of *client.Client) *caller {
	c.mu.Lock()
	defer c.mu.Unlock()
	i := slices.IndexFunc(c.callers, func(k *caller) bool { return k.client == of && of != nil })
	if i < 0 {
		panic("simtest: the client is none that Cluster.Client has returned for this seed")
	}
	return c.callers[i]
}

// The rest runs in the world.

func (c *Cluster) kill(d time.Duration, nodes ...*node) {
	c.fault("%s: killed, for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		c.takeDown(n, d, false)
	}
}

func (c *Cluster) powerOff(d time.Duration, nodes ...*node) {
	c.fault("%s: no power, for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		n.dark = true
		c.takeDown(n, d, true)
	}
}

// takeDown ends a node's process, and keeps the next one from starting for d.
func (c *Cluster) takeDown(n *node, d time.Duration, power bool) {
	if n.Up {
		n.Deaths++
		n.DieAs("a fault", power)
	}
	n.StaysDown = true
	n.downUntil = max(n.downUntil, c.world.Now+int64(d))
	c.after(d, n.comeBack)
}

func (n *node) comeBack() {
	if n.downUntil <= n.W.Now {
		n.StaysDown = false
		n.W.Push(cluster.Event{At: n.W.Now, Kind: cluster.EvStart, Node: n.Id()})
	}
}

func (c *Cluster) pause(d time.Duration, nodes ...*node) {
	c.fault("%s: paused, for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		n.Pause(c.world.Now + int64(d))
	}
}

func (c *Cluster) partition(d time.Duration, nodes ...*node) {
	c.fault("%s: cut off from the other nodes, for %v", c.list(nodes), short(d))
	c.world.CutFor(simnet.Around("partition", seats(nodes), c.world.Seats()), int64(d))
}

// deafen is a partition in one direction.
func (c *Cluster) deafen(d time.Duration, nodes ...*node) {
	c.fault("%s: hears no other node, for %v", c.list(nodes), short(d))
	c.world.CutFor(simnet.Between("deaf", c.world.Seats()&^seats(nodes), seats(nodes)), int64(d))
}

func seats(nodes []*node) (set core.SeatSet) {
	for _, n := range nodes {
		set = set.With(n.Seat)
	}
	return set
}

func (c *Cluster) slowDisk(d time.Duration, nodes ...*node) {
	c.fault("%s: syncs hang, for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		n.slowUntil = max(n.slowUntil, c.world.Now+int64(d))
		c.keepSlow(n)
	}
}

// keepSlow lets each sync take up to two lease periods. One that hung to the end could not be healed.
func (c *Cluster) keepSlow(n *node) {
	n.SlowDiskUntil = min(n.slowUntil, c.world.Now+int64(2*c.cfg.Lease))
	if n.SlowDiskUntil < n.slowUntil {
		c.after(c.cfg.Lease/2, func() { c.keepSlow(n) })
	}
}

// lastRoom is what a full disk has left, in bytes: too little for a node to store more, enough to delete.
const lastRoom = 1 << 20

func (c *Cluster) fullDisk(d time.Duration, nodes ...*node) {
	c.fault("%s: disk full, for %v", c.list(nodes), short(d))
	for _, n := range nodes {
		n.FullUntil = max(n.FullUntil, c.world.Now+int64(d))
		n.Disk.SetCapacity(n.Disk.Used() + lastRoom)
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
	c.fault("%s: disk replaced by an empty one", c.list([]*node{n}))
	c.world.Inject(config.FaultWipe, n.Node, 0)
	return true
}

func (c *Cluster) cutOff(d time.Duration, k *caller) {
	c.fault("client %d: reaches no node, for %v", k.number, short(d))
	k.cutOffUntil = max(k.cutOffUntil, c.world.Now+int64(d))
}

func (c *Cluster) heal() {
	c.tell("all faults end")
	c.seeded.stopped = true
	for _, cut := range c.world.Nemesis.Cuts {
		c.world.EndCut(cut)
	}
	for _, l := range c.seeded.delayed {
		l.hurry()
	}
	for _, k := range c.callers {
		k.cutOffUntil = 0
		k.loseAnswer = false
	}
	for _, n := range c.nodes {
		n.SlowDiskUntil = 0
		n.slowUntil = 0
		n.FullUntil = 0
		n.downUntil = 0
		n.freeDisk()
		n.comeBack()
		if n.PausedUntil > c.world.Now {
			n.PausedUntil = c.world.Now
			n.Resume()
		}
	}
}

// list names nodes for the story.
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
