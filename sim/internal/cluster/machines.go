package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates what an operator does with machines. It empties and starts the machine for a reservation,
// moves members to other addresses, and starts the disks of removed members by mistake.

// machineState is the part of Node that tracks its addresses and the disks of earlier members with its name.
type machineState struct {
	Moves        int // number of the address at which the next process starts
	lastAddress  int // highest number of an address that the operator has assigned
	changeDraws  uint32
	removedDisks []*RemovedDisk // oldest first
	// StandIn is the removed disk that the node has instead of its own, or nil.
	StandIn *RemovedDisk
	own     ownMachine // what StandIn has displaced
}

// A RemovedDisk is the disk of a member that an operator has removed.
type RemovedDisk struct {
	image    Image
	moves    int
	listedID uint64 // of the removed member
	// From is the first instance that the disk must not receive.
	From     core.Instance
	removals int // number of members that the cluster had removed when the disk was put aside
}

// Incarnation returns the ID of the disk.
func (d *RemovedDisk) Incarnation() core.Incarnation { return d.image.Ledger.Incarnation }

// ownMachine describes a node's real machine while a removed disk runs in its place.
type ownMachine struct {
	image *Image // nil for an empty disk
	moves int
	off   bool
}

// NewAddress returns the number of an address that the node has never had.
func (n *Node) NewAddress() int {
	n.lastAddress++
	return n.lastAddress
}

// OwnMoves returns the number of the address of the node's real machine.
func (n *Node) OwnMoves() int {
	if n.StandIn != nil {
		return n.own.moves
	}
	return n.Moves
}

// drawsChange decides whether the operator gives a machine a new address or a new disk.
func (n *Node) drawsChange() bool {
	n.changeDraws++
	odds := choice.Odds{PPM: 500_000, Outcomes: 1}
	return n.W.Choose(choice.Identity{A: n.Id(), N: n.changeDraws}, choice.DecideMachine, odds) != 0
}

// TakeDown kills the node's process, if it is running, and restarts it a quarter of a lease period later.
func (n *Node) TakeDown(why string) {
	if n.Up {
		n.Deaths++
		n.DieAs(why, false)
		n.W.Push(Event{At: n.W.Now + int64(n.W.Opts.Lease)/4, Kind: EvStart, Node: n.Id()})
	}
}

// MayEmpty reports whether n is no member, and the cluster does not need its disk any more.
func (n *Node) MayEmpty() bool {
	w := n.W
	g := w.Truth.Log
	free := n.Place() == nil && !g.Configuration(g.Prefix).Seats.Has(n.Seat) && !w.Nemesis.Swapped().Has(n.Seat)
	return free && (n.Off || n.StandIn != nil || w.Budget.MayLoseDisk(n))
}

// empty switches off a node that is no member, and gives it an empty disk. If it was a member, its disk is kept for
// the fault removed-disk.
func (n *Node) empty() {
	w := n.W
	g := w.Truth.Log
	n.TakeDown("machine is emptied")
	n.Off = true
	// A cluster can recognize only a disk whose own log lists it, up to the entry that removes it.
	from := g.RemovedFrom(n.Seat)
	recorded := from != 0 && g.RecordedAt(n.Ledger.Incarnation, min(n.Ledger.Hard.Commit, from-2))
	if recorded && n.DiskHealthy() && !n.Diverged && g.VersionAt(from-1) >= config.PlacesVersion {
		removed := &RemovedDisk{image: n.TakeImage(), moves: n.Moves, listedID: g.ListedIDOfDisk(n.Ledger.Incarnation),
			From: from, removals: g.Removals()}
		n.removedDisks = append(n.removedDisks, removed)
	}
	n.ReplaceDisk()
	n.joinsExisting = true
}

// startAtPlace starts the node at the address that the chosen membership has for it.
func (n *Node) startAtPlace() {
	place := n.Place()
	if place == nil || n.StandIn != nil {
		return
	}
	if n.mustMoveTo(place) {
		_, moves := config.MachineAt(place.Address)
		n.moveTo(moves)
	}
	n.switchOn()
}

