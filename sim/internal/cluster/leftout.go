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

// A leftWay is one way to stay broken. It is told the node, a member of the core,
// and how long its rhythm is.
type leftWay struct {
	Name  string
	apply func(w *World, n, member *Node, rhythm int64)
}

// LeftWays are all of them; the first is the default.
var LeftWays = []leftWay{
	{"cut off", func(w *World, n, _ *Node, _ int64) { w.cutForGood(simnet.Around("left out", n.Self(), w.Seats())) }},
	{"deaf", func(w *World, n, _ *Node, _ int64) { w.cutForGood(simnet.Between("left out", w.Seats(), n.Self())) }},
	{"mute", func(w *World, n, _ *Node, _ int64) { w.cutForGood(simnet.Between("left out", n.Self(), w.Seats())) }},
	{"at the end of a bridge", func(w *World, n, m *Node, _ int64) {
		w.cutForGood(simnet.Around("left out", n.Self(), w.present()&^m.Self()|n.Self()))
	}},
	{"hearing one", func(w *World, n, m *Node, _ int64) {
		w.cutForGood(simnet.Between("left out", n.Self(), w.present()))
		w.cutForGood(simnet.Between("left out", w.present()&^m.Self(), n.Self()))
	}},
	{"heard by one", func(w *World, n, m *Node, _ int64) {
		w.cutForGood(simnet.Between("left out", w.present(), n.Self()))
		w.cutForGood(simnet.Between("left out", n.Self(), w.present()&^m.Self()))
	}},
	{"deaf for one", func(w *World, n, m *Node, _ int64) { w.cutForGood(simnet.Between("left out", m.Self(), n.Self())) }},
	{"mute for one", func(w *World, n, m *Node, _ int64) { w.cutForGood(simnet.Between("left out", n.Self(), m.Self())) }},
	{"flapping", func(w *World, n, _ *Node, rhythm int64) { w.flapForever(n, rhythm) }},
	{"lossy", func(w *World, n, _ *Node, _ int64) { w.Net.Break(n.Seat, true) }},
	{"sending no accepts", func(w *World, n, _ *Node, _ int64) { w.Withhold(n, config.GroupAccepts, Never) }},
	{"sending no votes", func(w *World, n, _ *Node, _ int64) { w.Withhold(n, config.GroupVotes, Never) }},
	{"sending no heartbeats", func(w *World, n, _ *Node, _ int64) { w.Withhold(n, config.GroupHeartbeats, Never) }},
	{"out of elections", func(w *World, n, _ *Node, _ int64) { w.Withhold(n, config.GroupElections, Never) }},
	{"sending no entries", func(w *World, n, _ *Node, _ int64) { w.Withhold(n, config.GroupCatchUp, Never) }},
	{"sending no last words", func(w *World, n, _ *Node, _ int64) { w.Withhold(n, config.GroupHandOvers, Never) }},
	{"sending only short frames", func(w *World, n, _ *Node, _ int64) { w.Shorten(n, Never) }},
}

// LeftRhythms are how long a node that flaps for good is out of reach at a time, in
// tenths of a lease period; then it is in reach for half as long.
var LeftRhythms = []int64{1, 4, 8, 11, 15, 25}

// LeaveOut takes nodes away for good, as many as the cluster can do without; the
// first boot needs them all.
func (w *World) LeaveOut() {
	if !w.Opts.LeaveOut || w.Truth.Ghost.Prefix == 0 || w.Live.site.name != "" {
		return
	}
	out := w.Budget.Out()
	var apart []func() // done when it is known which nodes are left
	for range (len(w.Nodes) - 1) / 2 {
		w.lefts++
		k := w.lefts
		c := w.Choose(choice.Identity{N: k}, choice.DecideLeaveOut, choice.Always(2*len(w.Nodes)))
		n := w.Nodes[c%len(w.Nodes)]
		if c == 0 || n.LeftOut || !w.Budget.Viable(out.With(n.Seat)) {
			continue
		}
		out = out.With(n.Seat)
		n.LeftOut = true
		w.Counts[config.FaultLeaveOut]++
		if c <= len(w.Nodes) {
			apart = append(apart, func() { w.leaveApart(k, n) })
			continue
		}
		w.note(trace.Fault, int(n.Seat), "n%d stays down", n.Seat)
		n.Gone = true
		if n.Up {
			n.Deaths++
			n.DieAs("for good", false)
		}
	}
	for _, leave := range apart {
		leave()
	}
}

// leaveApart leaves a node up, and broken in one of the ways.
func (w *World) leaveApart(k uint32, n *Node) {
	c := w.Choose(choice.Identity{N: k}, choice.DecideLeftHow, choice.Always(len(LeftWays)-1))
	way := LeftWays[c]
	var members []*Node
	for _, o := range w.Nodes {
		if !o.LeftOut {
			members = append(members, o)
		}
	}
	member := members[w.Choose(choice.Identity{N: k}, choice.DecideLeftWho, choice.Always(len(members)))%len(members)]
	rhythm := LeftRhythms[w.Choose(choice.Identity{N: k, M: 1}, choice.DecideLeftHow, choice.Always(len(LeftRhythms)-1))]
	w.note(trace.Fault, int(n.Seat), "n%d stays %s (n%d)", n.Seat, way.Name, member.Seat)
	if c != 0 {
		w.Counts[config.FaultLeftPartly]++
	}
	way.apply(w, n, member, rhythm*int64(w.Opts.Lease)/10)
}

// present returns the seats that are not left out.
func (w *World) present() (set core.SeatSet) {
	for _, n := range w.Nodes {
		if !n.LeftOut {
			set = set.With(n.Seat)
		}
	}
	return set
}

// flapForever takes a node out of reach, and back, and so on.
func (w *World) flapForever(n *Node, rhythm int64) {
	if !n.LeftOut {
		return // a quiet period is over
	}
	c := simnet.Around("left out", n.Self(), w.Seats())
	w.cutForGood(c)
	w.Push(Event{At: w.Now + rhythm, Kind: EvScript, Run: func() {
		w.Net.End(c)
		w.Push(Event{At: w.Now + rhythm/2, Kind: EvScript, Run: func() { w.flapForever(n, rhythm) }})
	}})
}

// cutForGood begins a cut that only the end of a quiet period ends.
func (w *World) cutForGood(c *simnet.Cut) {
	w.Net.Begin(c)
	w.left = append(w.left, c)
}

// lossy reports whether the node was left out by breaking its links.
func (n *Node) lossy() bool { return n.LeftOut && n.W.Net.Broken(n.Seat) }
