package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Nemesis brings the faults that fill slots: every half lease period has a slot,
// whose number is the identity of what the decider puts in, so that emptying one
// slot leaves all others as they were.
type Nemesis struct {
	W    *World
	Cuts []*simnet.Cut // under way
	// Ordered is the change of members that an operator waits for; nil: none.
	PendingChange *MemberChange
	// sourcesDie is how many of the next sources of snapshots do.
	SourcesToKill int
	LagCut        *simnet.Cut // of the node that the others leave behind; nil: none was
	swaps         int
	swapped       *swapped // nil: none at present
}

// Begin lets the first fault slot come.
func (m *Nemesis) Begin() {
	for n := range uint32(2 * m.W.Opts.Leases) {
		m.W.Push(Event{At: int64(n+1) * int64(m.W.Opts.Lease) / 2, Kind: evFaultSlot, N: n + 1})
	}
}

// slot draws, class by class, what a slot brings, and when in it: no class knows of
// the others, so that a new one leaves them as they were.
func (m *Nemesis) slot(n uint32) {
	w := m.W
	w.Checks.Overdue()
	w.endExemptions()
	m.drawAdminOp(n)
	m.drawDivergence(n)
	if w.Healed {
		return
	}
	for f := range config.SlotFaults {
		id := choice.Identity{A: uint8(f), N: n}
		if !w.Opts.Faults.Has(f) || w.Choose(id, choice.DecideFault, w.slotOdds(f)) == 0 {
			continue
		}
		d := int64(w.Choose(id, choice.DecideFaultAt, choice.Always(1000))) * int64(w.Opts.Lease) / 2000
		w.Push(Event{At: w.Now + d, Kind: evFault, Node: uint8(f), N: n})
	}
}

// slotShare is how many classes a run has on average: together they fill a slot
// with the odds of the option.
const slotShare = 8

// slotOdds is the law by which a class fills a slot.
func (w *World) slotOdds(f config.Fault) choice.Odds {
	return choice.Odds{PPM: min(w.Opts.Fault*max(w.faults[f].Weight, 1)/slotShare, choice.Million), Outcomes: 1}
}

// Strike lets the fault of a slot happen.
func (m *Nemesis) InjectSlotFault(f config.Fault, n uint32) {
	w := m.W
	if w.Healed {
		return
	}
	id := choice.Identity{A: uint8(f), N: n}
	who := w.Nodes[w.Choose(id, choice.DecideFaultTarget, choice.Always(len(w.Nodes)))%len(w.Nodes)]
	span := w.Durations.Fault[w.Choose(id, choice.DecideFaultDuration, w.Durations.Fault.Odds())]
	w.Inject(f, who, span)
}

// SlotFault is what a class that fills slots does: to which node, for how long.
type SlotFault struct {
	Inject       func(w *World, n *Node, span int64)
	AtMaster     bool // aims at the node that serves, while one does
	CountsItself bool // counts itself, where it happens
	Weight       int  // how often it comes, against the others; 0 means 1
}

// Faults has a line per class that fills slots.
type Faults [config.SlotFaults]SlotFault

// Inject brings one fault of a class that fills slots.
func (w *World) Inject(what config.Fault, who *Node, span int64) {
	f := &w.faults[what]
	if s := w.Truth.Leases.Holder; f.AtMaster && s != core.NoSeat {
		who = w.Nodes[s]
	}
	if !f.CountsItself {
		w.Counts[what]++
	}
	w.traceCluster(trace.Fault, int(who.Seat), "fault %v n%d for %s", what, who.Seat, FormatTime(span))
	f.Inject(w, who, span)
}

// DropMaster has an operator tell a node to step down.
func (w *World) DropMaster(n *Node) {
	if n.Up {
		w.SendAdmin(n, DropMaster, nil)
	}
}

// But returns all nodes except one.
func (w *World) Except(not *Node) []*Node {
	var all []*Node
	for _, n := range w.Nodes {
		if n != not {
			all = append(all, n)
		}
	}
	return all
}

// Kill ends processes; each comes back after a time of its own.
func (w *World) Kill(power bool, nodes ...*Node) {
	for _, n := range nodes {
		if n.Up {
			n.Deaths++
			n.DieAs("a fault", power)
			d := w.Durations.Down[w.Choose(choice.Identity{A: n.Id(), N: n.Deaths}, choice.DecideDown, w.Durations.Down.Odds())]
			w.Push(Event{At: w.Now + d, Kind: EvStart, Node: n.Id()})
		} else if power && !n.LateSyncError && !n.LostWriteUndetectable() {
			w.Counts[config.FaultPower]++
			n.losePower(choice.Identity{A: n.Id(), N: n.Deaths, B: 1})
		}
	}
}

// Restart ends a process and starts the next at once.
func (w *World) Restart(n *Node) {
	if !n.Up {
		return
	}
	n.Deaths++
	n.DieAs("a fault", false)
	w.Push(Event{At: w.Now + int64(w.Opts.Lease)/200, Kind: EvStart, Node: n.Id()})
}

// Forget keeps one node out of the reach of the node that serves until its grant is
// over, and restarts those whose grants still count: what they granted must bind
// them although they don't remember it.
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

// Seats is the set of all nodes.
func (w *World) Seats() (all core.SeatSet) {
	for _, n := range w.Nodes {
		all = all.With(n.Seat)
	}
	return all
}

// healPermanently makes the liveness phase the last, if there is one by then.
func (w *World) healPermanently() {
	w.inQuietPeriod = false
	if !w.Healed {
		w.Heal()
	}
}

// Heal ends all faults, except that a minority may be left out, and begins
// the liveness phase.
func (w *World) Heal() {
	w.traceCluster(trace.World, -1, "all faults end")
	w.Healed = true
	w.swapBack()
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
	w.Live.begin()
}

// Sees takes in a message that leaves a node.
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
			w.Kill(false, n)
		}
	}})
}
