package simtest

import (
	"io"
	"time"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// Faults is a bit set of fault kinds. Combine kinds with the | operator and assign the result to
// Config.Without to disable them.
type Faults uint

// The kinds of random faults. Each seed enables a random subset of the kinds that are not listed in
// Config.Without.
const (
	Crashes       = Faults(host.Crashes)       // one node is killed or restarted, or one or all nodes lose power
	Partitions    = Faults(host.Partitions)    // a node is disconnected from its peers
	Pauses        = Faults(host.Pauses)        // a node's process is suspended temporarily
	SlowDisks     = Faults(host.SlowDisks)     // fsync calls on a node stall
	FullDisks     = Faults(host.FullDisks)     // the disk of one node or of all nodes fills up
	LostDisks     = Faults(host.LostDisks)     // a node restarts with an empty disk or with unreadable files
	HandOvers     = Faults(host.HandOvers)     // an operator requests a leadership transfer
	Connections   = Faults(host.Connections)   // a connection stalls or breaks at any byte, or a client is cut off or stops reading
	ClockDrift    = Faults(host.ClockDrift)    // a node's clock runs 1% fast or slow
	MemberChanges = Faults(host.MemberChanges) // an operator removes a node and adds it again with an empty disk
	Compactions   = Faults(host.Compactions)   // the master discards the history of the etcd key space

	// AllFaults is the set of all fault kinds.
	AllFaults = Faults(host.AllFaults)
)

// KillMaster waits until there is a master, kills its process, and returns its name. The node
// restarts after two lease periods, which is normally long enough for another node to take over.
func (c *Cluster) KillMaster() string {
	name := c.Master()
	c.Kill(2*c.host().Options().Lease, name)
	return name
}

// Kill kills the processes of the named nodes and restarts them after d. Their client connections
// are closed.
func (c *Cluster) Kill(d time.Duration, nodes ...string) { c.host().Inject(host.Kill, d, nodes) }

// PowerOff cuts the power to the named nodes for d. The nodes may lose any data that they have not
// synced to disk. Unlike with [Cluster.Kill], clients receive no indication that their connections
// are dead while the power is off.
func (c *Cluster) PowerOff(d time.Duration, nodes ...string) {
	c.host().Inject(host.PowerOff, d, nodes)
}

// Restart shuts the named nodes down gracefully, as for an upgrade, and starts them again after d. A
// master first transfers leadership.
func (c *Cluster) Restart(d time.Duration, nodes ...string) { c.host().Inject(host.Restart, d, nodes) }

// Pause suspends the processes of the named nodes for d, like SIGSTOP followed by SIGCONT.
func (c *Cluster) Pause(d time.Duration, nodes ...string) { c.host().Inject(host.Pause, d, nodes) }

// Partition disconnects the named nodes from the other nodes for d. The named nodes can still reach
// each other, and clients can still reach all nodes.
func (c *Cluster) Partition(d time.Duration, nodes ...string) {
	c.host().Inject(host.Partition, d, nodes)
}

// SlowDisk stalls the disks of the named nodes for d. During that time, each fsync takes up to two
// lease periods.
func (c *Cluster) SlowDisk(d time.Duration, nodes ...string) {
	c.host().Inject(host.SlowDisk, d, nodes)
}

// FullDisk fills the disks of the named nodes for d. A node detects the full disk within a second.
// A master with a full disk transfers leadership if another node has free space. Otherwise, updates
// that store data fail with the native client's ErrLimit or with etcd's ErrNoSpace. Deletions
// still succeed.
func (c *Cluster) FullDisk(d time.Duration, nodes ...string) {
	c.host().Inject(host.FullDisk, d, nodes)
}

// LoseDisk replaces the disk of the named node with an empty one and returns true. The node then
// recovers its data from its peers and becomes a voter again automatically.
//
// If the remaining nodes could not compensate for the loss, for example because another node is
// down or still recovering, LoseDisk does nothing and returns false. It panics if the name is
// unknown.
func (c *Cluster) LoseDisk(name string) bool { return c.host().LoseDisk(name) }

// CutOff disconnects a client from all nodes for d. To the cluster and to other clients, this looks
// as if the client's program had been paused. CutOff panics if the client was returned by neither
// [Cluster.Client] nor etcdsim.Client.
func (c *Cluster) CutOff(d time.Duration, client io.Closer) { c.host().CutOff(d, client) }

// LoseNextResponse drops the response to the next update of the client that the cluster executes, by
// resetting the connection. The native client then returns ErrOutcomeUnknown, and etcd's client returns
// an error with the code Unavailable. LoseNextResponse panics if the client was returned by neither
// [Cluster.Client] nor etcdsim.Client.
func (c *Cluster) LoseNextResponse(client io.Closer) { c.host().LoseNextResponse(client) }

// Setup calls f with the injection of random faults suspended. Call it at the start of a test to
// store the initial data. Faults that are already active are not ended.
func (c *Cluster) Setup(f func()) { c.host().Setup(f) }

// Heal ends all active faults, disables random faults for the rest of the seed, and blocks until
// the cluster has a master. It takes at least two lease periods plus two seconds of virtual time.
// Call Heal before reading the final state through a client.
func (c *Cluster) Heal() { c.host().Heal() }
