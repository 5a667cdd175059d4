package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Self is the set of this node alone.
func (n *Node) Self() core.SeatSet { return core.SeatSet(0).With(n.Seat) }

// Behind returns the k-th node behind n, in seat order and around.
func (w *World) NodeAfter(n *Node, k int) *Node { return w.Nodes[(int(n.Seat)+k)%len(w.Nodes)] }

// Following returns the k nodes behind n, in seat order and around.
func (w *World) Following(n *Node, k int) (set core.SeatSet) {
	for i := range k {
		set = set.With(w.NodeAfter(n, 1+i).Seat)
	}
	return set
}

// Only returns the cut that leaves a link where open says so; both are told as
// places behind n.
func (w *World) CutAllExcept(name string, n *Node, open func(from, to int) bool) *simnet.Cut {
	c := &simnet.Cut{Name: name}
	for i := range w.Nodes {
		for j := range w.Nodes {
			c.Links[w.NodeAfter(n, i).Seat][w.NodeAfter(n, j).Seat] = i != j && !open(i, j)
		}
	}
	return c
}

// BothLinks: two nodes don't reach each other.
func BothLinks(w *World, n *Node, span int64) {
	w.CutFor(simnet.Around("master-link", n.Self(), n.Self()|w.Following(n, 1)), span)
}

// Withhold: no message of some kinds leaves a node, until then.
func (w *World) DropOutbound(n *Node, g config.KindGroup, until int64) {
	for to := range w.Nodes {
		l := &w.Net.Links[n.Seat][to]
		l.BlockedUntil[g] = max(l.BlockedUntil[g], until)
	}
}

// Shorten: only short frames leave a node, until then, as where somebody drops long
// packets and tells nobody.
func (w *World) DropLongFrames(n *Node, until int64) {
	for to := range w.Nodes {
		l := &w.Net.Links[n.Seat][to]
		l.SmallMTUUntil = max(l.SmallMTUUntil, until)
	}
}

// Later lets something happen unless all faults have ended by then.
func (w *World) Later(d int64, run func()) {
	w.Push(Event{At: w.Now + d, Kind: EvScript, Run: func() {
		if !w.Healed {
			run()
		}
	}})
}

// CutFor cuts links for a while.
func (w *World) CutFor(c *simnet.Cut, span int64) {
	w.StartCut(c)
	w.Push(Event{At: w.Now + span, Kind: evEndCut, cut: c})
}

// StartCut stops links until EndCut.
func (w *World) StartCut(c *simnet.Cut) {
	w.Net.Begin(c)
	w.Nemesis.Cuts = append(w.Nemesis.Cuts, c)
}

// EndCut lets them carry messages again.
func (w *World) EndCut(c *simnet.Cut) {
	if !c.Ended {
		w.traceCluster(trace.Fault, -1, "%s ends", c.Name)
	}
	w.Net.End(c)
}
