package fault

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// This file defines network partitions, each a set of directed links that drop all traffic for a
// while. In the partial partitions (bridge, ring, chain, star and constrained), some node can still
// reach a majority. They expose protocols that stall because they treat contact with a master as
// proof that the master has a quorum.

// Isolate cuts all links to and from n.
func Isolate(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(simnet.Around("isolate", n.Self(), w.Seats()), span)
}

// CutInbound cuts all links to n. The node can still send.
func CutInbound(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(simnet.Between("deaf", w.Seats()&^n.Self(), n.Self()), span)
}

// CutOutbound cuts all links from n. The node can still receive.
func CutOutbound(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(simnet.Between("mute", n.Self(), w.Seats()&^n.Self()), span)
}

// Halves splits the cluster into two groups that cannot reach each other.
func Halves(w *cluster.World, n *cluster.Node, span int64) {
	half := n.Self() | w.Following(n, len(w.Nodes)/2-1)
	w.CutFor(simnet.Around("halves", half, w.Seats()), span)
}

// OneLink cuts the link from n to the next node, in that direction only.
func OneLink(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(simnet.Between("link", n.Self(), w.Following(n, 1)), span)
}

// Bridge splits the other nodes into two groups that can both reach n but cannot reach each other.
func Bridge(w *cluster.World, n *cluster.Node, span int64) {
	half := w.Following(n, len(w.Nodes)/2)
	w.CutFor(simnet.Around("bridge", half, w.Seats()&^n.Self()), span)
}

// Ring partitions the network so that every node can reach a majority, but no two nodes reach the
// same majority. With fewer than five nodes this requires one-way links.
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

// Chain arranges the nodes in a line that starts at n. Each node can reach only its neighbours.
func Chain(w *cluster.World, n *cluster.Node, span int64) {
	w.CutFor(w.CutAllExcept("chain", n, func(from, to int) bool { return from-to == 1 || to-from == 1 }), span)
}

// hubOf returns the position, relative to n, of the hub of a star partition. The hub is the second
// node after n, or the first in a two-node cluster.
func hubOf(w *cluster.World, n *cluster.Node) int { return min(2, len(w.Nodes)-1) }

// Star cuts all links except those to and from one hub node, which is not n.
func Star(w *cluster.World, n *cluster.Node, span int64) {
	hub := hubOf(w, n)
	w.CutFor(w.CutAllExcept("star", n, func(from, to int) bool { return from == hub || to == hub }), span)
}

// Constrained sets up an election in which the only node that can win has a stale log. It first
// isolates one node, the hub, so that the hub misses chosen entries. It then isolates n and lets
// the remaining nodes reach only the hub.
func Constrained(w *cluster.World, n *cluster.Node, span int64) {
	hub := hubOf(w, n)
	w.CutFor(simnet.Around("constrained", w.NodeAfter(n, hub).Self(), w.Seats()), span/2)
	w.Later(span/2, func() {
		w.CutFor(w.CutAllExcept("constrained", n, func(from, to int) bool {
			return from != 0 && to != 0 && (from == hub || to == hub)
		}), span)
	})
}

// Rivals lets two nodes become master without learning of each other, usually in the same round.
//
// At first the master is the only link between two groups, and all heartbeats are dropped. The master
// loses its lease and votes for a candidate of each group, because it has granted no lease to the
// first. It is then isolated while the groups are reconnected. Accept messages are dropped for longer,
// so each rival still holds its own values when the next election compares them.
func Rivals(w *cluster.World, master *cluster.Node, span int64) {
	lease := int64(w.Opts.Lease)
	elections := lease * 3 / 2 // the grants expire after one lease period
	Bridge(w, master, elections)
	DropEverywhere(config.GroupHeartbeats)(w, master, elections)
	DropEverywhere(config.GroupAccepts)(w, master, elections+span)
	w.Later(elections, func() { Isolate(w, master, lease+span) })
}

