package cluster

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// diskChangeState is the part of Node that tracks disk replacements and membership changes.
type diskChangeState struct {
	DiskChanges int  // number of times that the disk was replaced
	Unopened    bool // no process has started on the current disk yet
	// Forgot is the promise and the last instance that the node held before its disk was last
	// rolled back.
	Forgot core.Acknowledged
	// listed is the set of voters that were added to the node's configuration file after bootstrap.
	listed        core.SeatSet
	diskChangedAt core.Instance // last chosen instance when the disk was last replaced
}

// SetDisk installs the disk d in a stopped node. The argument holds is the ledger that records the contents
// of d.
func (n *Node) SetDisk(d *simdisk.Mem, holds *oracle.Ledger) {
	w := n.W
	w.Counts[config.FaultFilled] += uint64(n.Disk.Counters().Full)
	n.Truth.Steps.Wiped(n.Seat)
	*n.Ledger = *holds
	n.Disk = d
	n.FullUntil = 0
	w.Checks.DiskChanged(n)
	n.Damaged = holds.Damaged
	n.Corrupted = false
	n.storeCorrupted = false
	n.lostWrite = nil
	n.Exemption = NotExempt
	n.losses = logLosses{}
	n.DiskChanges++
	n.diskChangedAt = n.Truth.Log.Prefix
	n.Unopened = true
	n.DiskAddresses = nil
}

// An Image is a copy of the durable contents of a node's disk.
type Image struct {
	// Ledger records the contents of the image.
	Ledger *oracle.Ledger

	node        *Node
	disk        *simdisk.Mem
	truth       *Truth
	diskChanges int
	addresses   []string // see Node.DiskAddresses
	diverged    bool     // the store may have diverged, even if the node has repaired its own since
}

// TakeImage returns a copy of the node's disk, which must be healthy.
func (n *Node) TakeImage() Image {
	return Image{Ledger: n.Ledger.Clone(), node: n, disk: n.DurableImage(), truth: n.Truth, diskChanges: n.DiskChanges,
		addresses: slices.Clone(n.DiskAddresses), diverged: n.Diverged}
}

// DiskReplaced reports whether the node has received another disk since the image was taken.
func (image Image) DiskReplaced() bool {
	return image.node.DiskChanges != image.diskChanges
}

// InstallImage replaces the disk of a stopped node with an image.
func (n *Node) InstallImage(image Image) {
	n.SetDisk(image.disk, image.Ledger)
	n.Diverged = image.diverged
	n.DiskAddresses = image.addresses
}

// ReplaceDisk gives the node an empty disk.
func (n *Node) ReplaceDisk() {
	n.SetDisk(n.W.newDisk(), oracle.NewLedger(n.Seat))
	n.Diverged = false
}

// LoseLog deletes all files in the node's log directory.
func (n *Node) LoseLog() {
	d := n.DurableImage()
	for _, f := range d.DurableFiles(LogDir) {
		if err := d.Lose(f.Path); err != nil {
			panic(err) // cannot happen, because an image has no pending operations
		}
	}
	n.SetDisk(d, oracle.NewLedger(n.Seat))
	n.recordStrandedMeta()
}

// updateConfigFile adds the current voters to the configuration file of a node that starts without
// a vote. No peer would contact such a node, so it must know which voters to contact. The
// configuration files of voters are never updated.
func (n *Node) updateConfigFile() {
	if !n.Ledger.Votes() {
		n.listed = n.W.Voters()
		n.copyPeerAddresses()
	}
}

// copyPeerAddresses gives the node the addresses that etcd's API lists for its peers, if the operator uses that API.
func (n *Node) copyPeerAddresses() {
	for _, peer := range n.W.Nodes {
		if peer != n && n.W.Opts.MemberCalls {
			n.peerAddresses[peer.Seat] = n.W.Truth.Log.Address(peer.Name())
		}
	}
}

// applyConfigFile updates c with the changes made to the node's configuration file since the
// cluster was bootstrapped.
func (n *Node) applyConfigFile(c *core.Config) {
	c.Seats[n.Seat].Address = n.W.Opts.Address(n.Seat, n.Moves)
	for seat := range c.Seats {
		s := &c.Seats[seat]
		s.Learner = s.Learner && !n.listed.Has(core.Seat(seat))
		s.Address = cmp.Or(n.peerAddresses[seat], s.Address)
	}
	if n.W.Opts.EtcdFlags {
		return // etcd has no flag for the cluster's identity
	}
	// All of the initial voters may have empty disks by now, so pin the cluster's identity to
	// prevent a second bootstrap. The file is not edited after a recovery, unless that has created a clone.
	w := n.W
	if w.Truth.Log.Newest().Seats != w.Opts.Voters() || w.Disaster.struck || w.Disaster.Active() || w.Budget.Exceeded {
		c.ClusterIncarnation = w.Truth.firstCluster().String()
	}
}

