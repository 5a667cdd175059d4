package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// At the end of a run, faults stop and the cluster must recover. Only a healthy core of nodes is
// needed to elect a master and choose values. All nodes of the core are up and all links between
// them work. The other nodes may be excluded, which means that they stay faulty. Excluded nodes
// must not prevent the core from making progress.

// A permanentFault is a network fault that continues while the rest of the cluster must recover.
// Its apply function receives the faulty node, one healthy node, and the flapping interval in
// nanoseconds.
type permanentFault struct {
	Name  string
	apply func(w *World, n, member *Node, interval int64)
}

// PermanentFaults lists the network faults that a node can keep while the rest of the cluster must
// recover. The first is the default. The names appear in saved schedules and must not change.
var PermanentFaults = []permanentFault{
	{"is partitioned from all other nodes", func(w *World, n, _ *Node, _ int64) {
		w.cutPermanently(simnet.Around("left out", n.Self(), w.Seats()))
	}},
	{"receives no messages", func(w *World, n, _ *Node, _ int64) {
		w.cutPermanently(simnet.Between("left out", w.Seats(), n.Self()))
	}},
	{"cannot send messages", func(w *World, n, _ *Node, _ int64) {
		w.cutPermanently(simnet.Between("left out", n.Self(), w.Seats()))
	}},
	{"is connected to only one healthy peer", func(w *World, n, m *Node, _ int64) {
		w.cutPermanently(simnet.Around("left out", n.Self(), w.NotExcluded()&^m.Self()|n.Self()))
	}},
	{"cannot send to healthy peers and receives from only one of them", func(w *World, n, m *Node, _ int64) {
		w.cutPermanently(simnet.Between("left out", n.Self(), w.NotExcluded()))
		w.cutPermanently(simnet.Between("left out", w.NotExcluded()&^m.Self(), n.Self()))
	}},
	{"cannot receive from healthy peers and can send to only one of them", func(w *World, n, m *Node, _ int64) {
		w.cutPermanently(simnet.Between("left out", w.NotExcluded(), n.Self()))
		w.cutPermanently(simnet.Between("left out", n.Self(), w.NotExcluded()&^m.Self()))
	}},
	{"receives no messages from one healthy peer", func(w *World, n, m *Node, _ int64) {
		w.cutPermanently(simnet.Between("left out", m.Self(), n.Self()))
	}},
	{"cannot send messages to one healthy peer", func(w *World, n, m *Node, _ int64) {
		w.cutPermanently(simnet.Between("left out", n.Self(), m.Self()))
	}},
	{"is repeatedly disconnected and reconnected", func(w *World, n, _ *Node, interval int64) {
		w.flapForever(n, interval)
	}},
	{"has links that lose many messages", func(w *World, n, _ *Node, _ int64) { w.Net.Break(n.Seat, true) }},
	{"cannot send Accept messages", func(w *World, n, _ *Node, _ int64) {
		w.DropOutbound(n, config.GroupAccepts, Never)
	}},
	{"cannot send acknowledgements of log entries", func(w *World, n, _ *Node, _ int64) {
		w.DropOutbound(n, config.GroupVotes, Never)
	}},
	{"cannot send heartbeats or their responses", func(w *World, n, _ *Node, _ int64) {
		w.DropOutbound(n, config.GroupHeartbeats, Never)
	}},
	{"cannot send election messages", func(w *World, n, _ *Node, _ int64) {
		w.DropOutbound(n, config.GroupElections, Never)
	}},
	{"cannot send log catch-up or snapshot messages", func(w *World, n, _ *Node, _ int64) {
		w.DropOutbound(n, config.GroupCatchUp, Never)
	}},
	{"cannot send leadership transfer messages", func(w *World, n, _ *Node, _ int64) {
		w.DropOutbound(n, config.GroupHandOvers, Never)
	}},
	{"cannot send large messages", func(w *World, n, _ *Node, _ int64) { w.DropLongFrames(n, Never) }},
}

// FlapIntervals lists how long a flapping node stays unreachable at a time, in tenths of a lease
// period. The node is then reachable for half as long.
var FlapIntervals = []int64{1, 4, 8, 11, 15, 25}

// ExcludeNodes randomly selects a minority of nodes that stay faulty while the others must recover.
// It selects only nodes that the cluster can do without. It does nothing before the first instance
// is chosen, because bootstrapping needs every node.
func (w *World) ExcludeNodes() {
	if !w.Opts.LeaveOut || w.Truth.Log.Prefix == 0 || w.lostSite.name != "" {
		return
	}
	out := w.Budget.Unavailable()
	var apart []func() // faults to apply once all faulty nodes are selected
	for range (len(w.Nodes) - 1) / 2 {
		w.exclusionDraws++
		k := w.exclusionDraws
		c := w.Choose(choice.Identity{N: k}, choice.DecideLeaveOut, choice.Always(2*len(w.Nodes)))
		n := w.Nodes[c%len(w.Nodes)]
		if c == 0 || n.Excluded || !w.Budget.Viable(out.With(n.Seat)) {
			w.noEffect(choice.Identity{N: k}, choice.DecideLeaveOut, overBudget)
			continue
		}
		out = out.With(n.Seat)
		n.Excluded = true
		w.Counts[config.FaultLeaveOut]++
		if c <= len(w.Nodes) {
			apart = append(apart, func() { w.applyPermanentFault(k, n) })
			continue
		}
		w.TraceCluster(trace.Fault, int(n.Seat), "n%d stays down", n.Seat)
		n.StaysDown = true
		if n.Up {
			n.Deaths++
			n.DieAs("excluded from the liveness phase", false)
		}
	}
	for _, leave := range apart {
		leave()
	}
}

// applyPermanentFault applies a random entry of PermanentFaults to an excluded node that keeps
// running.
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
	w.TraceCluster(trace.Fault, int(n.Seat), "n%d stays faulty: it %s (peer n%d)", n.Seat, mode.Name, member.Seat)
	if c != 0 {
		w.Counts[config.FaultLeftOutPartly]++
	}
	mode.apply(w, n, member, interval*int64(w.Opts.Lease)/10)
}

// NotExcluded returns the set of nodes that are not excluded.
func (w *World) NotExcluded() (set core.SeatSet) {
	for _, n := range w.Nodes {
		if !n.Excluded {
			set = set.With(n.Seat)
		}
	}
	return set
}

// flapForever alternately isolates and reconnects n for as long as it is excluded.
func (w *World) flapForever(n *Node, interval int64) {
	if !n.Excluded {
		return // the node's permanent fault has been lifted
	}
	c := simnet.Around("left out", n.Self(), w.Seats())
	w.cutPermanently(c)
	w.Push(Event{At: w.Now + interval, Kind: EvScript, Run: func() {
		w.Net.End(c)
		w.Push(Event{At: w.Now + interval/2, Kind: EvScript, Run: func() { w.flapForever(n, interval) }})
	}})
}

// cutPermanently applies a partition that stays in place while the cluster must recover. It lasts
// until the run ends or fault injection resumes.
func (w *World) cutPermanently(c *simnet.Cut) {
	w.Net.Begin(c)
	w.permanentCuts = append(w.permanentCuts, c)
}

// Lossy reports whether the node is excluded and its links drop messages at random.
func (n *Node) Lossy() bool { return n.Excluded && n.W.Net.Broken(n.Seat) }
