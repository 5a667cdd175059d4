package fault

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// Shapes of partitions: sets of directed links that carry nothing for a while.
// Those of partial connectivity have names of their own: in each of them somebody
// still reaches a majority, and yet a protocol that takes "I hear a master" for
// "there is a quorum" makes no progress.

// Isolate cuts all links of a node.
func Isolate(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(simnet.Around("isolate", n.Self(), w.Seats()), span)
}

// Deaf: nobody reaches it.
func CutInbound(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(simnet.Between("deaf", w.Seats()&^n.Self(), n.Self()), span)
}

// Mute: it reaches nobody.
func CutOutbound(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(simnet.Between("mute", n.Self(), w.Seats()&^n.Self()), span)
}

// Halves: two groups that don't reach each other.
func Halves(w *cluster.World, n *cluster.Node, span int64) {
	half := n.Self() | w.Following(n, len(w.Nodes)/2-1)
	w.CutFor(simnet.Around("halves", half, w.Seats()), span)
}

// OneLink: one direction of one link.
func OneLink(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(simnet.Between("link", n.Self(), w.Following(n, 1)), span)
}

// Bridge: two groups that don't reach each other, but both reach one node.
func Bridge(w *cluster.World, n *cluster.Node, span int64) {
	half := w.Following(n, len(w.Nodes)/2)
	w.CutFor(simnet.Around("bridge", half, w.Seats()&^n.Self()), span)
}

// Ring: every node has a majority in reach, and no two the same. With few nodes
// that takes one-way links.
func Ring(w *cluster.World, n *cluster.Node, span int64) {
	size := len(w.Nodes)
	w.CutFor(w.CutAllExcept("ring", n, func(from, to int) bool {
		ahead := (from - to + size) % size
		if size < 5 {
			return ahead <= size/2
		}
		return ahead == 1 || ahead == size-1
	}), span)
}

// Chain: nodes in a row, each in reach of its neighbours only.
func Chain(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(w.CutAllExcept("chain", n, func(from, to int) bool { return from-to == 1 || to-from == 1 }), span)
}

// hubOf is the only node that the others still reach in a star around the second
// node behind n, or the first where there is no second.
func hubOf(w *cluster.World, n *cluster.Node) int { return min(2, len(w.Nodes)-1) }

// Star: the links to one node are all that is left, and n isn't that one.
func Star(w *cluster.World, n *cluster.Node, span int64) {
	hub := hubOf(w, n)
	w.CutFor(w.CutAllExcept("star", n, func(from, to int) bool { return from == hub || to == hub }), span)
}

// Constrained: one node misses for a while what is chosen; then n is cut off, and
// the others reach only the one that has missed it.
func Constrained(w *cluster.World, n *cluster.Node, span int64) {
	hub := hubOf(w, n)
	w.CutFor(simnet.Around("constrained", w.NodeAfter(n, hub).Self(), w.Seats()), span/2)
	w.Later(span/2, func() {
		w.CutFor(w.CutAllExcept("constrained", n, func(from, to int) bool {
			return from != 0 && to != 0 && (from == hub || to == hub)
		}), span)
	})
}

// flapping cuts links and gives them back, about once an election time-out.
func flapping(w *cluster.World, span int64, shape func() *simnet.Cut) {
	lease := int64(w.Opts.Lease)
	for at := int64(0); at < 2*span; at += lease * 8 / 5 {
		w.Later(at, func() { w.CutFor(shape(), lease*6/5) })
	}
}

// Flap: one node.
func Flap(w *cluster.World, n *cluster.Node, span int64) {
	flapping(w, span, func() *simnet.Cut { return simnet.Around("flap", n.Self(), w.Seats()) })
}

// FlapLink: two nodes.
func FlapLink(w *cluster.World, n *cluster.Node, span int64) {
	flapping(w, span, func() *simnet.Cut { return simnet.Around("flap-link", n.Self(), n.Self()|w.Following(n, 1)) })
}