// flapping repeatedly applies and heals a partition, about once per election timeout.
func flapping(w *cluster.World, span int64, shape func() *simnet.Cut) {
	lease := int64(w.Opts.Lease)
	for at := int64(0); at < 2*span; at += lease * 8 / 5 {
		w.Later(at, func() { w.CutFor(shape(), lease*6/5) })
	}
}

// Flap repeatedly isolates and reconnects n.
func Flap(w *cluster.World, n *cluster.Node, span int64) {
	flapping(w, span, func() *simnet.Cut { return simnet.Around("flap", n.Self(), w.Seats()) })
}

// FlapLink repeatedly cuts and restores the links between n and the next node.
func FlapLink(w *cluster.World, n *cluster.Node, span int64) {
	flapping(w, span, func() *simnet.Cut { return simnet.Around("flap-link", n.Self(), n.Self()|w.Following(n, 1)) })
}

// IsolateSite cuts the links between n's site and all other sites. If there is only one site, it
// isolates n.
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

// IsolateAndWaive isolates the datacentre of the node after n, where n is normally the master.
// Updates then block if the quorum rule requires every datacentre. An operator tells the cluster to
// stop waiting for that datacentre, and reverts this after the partition heals.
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

// maxLagPeriods is the maximum number of lease periods for which LagBehindLog isolates a node.
const maxLagPeriods = 6

// LagBehindLog isolates n until its peers have truncated the log entries that it lacks, so that it
// needs a snapshot to catch up. Only one node is isolated at a time, because the others must keep
// making progress.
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

// pollLag heals the partition c once n needs a snapshot, or when the given deadline passes. It
// polls ten times per lease period.
func pollLag(w *cluster.World, c *simnet.Cut, n *cluster.Node, until int64) {
	if w.Now >= until || needsSnapshot(w, n) {
		w.EndCut(c)
		return
	}
	w.Later(int64(w.Opts.Lease)/10, func() { pollLag(w, c, n, until) })
}

// needsSnapshot reports whether all running peers have truncated the next entry that n needs.
func needsSnapshot(w *cluster.World, n *cluster.Node) bool {
	for _, o := range w.Nodes {
		if o != n && o.Up && o.Replica != nil && o.Replica.Status(o.Clk.At(w.Now)).Log.Base <= n.Ledger.Last+1 {
			return false
		}
	}
	return true
}

// DropEverywhere returns a fault that drops the messages of group g on all links.
func DropEverywhere(g config.KindGroup) func(*cluster.World, *cluster.Node, int64) {
	return func(w *cluster.World, _ *cluster.Node, span int64) {
		w.Net.BlockedUntil[g] = max(w.Net.BlockedUntil[g], w.Now+span)
	}
}

// DropFromNode returns a fault that drops the messages of group g that one node sends. This causes
// a gray failure: a master still sends heartbeats, or a voter still grants leases, while blocking
// the progress of the cluster.
func DropFromNode(g config.KindGroup) func(*cluster.World, *cluster.Node, int64) {
	return func(w *cluster.World, n *cluster.Node, span int64) { w.DropOutbound(n, g, w.Now+span) }
}

// Clog holds back all messages to n until span has elapsed. No message is lost.
func Clog(w *cluster.World, n *cluster.Node, span int64) {
	for from := range w.Nodes {
		l := &w.Net.Links[from][n.Seat]
		l.CloggedUntil = max(l.CloggedUntil, w.Now+span)
	}
}

// CutClients makes n and about half of the other nodes unreachable for clients.
func CutClients(w *cluster.World, n *cluster.Node, span int64) {
	set := n.Self() | w.Following(n, len(w.Nodes)/2)
	for s := range w.Net.UnreachableUntil {
		if set.Has(core.Seat(s)) {
			w.Net.UnreachableUntil[s] = max(w.Net.UnreachableUntil[s], w.Now+span)
		}
	}
}
