package host

import (
	"io"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/vnet"
)

// A NodeFault affects some nodes for the duration d.
type NodeFault func(c *Cluster, d time.Duration, nodes ...*node)

// The faults that Inject accepts. Package simtest documents them.
var (
	Kill      NodeFault = (*Cluster).kill
	PowerOff  NodeFault = (*Cluster).powerOff
	Restart   NodeFault = (*Cluster).restart
	Pause     NodeFault = (*Cluster).pause
	Partition NodeFault = (*Cluster).partition
	SlowDisk  NodeFault = (*Cluster).slowDisk
	FullDisk  NodeFault = (*Cluster).fullDisk
)

// Suspend is a NodeFault that pauses machines and stops their clocks, as the suspension of a virtual machine does.
func Suspend(c *Cluster, d time.Duration, nodes ...*node) {
	for _, n := range nodes {
		clock := n.clock
		clock.setRate(-choice.Million)
		c.lasts(d, func() { clock.setRate(0) })
	}
	c.logFault("%s: clock stopped for %v", list(nodes), short(d))
	c.pause(d, nodes...)
}

// Inject injects a fault on the named nodes. It panics if the arguments are invalid.
func (c *Cluster) Inject(fault NodeFault, d time.Duration, names []string) {
	if len(names) == 0 || d <= 0 {
		panic("simtest: a fault requires a positive duration and at least one node name")
	}
	var nodes []*node
	for _, name := range names {
		nodes = append(nodes, c.named(name))
	}
	c.act(func() { fault(c, d, nodes...) })
}

// named does not require the mutex.
func (c *Cluster) named(name string) *node {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.name == name })
	if i < 0 {
		panic("simtest: unknown node \"" + name + "\" (the nodes are " + strings.Join(c.Nodes(), ", ") + ")")
	}
	return c.nodes[i]
}

// LoseDisk implements simtest.Cluster.LoseDisk.
func (c *Cluster) LoseDisk(name string) (lost bool) {
	n := c.named(name)
	c.act(func() { lost = c.loseDisk(n) })
	return lost
}

// CutOff implements simtest.Cluster.CutOff.
func (c *Cluster) CutOff(d time.Duration, client io.Closer) {
	k := c.MachineOf(client)
	c.act(func() { c.cutOff(d, k) })
}

// LoseNextResponse implements simtest.Cluster.LoseNextResponse.
func (c *Cluster) LoseNextResponse(client io.Closer) {
	k := c.MachineOf(client)
	c.act(func() { k.onExecution = func(call *history.Call) { c.loseResponse(k, call, 0) } })
}

// Setup implements simtest.Cluster.Setup.
func (c *Cluster) Setup(f func()) {
	c.act(func() { c.injector.setups++ })
	defer c.act(func() { c.injector.setups-- })
	f()
}

// Heal implements simtest.Cluster.Heal.
func (c *Cluster) Heal() {
	c.act(c.heal)
	// Wait for stalled fsyncs to complete, for old leases to expire, and for nodes to detect that
	// their disks have free space again.
	time.Sleep(2*c.opts.Lease + 2*time.Second)
	c.await(func() bool { return c.change == nil })
	c.Master()
}

// ResetHalfOpen lets every process discover the connections that have broken without its knowledge. Keep-alive
// probes would otherwise take up to 15 seconds to do so.
func (c *Cluster) ResetHalfOpen() {
	c.act(c.network.ProbeHalfOpen)
	time.Sleep(c.opts.Lease) // for the probes and the resets to arrive
}

func (c *Cluster) heal() {
	c.logEvent("all faults healed")
	c.injector.stopped = true
	for len(c.active) > 0 {
		c.endFault(c.active[0])
	}
	for _, k := range c.clients {
		k.onExecution = nil
		k.net.RemoveTraps()
	}
	for _, n := range c.nodes {
		n.slowUntil = 0
		if n.process != nil {
			n.process.net.RemoveTraps()
		}
	}
}

// activeFault is a fault that has not ended yet.
type activeFault struct{ end func() }

// lasts calls end after d, or earlier if the cluster is healed.
func (c *Cluster) lasts(d time.Duration, end func()) {
	f := &activeFault{end}
	c.active = append(c.active, f)
	c.after(d, func() { c.endFault(f) })
}

func (c *Cluster) endFault(f *activeFault) {
	if i := slices.Index(c.active, f); i >= 0 {
		c.active = slices.Delete(c.active, i, i+1)
		f.end()
	}
}