// DiskHealthy reports whether the node is using its own disk and that disk has no faults. A copy of
// such a disk contains exactly the writes that the simulator has recorded as durable.
func (n *Node) DiskHealthy() bool {
	return n.Ledger.Genesis != nil && !n.Unopened && !n.W.Nemesis.Swapped().Has(n.Seat) && n.StandIn == nil &&
		n.Exemption == NotExempt && !n.Corrupted && !n.LateSyncError && !n.MayStop && !n.Tap.Failed && n.FullUntil <= n.W.Now
}

// diskIsNew reports whether the node's disk was replaced and the new disk has not yet recorded a
// newly chosen instance. Until then, the master may still rely on acknowledgements from the
// previous disk.
func (n *Node) diskIsNew() bool { return n.DiskChanges > 0 && n.Ledger.Hard.Commit <= n.diskChangedAt }

// endExemptions marks nodes as healthy again once they have recovered from a disk rollback. A node
// has recovered when it can vote and has caught up with all of the state that it lost. Further data
// loss may then be injected.
func (w *World) endExemptions() {
	for _, n := range w.Nodes {
		whole := n.Exemption == ExemptRolledBack && !n.Ledger.Hard.Promised.Less(n.Forgot.B) && n.Ledger.Hard.Commit >= n.Forgot.Through
		if whole && n.Vote() == core.VoteCounts && !w.Truth.Log.Changing() {
			n.Exemption = NotExempt
			w.Line(trace.Fault, n.Id(), "votes again and is no longer exempt from liveness")
		}
	}
}

// Vote returns the voting status that the node's process reports, or VoteUnknown if the node is
// down.
func (n *Node) Vote() core.Vote {
	if !n.Up || n.Replica == nil {
		return core.VoteUnknown
	}
	return n.Replica.Status(n.Clk.At(n.W.Now)).Vote
}

// votersChanged returns the function to call when branch t chooses an entry that changes the voters.
func (w *World) votersChanged(t *Truth) oracle.ChangeHook {
	return func(c *oracle.Configuration, m *core.Membership) {
		w.TraceCluster(trace.World, -1, "instance %d is chosen: the member IDs from instance %d are %v", c.At, c.From, w.memberIDs(c))
		t.Steps.Changed(c, m)
		if t.Log != nil && c.Seats == t.Log.Configuration(c.At).Seats {
			w.Counts[config.FaultReadmitted]++
		}
	}
}

// memberIDs returns the member ID that each node has in c, or 0 for a node that does not vote.
func (w *World) memberIDs(c *oracle.Configuration) []core.MemberID {
	ids := make([]core.MemberID, len(w.Nodes))
	for _, n := range w.Nodes {
		ids[n.Seat] = c.Voter(n.Seat).ID
	}
	return ids
}

// swapped is a pair of nodes whose disks are swapped.
type swapped struct{ one, two *Node }

// SwapDisks swaps the disks of n and the next node for span nanoseconds. Both nodes must refuse to
// start during that time, because a data directory records its owner.
//
// A swap happens at most once per run. Faulty disks are never swapped, so that data loss does not
// move between nodes. Empty disks are never swapped, because any node may use one.
func SwapDisks(w *World, n *Node, span int64) {
	if w.Opts.DiskCorruption == 0 || len(w.Nodes) < 2 || w.Nemesis.swaps > 0 || w.Truth.Log.Prefix == 0 {
		return
	}
	s := &swapped{n, w.Nodes[(int(n.Seat)+1)%len(w.Nodes)]}
	for _, n := range []*Node{s.one, s.two} {
		if n.Ledger.EverDamaged || n.LateSyncError || n.MayStop || n.FullUntil > w.Now || n.Unopened ||
			n.Ledger.Incarnation.IsZero() || n.StandIn != nil {
			return
		}
	}
	w.Nemesis.swaps++
	w.Counts[config.FaultSwap]++
	w.Kill(true, s.one, s.two)
	w.TraceCluster(trace.Fault, -1, "the disks of n%d and n%d are swapped", s.one.Seat, s.two.Seat)
	s.one.Disk, s.two.Disk = s.two.Disk, s.one.Disk
	w.Nemesis.swapped = s
	w.Push(Event{At: w.Now + span, Kind: EvScript, Run: w.swapBack})
}

// swapBack undoes SwapDisks. It does nothing if no disks are swapped.
func (w *World) swapBack() {
	s := w.Nemesis.swapped
	if s == nil {
		return
	}
	w.TraceCluster(trace.Fault, -1, "n%d and n%d have their own disks again", s.one.Seat, s.two.Seat)
	s.one.Disk, s.two.Disk = s.two.Disk, s.one.Disk
	w.Nemesis.swapped = nil
}

// Swapped returns the nodes that currently have another node's disk.
func (m *Nemesis) Swapped() core.SeatSet {
	if m.swapped == nil {
		return 0
	}
	return m.swapped.one.Self() | m.swapped.two.Self()
}

// IfOwnDisk calls do unless n currently has another node's disk.
func (w *World) IfOwnDisk(n *Node, do func()) {
	if !w.Nemesis.Swapped().Has(n.Seat) {
		do()
	}
}
