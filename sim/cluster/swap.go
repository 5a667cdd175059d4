package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/config"
	"github.com/openvstorage/arakoon-go/sim/trace"
)

// swapped is two nodes that have each other's disk.
type swapped struct{ one, two *Node }

// SwapDisks gives two nodes each other's disk for a while. Both must refuse to start
// as long as that lasts: the directory says whose it is. It is once per run, and never
// about disks that are hurt, so that no node's losses move to another, or blank: those are
// anybody's.
func SwapDisks(w *World, n *Node, span int64) {
	if w.Opts.Rot == 0 || len(w.Nodes) < 2 || w.Nemesis.swaps > 0 || w.Truth.Ghost.Prefix == 0 {
		return
	}
	s := &swapped{n, w.Nodes[(int(n.Seat)+1)%len(w.Nodes)]}
	for _, n := range []*Node{s.one, s.two} {
		if n.Hurt || n.Late || n.MayStop || n.NoRoom > w.Now || n.Unopened || n.Ledger.Incarnation.IsZero() {
			return
		}
	}
	w.Nemesis.swaps++
	w.Counts[config.FaultSwap]++
	w.Kill(true, s.one, s.two)
	w.note(trace.Fault, -1, "n%d and n%d have each other's disk", s.one.Seat, s.two.Seat)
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
	w.note(trace.Fault, -1, "n%d and n%d have their own disks again", s.one.Seat, s.two.Seat)
	s.one.Disk, s.two.Disk = s.two.Disk, s.one.Disk
	w.Nemesis.swapped = nil
}

// Away returns the nodes that have another's disk.
func (m *Nemesis) Away() core.SeatSet {
	if m.swapped == nil {
		return 0
	}
	return m.swapped.one.Self() | m.swapped.two.Self()
}

// AtHome does something to a node's disk, if it is its own.
func (w *World) AtHome(n *Node, do func()) {
	if !w.Nemesis.Away().Has(n.Seat) {
		do()
	}
}