// mustMoveTo reports whether an operator has recorded an address for the node that its machine does not have yet.
func (n *Node) mustMoveTo(place *core.Member) bool {
	_, moves := config.MachineAt(place.Address)
	return moves > n.Moves || moves < n.Moves && place.Former == n.W.Opts.Address(n.Seat, n.Moves)
}

func (n *Node) moveTo(moves int) {
	n.W.Line(trace.Fault, n.Id(), "moves to %s", n.W.Opts.Address(n.Seat, moves))
	n.TakeDown("machine is moved")
	n.Moves = moves
	n.copyPeerAddresses() // a node that finds none of its addresses in the log takes itself for a copy
}

// followMove moves a member to the address that the operator has recorded for it. The new machine may have an
// empty disk.
func (n *Node) followMove() {
	before := n.Moves
	n.startAtPlace()
	if n.Moves != before && n.drawsChange() && n.W.Budget.MayLoseDisk(n) {
		n.W.Counts[config.FaultWipe]++
		n.ReplaceDisk()
	}
}

// assistMachines completes the procedures of etcd that faults have interrupted. It starts each machine at the address
// that an operator has recorded, and records the address of a machine that has lost its disk and so cannot prove its
// identity.
func (w *World) assistMachines() {
	for _, n := range w.Nodes {
		place := n.Place()
		if place == nil || n.Excluded {
			continue
		}
		n.giveUpHopelessPromotion(place)
		pending := w.Nemesis.PendingChange
		if pending != nil && pending.byCall {
			continue
		}
		switch {
		case n.Off && place.Name == "", n.mustMoveTo(place):
			n.startAtPlace()
			w.Live.Restart()
		case place.Name == "" && n.isTakenForRemoved():
			for _, other := range w.Nodes {
				other.ScheduleUpgrade()
			}
		case place.Name == "" && n.omitsMaster():
			n.TakeDown("its list of members is updated")
			w.Live.Restart()
		case n.needsNewAddressRecorded(place) && pending == nil:
			w.ChangeMembers(n.NewMove(n.Moves))
		}
	}
}

// needsNewAddressRecorded reports whether the node has left the address of its place, and cannot prove its identity.
func (n *Node) needsNewAddressRecorded(place *core.Member) bool {
	_, moves := config.MachineAt(place.Address)
	// The cluster may have recorded a disk that has not stored the genesis, and that therefore starts as an empty one.
	provesIdentity := n.hasRecordedDisk() && n.Ledger.Genesis != nil
	return moves < n.Moves && !n.Off && (place.Name == "" || n.W.Opts.EtcdFlags && !provesIdentity)
}

// giveUpHopelessPromotion ends the operator's wait for the promotion of a node that refuses to start until its address
// is recorded. The operator makes one change at a time, and would otherwise never follow the advice in that refusal.
func (n *Node) giveUpHopelessPromotion(place *core.Member) {
	o := n.W.Nemesis.PendingChange
	awaitsPromotion := o != nil && o.Op == core.MemberOpPromote && o.concerns(n) && !o.waiting
	if awaitsPromotion && !n.Up && n.needsNewAddressRecorded(place) {
		n.W.TraceCluster(trace.Fault, int(n.Seat), "the operator gives up the request to %s", o)
		n.W.Nemesis.PendingChange = nil
	}
}

// isTakenForRemoved reports whether the node has copied the log of an outdated peer, and is therefore refused by a cluster
// whose protocol version cannot tell it from a removed disk. The operator must then complete the upgrade.
func (n *Node) isTakenForRemoved() bool {
	g := n.W.Truth.Log
	return g.VersionAt(g.Prefix) < config.PlacesVersion && n.IsRunning() && n.Ledger.Genesis != nil && n.Status().WasRemoved
}

