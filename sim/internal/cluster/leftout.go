package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// In the liveness phase a core of nodes that can lead and choose is whole: all of
// them up, all links between them good. Whatever else there is may stay broken for
// good, in any way, and must not keep the core from its progress.

// A permanentFault is one way to stay broken. It is told the node, a member of the core,
// and how long its rhythm is.
type permanentFault struct {
	Name  string
	apply func(w *World, n, member *Node, interval int64)
}

// PermanentFaults are all of them; the first is the default.
var PermanentFaults = []permanentFault{
	{"cut off", func(w *World, n, _ *Node, _ int64) { w.cutPermanently(simnet.Around("left out", n.Self(), w.Seats())) }},
	{"deaf", func(w *World, n, _ *Node, _ int64) { w.cutPermanently(simnet.Between("left out", w.Seats(), n.Self())) }},
	{"mute", func(w *World, n, _ *Node, _ int64) { w.cutPermanently(simnet.Between("left out", n.Self(), w.Seats())) }},
	{"at the end of a bridge", func(w *World, n, m *Node, _ int64) {
		w.cutPermanently(simnet.Around("left out", n.Self(), w.present()&^m.Self()|n.Self()))
	}},
	{"hearing one", func(w *World, n, m *Node, _ int64) {
		w.cutPermanently(simnet.Between("left out", n.Self(), w.present()))
		w.cutPermanently(simnet.Between("left out", w.present()&^m.Self(), n.Self()))
	}},
	{"heard by one", func(w *World, n, m *Node, _ int64) {
		w.cutPermanently(simnet.Between("left out", w.present(), n.Self()))
		w.cutPermanently(simnet.Between("left out", n.Self(), w.present()&^m.Self()))
	}},
	{"deaf for one", func(w *World, n, m *Node, _ int64) { w.cutPermanently(simnet.Between("left out", m.Self(), n.Self())) }},
	{"mute for one", func(w *World, n, m *Node, _ int64) { w.cutPermanently(simnet.Between("left out", n.Self(), m.Self())) }},
	{"flapping", func(w *World, n, _ *Node, interval int64) { w.flapForever(n, interval) }},
	{"lossy", func(w *World, n, _ *Node, _ int64) { w.Net.Break(n.Seat, true) }},
	{"sending no accepts", func(w *World, n, _ *Node, _ int64) { w.DropOutbound(n, config.GroupAccepts, Never) }},
	{"sending no votes", func(w *World, n, _ *Node, _ int64) { w.DropOutbound(n, config.GroupVotes, Never) }},
	{"sending no heartbeats", func(w *World, n, _ *Node, _ int64) { w.DropOutbound(n, config.GroupHeartbeats, Never) }},
	{"out of elections", func(w *World, n, _ *Node, _ int64) { w.DropOutbound(n, config.GroupElections, Never) }},
	{"sending no entries", func(w *World, n, _ *Node, _ int64) { w.DropOutbound(n, config.GroupCatchUp, Never) }},
	{"sending no last words", func(w *World, n, _ *Node, _ int64) { w.DropOutbound(n, config.GroupHandOvers, Never) }},
	{"sending only short frames", func(w *World, n, _ *Node, _ int64) { w.DropLongFrames(n, Never) }},
}

// FlapIntervals are how long a node that flaps for good is out of reach at a time, in
// tenths of a lease period; then it is in reach for half as long.
var FlapIntervals = []int64{1, 4, 8, 11, 15, 25}

// ExcludeNodes takes nodes away for good, as many as the cluster can do without; the
// first boot needs them all.
func (w *World) ExcludeNodes() {
	if !w.Opts.LeaveOut || w.Truth.Ghost.Prefix == 0 || w.Live.site.name != "" {
		return
	}
	out := w.Budget.Unavailable()
	var apart []func() // done when it is known which nodes are left
	for range (len(w.Nodes) - 1) / 2 {
		w.exclusionDraws++
		k := w.exclusionDraws
		c := w.Choose(choice.Identity{N: k}, choice.DecideLeaveOut, choice.Always(2*len(w.Nodes)))
		n := w.Nodes[c%len(w.Nodes)]
		if c == 0 || n.Excluded || !w.Budget.Viable(out.With(n.Seat)) {
			continue
		}
		out = out.With(n.Seat)
		n.Excluded = true
		w.Counts[config.FaultLeaveOut]++
		if c <= len(w.Nodes) {
			apart = append(apart, func() { w.applyPermanentFault(k, n) })
			continue
		}
		w.traceCluster(trace.Fault, int(n.Seat), "n%d stays down", n.Seat)
		n.StaysDown = true
		if n.Up {
			n.Deaths++
			n.DieAs("for good", false)
		}
	}
	for _, leave := range apart {
		leave()
	}
}

// applyPermanentFault leaves a node up, and broken in one of the ways.
func (w *World) applyPermanentFault(k uint32, n *Node) {
	c := w.Choose(choice.Identity{N: k}, choice.DecideLeftOutMode, choice.Always(len(PermanentFaults)-1))
	mode := PermanentFaults[c]
	var members []*Node
	for _, o := range w.Nodes {
		if !o.Excluded {
			members = append(members, o)
		}
	}
	member := members[w.Choose(choice.Identity{N: k}, choice.DecideLeftOutPeer, choice.Always(len(members)))%len(members)]
	interval := FlapIntervals[w.Choose(choice.Identity{N: k, M: 1}, choice.DecideLeftOutMode, choice.Always(len(FlapIntervals)-1))]
	w.traceCluster(trace.Fault, int(n.Seat), "n%d stays %s (n%d)", n.Seat, mode.Name, member.Seat)
	if c != 0 {
		w.Counts[config.FaultLeftOutPartly]++
	}
	mode.apply(w, n, member, interval*int64(w.Opts.Lease)/10)
}

// present returns the seats that are not left out.
func (w *World) present() (set core.SeatSet) {
	for _, n := range w.Nodes {
		if !n.Excluded {
			set = set.With(n.Seat)
		}
	}
	return set
}

// flapForever takes a node out of reach, and back, and so on.
func (w *World) flapForever(n *Node, interval int64) {
	if !n.Excluded {
		return // a quiet period is over
	}
	c := simnet.Around("left out", n.Self(), w.Seats())
	w.cutPermanently(c)
	w.Push(Event{At: w.Now + interval, Kind: EvScript, Run: func() {
		w.Net.End(c)
		w.Push(Event{At: w.Now + interval/2, Kind: EvScript, Run: func() { w.flapForever(n, interval) }})
	}})
}

// cutPermanently begins a cut that only the end of a quiet period ends.
func (w *World) cutPermanently(c *simnet.Cut) {
	w.Net.Begin(c)
	w.permanentCuts = append(w.permanentCuts, c)
}

// lossy reports whether the node was left out by breaking its links.
func (n *Node) lossy() bool { return n.Excluded && n.W.Net.Broken(n.Seat) }