func (c *Cluster) kill(d time.Duration, nodes ...*node) {
	c.logFault("%s: killed, down for %v", list(nodes), short(d))
	for _, n := range nodes {
		n.crash(trace.Crash)
		c.holdDown(d, n)
	}
}

func (c *Cluster) powerOff(d time.Duration, nodes ...*node) {
	c.logFault("%s: powered off for %v", list(nodes), short(d))
	for _, n := range nodes {
		n.crash(trace.PowerLoss)
		c.holdDown(d, n)
	}
}

func (c *Cluster) restart(d time.Duration, nodes ...*node) {
	c.logFault("%s: shut down gracefully for %v", list(nodes), short(d))
	for _, n := range nodes {
		if n.process != nil {
			n.process.terminate()
		}
		c.holdDown(d, n)
	}
}

// holdDown keeps n from starting for d. Nodes that are released together start at different instants,
// so that their timers do not expire together.
func (c *Cluster) holdDown(d time.Duration, n *node) {
	n.heldDown++
	c.lasts(d, func() {
		n.heldDown--
		c.after(time.Duration(c.loop.Random(uint64(n.index))%uint64(time.Millisecond)), n.startIfDue)
	})
}

func (c *Cluster) pause(d time.Duration, nodes ...*node) {
	c.logFault("%s: paused for %v", list(nodes), short(d))
	for _, n := range nodes {
		p := n.process
		if p == nil {
			continue
		}
		p.paused.Add(1)
		c.lasts(d, p.net.HoldReads())
		c.lasts(d, p.net.HoldWrites())
		c.lasts(d, func() {
			if p.paused.Add(-1) == 0 {
				p.resume()
			}
		})
	}
}

func (c *Cluster) partition(d time.Duration, nodes ...*node) {
	c.logFault("%s: partitioned from the other nodes for %v", list(nodes), short(d))
	c.block(d, nodes, c.except(nodes))
	c.block(d, c.except(nodes), nodes)
}

// isolateInbound creates a one-way partition. The nodes can send to their peers, but receive nothing.
func (c *Cluster) isolateInbound(d time.Duration, nodes ...*node) {
	c.logFault("%s: packets from other nodes dropped for %v", list(nodes), short(d))
	c.block(d, c.except(nodes), nodes)
}

func (c *Cluster) except(nodes []*node) []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return slices.Contains(nodes, n) })
}

func (c *Cluster) block(d time.Duration, from, to []*node) {
	for _, a := range from {
		for _, b := range to {
			c.lasts(d, a.machine.Block(b.machine))
		}
	}
}

func (c *Cluster) slowDisk(d time.Duration, nodes ...*node) {
	c.logFault("%s: fsyncs stalled for %v", list(nodes), short(d))
	for _, n := range nodes {
		n.slowUntil = max(n.slowUntil, c.Now()+int64(d))
	}
}

// fullDiskFreeBytes is the free space that remains on a full disk. It is too small for a node to
// accept new data, but large enough to process deletions.
const fullDiskFreeBytes = 128 << 10

func (c *Cluster) fullDisk(d time.Duration, nodes ...*node) {
	c.logFault("%s: disk full for %v", list(nodes), short(d))
	for _, n := range nodes {
		n.diskFull++
		n.disk.SetCapacity(n.disk.Used() + fullDiskFreeBytes)
		c.lasts(d, func() {
			n.diskFull--
			if n.diskFull == 0 {
				n.disk.SetCapacity(0)
			}
		})
	}
}

func (c *Cluster) loseDisk(n *node) bool {
	if !c.maySpareVoter() {
		return false
	}
	c.logFault("%s: disk replaced with an empty one", list([]*node{n}))
	n.replaceDisk()
	return true
}

func (n *node) replaceDisk() {
	n.crash(trace.Crash)
	n.noteLoss()
	n.disk = simdisk.NewMem(0)
	n.damage = nil
	n.c.after(time.Millisecond, n.startIfDue)
}

// maxDriftPPM is the largest error of a clock's rate, in parts per million. It is half of the error
// that the protocol tolerates (see core.Drift).
const maxDriftPPM = 10_000

// drift changes the rate of the node's monotonic clock for d.
func (c *Cluster) drift(d time.Duration, n *node, ppm int64) {
	c.logFault("%s: clock rate off by %+.1f%% for %v", list([]*node{n}), float64(ppm)/10_000, short(d))
	clock := n.clock
	clock.setRate(ppm)
	c.lasts(d, func() { clock.setRate(0) })
}

