package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Nemesis schedules the faults of a run. Time is divided into slots of half a lease period, and
// each random decision is identified by its slot number. Removing a fault from one slot, as the
// shrinker does, therefore leaves all other slots unchanged.
type Nemesis struct {
	W    *World
	Cuts []*simnet.Cut // partitions started so far
	// PendingChange is the membership change that the operator is waiting for, or nil.
	PendingChange *MemberChange
	Attempts      []*Attempt // all membership requests so far
	doubtful      []doubtfulChange
	noChangeUntil int64  // the operator requests no membership change before this time
	numbers       uint32 // call numbers and listed IDs that the operator has drawn
	// SourcesToKill is the number of nodes that will be crashed when they next send a snapshot.
	SourcesToKill int
	SourceKiller  choice.Identity // decision that has set SourcesToKill
	LagCut        *simnet.Cut     // latest partition that forces a node to need a snapshot, or nil
	swaps         int
	swapped       *swapped // nil unless two disks are currently swapped
	// divergences holds, for each node, the decision that has last set its WillDiverge.
	divergences [config.MaxNodes]choice.Identity
}

// Begin schedules all fault slots of the run.
func (m *Nemesis) Begin() {
	m.W.drawClockJump(0)
	for n := range uint32(2 * m.W.Opts.Leases) {
		m.scheduleSlot(n + 1)
	}
}

func (m *Nemesis) scheduleSlot(n uint32) {
	m.W.Push(Event{At: int64(n) * int64(m.W.Opts.Lease) / 2, Kind: evFaultSlot, N: n})
}

// slot decides which faults occur in slot n, and when. Each fault class is drawn independently, so
// adding a class does not change the decisions for the others.
func (m *Nemesis) slot(n uint32) {
	w := m.W
	w.Checks.SlotBegins()
	w.endExemptions()
	w.pollHosts()
	m.drawAdminOp(n)
	m.drawDivergence(n)
	w.Disaster.Observe()
	w.Destination.slot(n)
	if w.Healed {
		return
	}
	w.Disaster.draw(n)
	w.drawClockJump(n)
	m.drawMachineFaults(n)
	for f := range config.SlotFaults {
		id := choice.Identity{A: uint8(f), N: n}
		if !w.Opts.Faults.Has(f) || w.Choose(id, choice.DecideFault, w.slotOdds(f)) == 0 {
			continue
		}
		d := int64(w.Choose(id, choice.DecideFaultAt, choice.Always(1000))) * int64(w.Opts.Lease) / 2000
		w.Push(Event{At: w.Now + d, Kind: evFault, Node: uint8(f), N: n})
	}
}

// slotShare is the average number of fault classes enabled in a run. The overall fault probability,
// Options.Fault, is divided by slotShare to get the probability of a single class.
const slotShare = 8

// slotOdds returns the probability that a fault of class f occurs in a slot.
func (w *World) slotOdds(f config.Fault) choice.Odds {
	return choice.Odds{PPM: min(w.Opts.Fault*max(w.faults[f].Weight, 1)/slotShare, choice.Million), Outcomes: 1}
}

// InjectSlotFault injects the fault of class f that was drawn for slot n, with a random target node
// and duration.
func (m *Nemesis) InjectSlotFault(f config.Fault, n uint32) {
	w := m.W
	id := choice.Identity{Kind: choice.DecideFault, A: uint8(f), N: n}
	if w.Healed {
		w.noEffect(id, choice.DecideFault, faultsHaveEnded)
		return
	}
	who := w.targetOf(f, nil)
	if who == nil {
		who = w.Nodes[w.Choose(id, choice.DecideFaultTarget, w.targetOdds())%len(w.Nodes)]
	}
	span := w.Durations.Fault[0]
	if !slices.Contains(instantaneous, f) {
		span = w.Durations.Fault[w.Choose(id, choice.DecideFaultDuration, w.Durations.Fault.Odds())]
	}
	w.noteIgnoredDetails(id, f, span)
	w.injectFor(id, f, who, span)
}

// targetOf returns the lease holder if the fault class targets it and there is one, and otherwise n.
func (w *World) targetOf(f config.Fault, n *Node) *Node {
	if s := w.Truth.Leases.Holder; w.faults[f].AtMaster && s != core.NoSeat {
		return w.Nodes[s]
	}
	return n
}

// SlotFault describes how to inject one fault class. Its Inject function receives the target node
// and the duration in nanoseconds.
type SlotFault struct {
	Inject       func(w *World, n *Node, span int64)
	AtMaster     bool // target the lease holder, if there is one
	CountsItself bool // the fault counts its own injections instead of World.Inject
	Weight       int  // relative frequency, where 0 is treated as 1
}

// Faults holds one SlotFault for each fault class that the nemesis schedules.
type Faults [config.SlotFaults]SlotFault

