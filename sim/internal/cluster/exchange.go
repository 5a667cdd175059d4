package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// exchanges is about a node whose disk or vote changes.
type diskChangeState struct {
	DiskChanges   int               // how often
	Moves         int               // to a machine with another address
	Unopened      bool              // no process has started on the present one yet
	Forgot        core.Acknowledged // what it held before it was last rolled back
	changeSteps   uint32            // that it took part in (members.go)
	listed        core.SeatSet      // the voters that its file has beside the founders
	diskChangedAt core.Instance     // so much was chosen by the last time
}

// Exchange gives a node that is down another disk, which holds what the ledger says. The old
// ledger stays known: its promises were made, and a ballot may rest on them.
func (n *Node) SetDisk(d *simdisk.Mem, holds *oracle.Ledger) {
	w := n.W
	w.Counts[config.FaultFilled] += uint64(n.Disk.Counters().Full)
	old := *n.Ledger
	w.Truth.Proposals.Retire(&old)
	w.Truth.Steps.Wiped(n.Seat)
	*n.Ledger = *holds
	n.Disk = d
	n.FullUntil = 0
	n.Verified = VerifiedStore{}
	n.Damaged = holds.Damaged
	n.Corrupted = false
	n.lostWrite = nil
	n.Exemption = NotExempt
	n.DiskChanges++
	n.diskChangedAt = w.Truth.Ghost.Prefix
	n.Unopened = true
}

// ReplaceDisk gives the node an empty disk.
func (n *Node) ReplaceDisk() {
	n.SetDisk(n.W.newDisk(), oracle.NewLedger(n.Seat))
	n.Diverged = false
}

// LoseLog takes all files of the node's log away.
func (n *Node) LoseLog() {
	d := n.DurableImage()
	for _, f := range d.DurableFiles(LogDir) {
		if err := d.Lose(f.Path); err != nil {
			panic(err) // nothing is pending on an image
		}
	}
	n.SetDisk(d, oracle.NewLedger(n.Seat))
}

// updateConfigFile gives a node that starts without a vote the present voters: nobody would call it.
// The files of all others stay as old as they are.
func (n *Node) updateConfigFile() {
	if !n.Ledger.Votes() {
		n.listed = n.W.Voters()
	}
}

// applyConfigFile puts in what the node's own file says otherwise than the one that founded the cluster.
func (n *Node) applyConfigFile(c *core.Config) {
	c.Seats[n.Seat].Address = n.W.Opts.Address(n.Seat, n.Moves)
	for seat := range c.Seats {
		c.Seats[seat].Learner = c.Seats[seat].Learner && !n.listed.Has(core.Seat(seat))
	}
	if g := n.W.Truth.Ghost; g.Newest().Seats != n.W.Opts.Voters() { // all founders may be blank by now
		c.ClusterIncarnation = g.Genesis.Cluster.String()
	}
}

// Sound reports whether the node's disk is its own and in order, so that an image of it holds what its ledger says.
func (n *Node) DiskHealthy() bool {
	return n.Ledger.Genesis != nil && !n.Unopened && !n.W.Nemesis.Swapped().Has(n.Seat) &&
		n.Exemption == NotExempt && !n.Corrupted && !n.LateSyncError && !n.MayStop && !n.Tap.Failed && n.FullUntil <= n.W.Now
}

// recent reports whether the node has learned nothing new since it got its disk: the master may
// still go by what the one before has said.
func (n *Node) diskIsNew() bool { return n.DiskChanges > 0 && n.Ledger.Hard.Commit <= n.diskChangedAt }

// endExemptions gives the budget back what rolled-back disks took, once they vote and hold more than
// anybody can remind them of.
func (w *World) endExemptions() {
	for _, n := range w.Nodes {
		whole := n.Exemption == ExemptRolledBack && !n.Ledger.Hard.Promised.Less(n.Forgot.B) && n.Ledger.Hard.Commit >= n.Forgot.Through
		if whole && n.vote() == core.VoteCounts && !w.Truth.Ghost.Changing() {
			n.Exemption = NotExempt
			w.Line(trace.Fault, n.Id(), "votes again, and is excused no more")
		}
	}
}

// vote returns what the process says of its vote.
func (n *Node) vote() core.Vote {
	if !n.Up || n.Replica == nil {
		return core.VoteUnknown
	}
	return n.Replica.Status(n.Clk.At(n.W.Now)).Vote
}

// changed takes in that other voters are chosen.
func (w *World) votersChanged(c *oracle.Configuration) {
	ids := make([]core.MemberID, len(w.Nodes))
	for _, n := range w.Nodes {
		ids[n.Seat] = c.Voter(n.Seat).ID
	}
	w.traceCluster(trace.World, -1, "instance %d is chosen: from instance %d on the member ids are %v", c.At, c.From, ids)
	w.Truth.Steps.Changed(c.At, c.From, ids)
	if c.Seats == w.Truth.Ghost.Configuration(c.At).Seats {
		w.Counts[config.FaultReadmitted]++
	}
}

// swapped is two nodes that have each other's disk.
type swapped struct{ one, two *Node }

// SwapDisks gives two nodes each other's disk for a while. Both must refuse to start
// as long as that lasts: the directory says whose it is. It is once per run, and never
// about disks that are hurt, so that no node's losses move to another, or blank: those are
// anybody's.
func SwapDisks(w *World, n *Node, span int64) {
	if w.Opts.DiskCorruption == 0 || len(w.Nodes) < 2 || w.Nemesis.swaps > 0 || w.Truth.Ghost.Prefix == 0 {
		return
	}
	s := &swapped{n, w.Nodes[(int(n.Seat)+1)%len(w.Nodes)]}
	for _, n := range []*Node{s.one, s.two} {
		if n.Damaged || n.LateSyncError || n.MayStop || n.FullUntil > w.Now || n.Unopened || n.Ledger.Incarnation.IsZero() {
			return
		}
	}
	w.Nemesis.swaps++
	w.Counts[config.FaultSwap]++
	w.Kill(true, s.one, s.two)
	w.traceCluster(trace.Fault, -1, "n%d and n%d have each other's disk", s.one.Seat, s.two.Seat)
	s.one.Disk, s.two.Disk = s.two.Disk, s.one.Disk
	w.Nemesis.swapped = s
	w.Push(Event{At: w.Now + span, Kind: EvScript, Run: w.swapBack})
}

// swapBack gives them their own again.
func (w *World) swapBack() {
	s := w.Nemesis.swapped
	if s == nil {
		return
	}
	w.traceCluster(trace.Fault, -1, "n%d and n%d have their own disks again", s.one.Seat, s.two.Seat)
	s.one.Disk, s.two.Disk = s.two.Disk, s.one.Disk
	w.Nemesis.swapped = nil
}

// Away returns the nodes that have another's disk.
func (m *Nemesis) Swapped() core.SeatSet {
	if m.swapped == nil {
		return 0
	}
	return m.swapped.one.Self() | m.swapped.two.Self()
}

// IfOwnDisk does something to a node's disk, if it is its own.
func (w *World) IfOwnDisk(n *Node, do func()) {
	if !w.Nemesis.Swapped().Has(n.Seat) {
		do()
	}
}