func (c *Cluster) handOver() {
	if n := c.master(); n != nil {
		c.logFault("%s (master): asked to transfer leadership", n.name)
		server := n.server()
		c.loop.Outside(func() { server.HandOver("", func(error) {}) })
	}
}

// compactable returns the current revision of the etcd key space if there is a master and history that the
// master could discard. Otherwise it returns 0.
func (c *Cluster) compactable() int64 {
	space := c.record.Log.View(c.record.Log.Last()).MVCC()
	if space == nil || c.master() == nil {
		return 0
	}
	counters, _ := mvcc.ReadCounters(space) // a store in memory has no read errors
	if counters.Revision <= max(counters.Compacted, 1) {
		return 0
	}
	return counters.Revision
}

// compact makes the master propose the update of an automatic compaction, which needs no client and no role.
func (c *Cluster) compact(revision int64) {
	n := c.master()
	c.logFault("%s (master): asked to compact the history before revision %d", n.name, revision)
	server := n.server()
	update := command.Encode(command.MVCCUpdate{
		Request: mvcc.Encode(mvcc.Compact{Revision: revision}),
		Ballot:  lessor.BallotBytes(server.Status().Ballot),
	})
	submit := func(r *replica.Replica, _ core.Time, tag any) { r.Submit(replica.Request{Update: update, Tag: tag}) }
	// Errors are ignored, because other faults may prevent the compaction.
	c.loop.Outside(func() { _ = server.CallReplica(submit, func(replica.Response) {}) })
}

func (c *Cluster) cutOff(d time.Duration, k *Client) {
	c.logFault("client %d: disconnected from all nodes for %v", k.Number, short(d))
	c.lasts(d, k.net.Machine.Isolate())
}

func (c *Cluster) slowClient(d time.Duration, k *Client) {
	c.logFault("client %d: reads nothing from its connections for %v", k.Number, short(d))
	c.lasts(d, k.net.HoldReads())
}

// trap returns a Trap that delivers a random part of a segment. It then stalls the connection for d, or
// breaks it if d is 0. The argument what describes the data that is affected.
func (c *Cluster) trap(what string, d time.Duration, random uint64) vnet.Trap {
	return func(sender *vnet.Conn, size int) (int, func()) {
		return vnet.Part(size, random), func() {
			route := what + " from " + sender.Machine().Name + " to " + sender.Peer().Machine().Name
			if d == 0 {
				c.logFault("%s lost, connection reset", route)
				sender.Break()
			} else {
				c.logFault("%s delayed by %v", route, short(d))
				c.lasts(d, sender.Stall())
			}
		}
	}
}

// loseResponse delays the next data that can be the response to call by d, or loses it if d is 0.
func (c *Cluster) loseResponse(k *Client, call *history.Call, d time.Duration) {
	trap := c.trap("response", d, c.loop.Random(uint64(k.Number)))
	k.net.TrapIncoming(func(sender *vnet.Conn, size int) (int, func()) {
		switch {
		case call.End != 0:
			return size, func() {}
		case sender.Peer().WrittenAt() < call.Begin:
			return 0, nil
		}
		// A segment may hold the complete response followed by other data, so only its start passes.
		return trap(sender, min(size, maxPassedResponse))
	})
}

// maxPassedResponse is less than the size of any response.
const maxPassedResponse = 3

// onExecution triggers the faults that wait for the execution of an update in v.
func (c *Cluster) onExecution(v core.Value) {
	for _, k := range c.clients {
		if k.onExecution == nil || !v.IsBatch() {
			continue
		}
		updates, _ := v.Updates() // cannot fail, because a node has applied v
		i := slices.IndexFunc(k.updates, func(call *history.Call) bool { return slices.ContainsFunc(updates, call.Is) })
		if i >= 0 {
			call := k.updates[i]
			fault := k.onExecution
			k.onExecution = nil
			c.loop.After(0, uint64(k.Number), func() { fault(call) })
		}
	}
}

// list formats the names of nodes for the event log, and marks the master.
func list(nodes []*node) string {
	var names []string
	for _, n := range nodes {
		if n.isMaster {
			names = append(names, n.name+" (master)")
		} else {
			names = append(names, n.name)
		}
	}
	return strings.Join(names, ", ")
}

func short(d time.Duration) time.Duration { return d.Round(time.Millisecond) }