// Inject injects one fault of the given class for span nanoseconds. The fault affects the given
// node, unless the class targets the lease holder and there is one.
func (w *World) Inject(what config.Fault, who *Node, span int64) {
	f := &w.faults[what]
	who = w.targetOf(what, who)
	if !f.CountsItself {
		w.Counts[what]++
	}
	w.TraceCluster(trace.Fault, int(who.Seat), "fault %v n%d for %s", what, who.Seat, FormatTime(span))
	f.Inject(w, who, span)
}

// DropMaster sends n an admin request to step down, if n is running.
func (w *World) DropMaster(n *Node) {
	if n.Up {
		w.SendAdmin(n, DropMaster, nil).Resigns = true
	}
}

// Except returns all nodes except the given one.
func (w *World) Except(not *Node) []*Node {
	var all []*Node
	for _, n := range w.Nodes {
		if n != not {
			all = append(all, n)
		}
	}
	return all
}

// Kill crashes the processes of the given nodes and restarts each after a random delay. If power is
// set, the machines also lose power, including those whose process is already down.
func (w *World) Kill(power bool, nodes ...*Node) {
	for _, n := range nodes {
		if n.Up {
			n.Deaths++
			n.DieAs("injected fault", power)
			d := w.Durations.Down[w.Choose(choice.Identity{A: n.Id(), N: n.Deaths}, choice.DecideDown, w.Durations.Down.Odds())]
			w.Push(Event{At: w.Now + d, Kind: EvStart, Node: n.Id()})
		} else if power && !n.LateSyncError && !n.LostWriteUndetectable() {
			w.Counts[config.FaultPower]++
			n.losePower(choice.Identity{A: n.Id(), N: n.Deaths, B: 1})
		}
	}
}

// Restart crashes the node's process and starts a new one almost immediately.
func (w *World) Restart(n *Node) {
	if !n.Up {
		return
	}
	n.Deaths++
	n.DieAs("injected fault", false)
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/200, Kind: EvStart, Node: n.Id()})
}

// RestartGrantors tests that a restarted node honours a lease grant that it no longer remembers. It
// disconnects one node from the master until that node's grant has expired. It then repeatedly
// restarts the other nodes, whose grants are still valid.
func (w *World) RestartGrantors(master *Node, span int64) {
	BothLinks(w, master, span)
	every := int64(w.Opts.Lease) / 3
	for at := every * 4; at < span; at += every {
		n := w.Nodes[(int(master.Seat)+2+int(at/every)%max(1, len(w.Nodes)-2))%len(w.Nodes)]
		w.Push(Event{At: w.Now + at, Kind: EvScript, Run: func() {
			if !w.Healed {
				w.Restart(n)
			}
		}})
	}
}

// Seats returns the set of all nodes.
func (w *World) Seats() (all core.SeatSet) {
	for _, n := range w.Nodes {
		all = all.With(n.Seat)
	}
	return all
}

// healPermanently stops fault injection for the rest of the run. If faults are already paused, the
// pause becomes permanent. The Director may postpone this.
func (w *World) healPermanently() {
	if w.Director != nil && w.Director.Prolongs() {
		w.prolong()
		return
	}
	w.InQuietPeriod = false
	if !w.Healed {
		w.Heal()
	}
}

// Heal stops all faults and starts the liveness phase, in which the cluster must recover. A
// minority of nodes may stay faulty.
func (w *World) Heal() {
	w.TraceCluster(trace.World, -1, "all faults end")
	if w.Director != nil {
		w.Director.Healing()
	}
	w.Healed = true
	w.swapBack()
	w.endStranger()
	for _, n := range w.Nodes {
		n.endStandIn()
	}
	w.Disaster.heal()
	for _, c := range w.Nemesis.Cuts {
		w.Net.End(c)
	}
	w.Net.Heal()
	w.loseSite()
	w.ExcludeNodes()
	for _, n := range w.Nodes {
		n.SlowDiskUntil = 0
		n.SlowLoopUntil = 0
		n.FullUntil = w.Now
		if w.Opts.Drift {
			n.SetRate(0)
		}
		n.Disk.SetCapacity(0)
		n.Disk.FailSync(0)
		if n.PausedUntil > w.Now {
			n.PausedUntil = w.Now
			n.Resume()
		}
		if !n.Up {
			w.Push(Event{At: w.Now, Kind: EvStart, Node: n.Id()})
		}
	}
	w.Live.Begin()
}

// ObserveSend inspects a message that n is sending and triggers the faults that are tied to
// membership proposals and snapshot chunks.
func (m *Nemesis) ObserveSend(n *Node, msg core.Message) {
	w := m.W
	if a, ok := msg.(*core.Accept); ok && len(a.Values) == 1 && a.Values[0].Kind() == core.KindMembers {
		n.maybeFaultMidChange()
	}
	if c, ok := msg.(*core.SnapshotChunk); !ok || c.Done || c.Gone || m.SourcesToKill == 0 || w.Healed {
		return
	}
	m.SourcesToKill--
	life := n.Life
	w.Push(Event{At: w.Now, Kind: EvScript, Run: func() {
		if n.Up && n.Life == life {
			w.Counts[config.FaultKillSource]++
			w.TookEffect(m.SourceKiller)
			w.Kill(false, n)
		}
	}})
}