// omitsMaster reports whether the node is empty, and its list of members lacks the master, which alone can admit it.
// The node then advises the operator to complete that list, without which etcd would not even start.
func (n *Node) omitsMaster() bool {
	isOmitted := func(peer *Node) bool { return peer.Leads() && !n.listed.Has(peer.Seat) }
	return n.IsRunning() && n.Ledger.Genesis == nil && slices.ContainsFunc(n.W.Nodes, isOmitted)
}

// hasRecordedDisk reports whether the chosen membership lists the disk that the node has.
func (n *Node) hasRecordedDisk() bool {
	place := n.Place()
	disk := n.Ledger.Incarnation
	return place != nil && !disk.IsZero() && (place.Incarnation == disk || place.Joined == disk)
}

// hasEarlierDisk reports whether the node is a member, but has a disk that the cluster recorded earlier, and the
// cluster now records another one. An unmounted disk can return in this way.
func (n *Node) hasEarlierDisk() bool {
	place := n.Place()
	if place == nil || place.Incarnation.IsZero() && place.Joined.IsZero() {
		return false
	}
	return !n.hasRecordedDisk() && n.W.Truth.Log.ListedIDOfDisk(n.Ledger.Incarnation) != 0
}

// machineFaults lists the faults that concern the machine of one member. Each has a function that injects it
// and reports whether it could, and the names of its variants in schedules.
var machineFaults = []struct {
	class    config.Fault
	inject   func(n *Node, variant int, span int64) bool
	variants []string
}{
	{config.FaultMove, (*Node).move, MoveWords},
	{config.FaultRemovedDisk, (*Node).startRemovedDisk, RemovedDiskWords},
	{config.FaultStranger, (*Node).startStranger, StrangerWords},
	{config.FaultRefusal, (*Node).provokeRefusal, RefusalWords},
}

// drawMachineFaults may inject the machineFaults in the given slot.
func (m *Nemesis) drawMachineFaults(slot uint32) {
	w := m.W
	for _, f := range machineFaults {
		id := choice.Identity{N: slot, M: uint32(f.class)}
		odds := choice.Odds{PPM: w.Opts.Rates[f.class], Outcomes: len(f.variants) - 1}
		variant := w.Choose(id, choice.DecideMachineFault, odds)
		if variant == 0 {
			continue
		}
		first := w.Nodes[w.Choose(id, choice.DecideMachineTarget, choice.Always(len(w.Nodes)))%len(w.Nodes)]
		span := w.Durations.Fault[w.Choose(id, choice.DecideMachineDuration, w.Durations.Fault.Odds())]
		injected := false
		for k := 0; k < len(w.Nodes) && !injected && w.Truth.Log.Prefix > 0 && !w.Disaster.Active(); k++ {
			injected = f.inject(w.NodeAfter(first, k), variant, span)
		}
		if injected {
			w.Counts[f.class]++
		} else {
			w.noEffect(id, choice.DecideMachineFault, overBudget)
		}
	}
}

// MoveWords names the variants of the fault move.
var MoveWords = []string{"", "after a request to the cluster", "without a request to the cluster"}

const moveAfterRequest = 1

// move gives a member or a reservation a new address. After a request, the machine keeps its former address for span
// nanoseconds.
func (n *Node) move(variant int, span int64) bool {
	w := n.W
	if n.Place() == nil || n.StandIn != nil || w.Nemesis.PendingChange != nil || w.Now < w.Nemesis.noChangeUntil {
		return false
	}
	if variant == moveAfterRequest {
		o := n.NewMove(n.NewAddress())
		o.StartAfter = span
		w.ChangeMembers(o)
		return true
	}
	if !n.hasRecordedDisk() {
		return false
	}
	n.moveTo(n.NewAddress())
	return true
}

