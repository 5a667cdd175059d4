package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Self returns the set that contains only this node.
func (n *Node) Self() core.SeatSet { return core.SeatSet(0).With(n.Seat) }

// NodeAfter returns the k-th node after n in index order, wrapping around.
func (w *World) NodeAfter(n *Node, k int) *Node { return w.Nodes[(int(n.Seat)+k)%len(w.Nodes)] }

// Following returns the set of the k nodes after n in index order, wrapping around.
func (w *World) Following(n *Node, k int) (set core.SeatSet) {
	for i := range k {
		set = set.With(w.NodeAfter(n, 1+i).Seat)
	}
	return set
}

// CutAllExcept returns a partition that cuts every link for which the function open returns false.
// That function identifies nodes by their position relative to n, which has position 0.
func (w *World) CutAllExcept(name string, n *Node, open func(from, to int) bool) *simnet.Cut {
	c := &simnet.Cut{Name: name}
	for i := range w.Nodes {
		for j := range w.Nodes {
			c.Links[w.NodeAfter(n, i).Seat][w.NodeAfter(n, j).Seat] = i != j && !open(i, j)
		}
	}
	return c
}

// BothLinks cuts the link between n and the next node in both directions, for span nanoseconds.
func BothLinks(w *World, n *Node, span int64) {
	w.CutFor(simnet.Around("master-link", n.Self(), n.Self()|w.Following(n, 1)), span)
}

// DropOutbound drops all messages of group g that n sends before the given simulated time.
func (w *World) DropOutbound(n *Node, g config.KindGroup, until int64) {
	for to := range w.Nodes {
		l := &w.Net.Links[n.Seat][to]
		l.BlockedUntil[g] = max(l.BlockedUntil[g], until)
	}
}

// DropLongFrames silently drops the long frames that n sends before the given simulated time, like
// a network path with an MTU black hole.
func (w *World) DropLongFrames(n *Node, until int64) {
	for to := range w.Nodes {
		l := &w.Net.Links[n.Seat][to]
		l.SmallMTUUntil = max(l.SmallMTUUntil, until)
	}
}

// Later calls run after d nanoseconds, unless fault injection has stopped by then.
func (w *World) Later(d int64, run func()) {
	w.Push(Event{At: w.Now + d, Kind: EvScript, Run: func() {
		if !w.Healed {
			run()
		}
	}})
}

// CutFor applies the partition c for span nanoseconds.
func (w *World) CutFor(c *simnet.Cut, span int64) {
	w.StartCut(c)
	w.Push(Event{At: w.Now + span, Kind: evEndCut, cut: c})
}

// StartCut applies the partition c until EndCut or Heal is called.
func (w *World) StartCut(c *simnet.Cut) {
	w.Net.Begin(c)
	w.Nemesis.Cuts = append(w.Nemesis.Cuts, c)
}

// EndCut heals the partition c.
func (w *World) EndCut(c *simnet.Cut) {
	if !c.Ended {
		w.TraceCluster(trace.Fault, -1, "partition %s ends", c.Name)
	}
	w.Net.End(c)
}