// IsolateSite: the site of a node loses its links to the others.
func IsolateSite(w *cluster.World, n *cluster.Node, span int64) {
	var site core.SeatSet
	for _, o := range w.Nodes {
		if w.Opts.Site(o.Seat) == w.Opts.Site(n.Seat) {
			site = site.With(o.Seat)
		}
	}
	if site == w.Seats() {
		site = n.Self()
	}
	w.CutFor(simnet.Around("site", site, w.Seats()), span)
}

// IsolateAndWaive cuts off a datacentre where the node that serves doesn't stand. With
// the rule of localities updates wait for it then, and an operator waives it while they
// do; later it counts again.
func IsolateAndWaive(w *cluster.World, n *cluster.Node, span int64) {
	if w.Opts.Datacentres < 2 {
		return
	}
	next := w.NodeAfter(n, 1).Seat
	lost := w.Opts.Datacentre(next)
	site := w.Opts.SeatsIn(int(next) % w.Opts.Datacentres)
	w.Counts[config.FaultWaive]++
	w.CutFor(simnet.Around("waive", site, w.Seats()), span)
	lease := int64(w.Opts.Lease)
	w.Later(lease/4, func() { w.SendAdmin(n, cluster.Waive(lost, true), nil) })
	w.Later(span+lease/4, func() {
		if s := w.Truth.Leases.Holder; s != core.NoSeat {
			w.SendAdmin(w.Nodes[s], cluster.Waive(lost, false), nil)
		}
	})
}

// maxLagPeriods is how long a node stays away at most, in lease periods.
const maxLagPeriods = 6

// Outrun: one node loses all links until no log holds what it lacks any more, so that it
// needs a snapshot when it is back. One at a time: the others must get on.
func LagBehindLog(w *cluster.World, n *cluster.Node, _ int64) {
	if m := &w.Nemesis; m.LagCut != nil && !m.LagCut.Ended {
		return
	}
	w.Counts[config.FaultForceSnapshot]++
	c := simnet.Around("outrun", n.Self(), w.Seats())
	w.Nemesis.LagCut = c
	w.StartCut(c)
	pollLag(w, c, n, w.Now+maxLagPeriods*int64(w.Opts.Lease))
}

// outruns looks now and then whether the others are ahead enough.
func pollLag(w *cluster.World, c *simnet.Cut, n *cluster.Node, until int64) {
	if w.Now >= until || needsSnapshot(w, n) {
		w.EndCut(c)
		return
	}
	w.Later(int64(w.Opts.Lease)/10, func() { pollLag(w, c, n, until) })
}

// outran reports whether a node lacks what no other's log holds.
func needsSnapshot(w *cluster.World, n *cluster.Node) bool {
	for _, o := range w.Nodes {
		if o != n && o.Up && o.Replica != nil && o.Replica.Status(o.Clk.At(w.Now)).Log.Base <= n.Ledger.Last+1 {
			return false
		}
	}
	return true
}

// DropEverywhere: no message of some kinds passes anywhere.
func DropEverywhere(g config.KindGroup) func(*cluster.World, *cluster.Node, int64) {
	return func(w *cluster.World, _ *cluster.Node, span int64) {
		w.Net.BlockedUntil[g] = max(w.Net.BlockedUntil[g], w.Now+span)
	}
}

// Withheld: nothing of some kinds leaves n. Of a master that still sends heartbeats,
// or of a voter that still grants leases, this makes one that holds the others up.
func DropFromNode(g config.KindGroup) func(*cluster.World, *cluster.Node, int64) {
	return func(w *cluster.World, n *cluster.Node, span int64) { w.DropOutbound(n, g, w.Now+span) }
}

// Clog: nothing reaches n, and nothing is lost either.
func Clog(w *cluster.World, n *cluster.Node, span int64) {
	for from := range w.Nodes {
		l := &w.Net.Links[from][n.Seat]
		l.CloggedUntil = max(l.CloggedUntil, w.Now+span)
	}
}

// Unseen: clients don't reach n and about half of the others.
func CutClients(w *cluster.World, n *cluster.Node, span int64) {
	set := n.Self() | w.Following(n, len(w.Nodes)/2)
	for s := range w.Net.UnreachableUntil {
		if set.Has(core.Seat(s)) {
			w.Net.UnreachableUntil[s] = max(w.Net.UnreachableUntil[s], w.Now+span)
		}
	}
}