// RemovedDiskWords names the variants of the fault removed-disk.
var RemovedDiskWords = []string{"", "the oldest removed disk at its former address",
	"the oldest removed disk at the address of its successor", "the newest removed disk at its former address",
	"the newest removed disk at the address of its successor"}

// startRemovedDisk runs a removed disk for span nanoseconds, during which the node's real machine is down.
func (n *Node) startRemovedDisk(variant int, span int64) bool {
	w := n.W
	g := w.Truth.Log
	if !w.Opts.EtcdFlags { // an operator who adds or promotes the name admits the disk that is calling
		n.removedDisks = slices.DeleteFunc(n.removedDisks, func(d *RemovedDisk) bool {
			return g.ListedIDOfDisk(d.Incarnation()) != d.listedID
		})
	}
	if !n.mayHaveStandIn() {
		return false
	}
	removed := n.removedDisks[0]
	if variant > 2 {
		removed = n.removedDisks[len(n.removedDisks)-1]
	}
	n.removedDisks = slices.DeleteFunc(n.removedDisks, func(d *RemovedDisk) bool { return d == removed })
	n.TakeDown("a removed disk takes its place")
	n.own = ownMachine{moves: n.Moves, off: n.Off}
	if n.Ledger.Genesis != nil {
		n.own.image = new(n.TakeImage())
	}
	n.InstallImage(removed.image)
	n.StandIn = removed
	if variant%2 == 1 {
		n.Moves = removed.moves
	}
	if !w.Opts.EtcdFlags {
		removed.From = g.Members().Instance + 1 // the name was open to any disk until the successor's was recorded
	}
	w.Line(trace.Fault, n.Id(), "gets a disk that was removed at instance %d, at %s", removed.From,
		w.Opts.Address(n.Seat, n.Moves))
	w.Coverage.HitIf(g.Listed().Find(n.Name()) != nil, MarkNameReused)
	w.Coverage.HitIf(g.Removals()-removed.removals > rememberedRemovals, MarkRemovedLongAgo)
	n.switchOn()
	changes := n.DiskChanges
	w.Later(2*span, func() {
		if n.DiskChanges == changes {
			n.endStandIn()
		}
	})
	return true
}

// rememberedRemovals is the number of removed names and of replaced disks that a membership lists.
const rememberedRemovals = 8

// mayHaveStandIn reports whether the node has a removed disk, and its own can be put aside and restored.
//
// With a configuration file, an operator who adds or promotes a name admits any disk with that name. The cluster must
// then refuse the removed disk only after it has recorded the disk of the new member.
func (n *Node) mayHaveStandIn() bool {
	w := n.W
	if len(n.removedDisks) == 0 || n.StandIn != nil || n.Diverged || w.Disaster.struck {
		return false
	}
	if o := w.Nemesis.PendingChange; o != nil && o.concerns(n) || !w.Opts.EtcdFlags && !n.hasRecordedDisk() {
		return false
	}
	restorable := n.DiskHealthy() || n.Unopened && n.Ledger.Incarnation.IsZero()
	return restorable && w.Budget.MayLoseDisk(n)
}

// endStandIn gives the node its own disk and address back. It does nothing if no removed disk has taken their place.
func (n *Node) endStandIn() {
	removed := n.StandIn
	if removed == nil {
		return
	}
	n.TakeDown("the removed disk is taken out")
	n.StandIn = nil
	if n.DiskHealthy() && !n.Diverged && n.Ledger.Incarnation == removed.Incarnation() {
		removed.image = n.TakeImage()
		n.removedDisks = append(n.removedDisks, removed)
		slices.SortStableFunc(n.removedDisks, func(a, b *RemovedDisk) int { return a.removals - b.removals })
	}
	if n.own.image != nil {
		n.InstallImage(*n.own.image)
	} else {
		n.ReplaceDisk()
	}
	n.Moves = n.own.moves
	n.Off = true
	if !n.own.off {
		n.switchOn()
	}
	n.W.Line(trace.Fault, n.Id(), "has its own disk again")
}
