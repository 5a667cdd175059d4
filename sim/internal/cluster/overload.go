package cluster

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// This file simulates overload (Options.Greedy). A heavy update only changes one small key, but its estimate,
// its measured work and the time to apply it are those of Options.HeavyWork. As with Bulk, no client reads
// the keys.

const (
	heavyKey = "p-heavy"
	lightKey = "p-light"
	// GreedyUsers is the number of users to which the greedy clients belong.
	GreedyUsers = 2
	// timePerMiB is the time that a real node needs for a MiB of work. A simulated node is workScale times
	// slower, so that few updates keep it busy.
	timePerMiB = 2 * time.Millisecond
	workScale  = 10
)

// LoadClient sends one update at a time, with the deadline of the run, and never repeats one.
type LoadClient struct {
	User string
	// Greedy is true for a client that stays on one node and hardly pauses. Each other client is the only
	// one of its user.
	Greedy bool
	Heavy  bool // whether its updates are heavy

	w       *World
	id      int
	random  *choice.Stream
	updates workload.Workload
	sent    uint32
}

func (w *World) beginOverload() {
	if w.Opts.Greedy == 0 || w.Opts.Ranges {
		return
	}
	clients := []*LoadClient{{User: "light"}, {User: "modest", Heavy: true}}
	for k := range w.Opts.Greedy {
		clients = append(clients, &LoadClient{User: fmt.Sprint("greedy ", k%GreedyUsers), Greedy: true, Heavy: true})
	}
	for k, c := range clients {
		c.w = w
		c.id = k
		c.random = choice.NamedStream(w.Seed, fmt.Sprint("load ", k))
		kinds := choice.NamedStream(w.Seed, fmt.Sprint("updates of load ", k))
		c.updates = workload.New(&w.Opts, func(_ choice.Identity, _ choice.DecisionKind, odds choice.Odds) int {
			return kinds.Below(odds.Outcomes + 1)
		})
		w.Later(int64(w.Opts.Lease), c.send)
	}
}

func (c *LoadClient) send() {
	w := c.w
	n := w.Nodes[c.id%len(w.Nodes)]
	if !c.Greedy {
		n = w.Nodes[c.random.Below(len(w.Nodes))]
	}
	key := lightKey
	if c.Heavy {
		key = heavyKey
	}
	c.sent++
	update := c.updates.UpdateOf(key, uint8(c.id), c.sent)
	r := &Request{Op: workload.Operation{Update: update}, Encoded: command.Encode(update), Node: n.Id(), Sent: w.Now}
	r.AnyNode = true
	r.Load = c
	r.OnResponse = func(*Request) {
		pause := int64(w.Opts.Lease) * int64(1+c.random.Below(16)) / 16
		if c.Greedy && w.Now-r.Sent > int64(w.Opts.Lease)/16 { // an immediate failure must not cause a busy loop
			pause /= 16
		}
		w.Later(pause, c.send)
	}
	w.Push(Event{At: w.Now, Kind: EvRequest, Node: n.Id(), Life: n.Life, Req: r})
}

func (c *LoadClient) demand() core.Demand {
	o := &c.w.Opts
	d := core.Demand{Client: c.User, Conn: uint64(c.id), Remaining: time.Duration(o.Deadline) * time.Millisecond}
	switch {
	case c.Heavy && o.KnownCost:
		d.Cost = uint32(o.HeavyWork) << 20
	case c.Heavy:
		d.Work = uint32(o.HeavyWork) << 20
	}
	return d
}

// HeavyUpdates returns the positions of the heavy updates that the chosen instance i executes.
func (t *Truth) HeavyUpdates(i core.Instance) (positions []int) {
	for k, update := range t.Log.Executed(i) {
		if bytes.Contains(update, []byte(heavyKey)) {
			positions = append(positions, k)
		}
	}
	return positions
}

// Slowness returns the percentage by which the node takes longer than others to apply a heavy update.
func (n *Node) Slowness() int {
	if int(n.Seat) == len(n.W.Nodes)-1 {
		return n.W.Opts.SlowApply
	}
	return 0
}

// HeavyTime returns the time that the node takes to apply a heavy update.
func (n *Node) HeavyTime() time.Duration {
	return workScale * timePerMiB * time.Duration(n.W.Opts.HeavyWork*(100+n.Slowness())) / 100
}

// heavyState is the part of machine that accounts for heavy updates.
type heavyState struct {
	lastHeavy  []int         // their positions in the instance that was applied last
	totalHeavy int64         // their number since the store was opened
	busy       time.Duration // the time that they add to the current apply job
}

func (m *machine) noteHeavy(i core.Instance) {
	if m.n.W.Opts.Greedy > 0 && i <= m.n.Truth.Log.Prefix {
		m.lastHeavy = m.n.Truth.HeavyUpdates(i)
		m.totalHeavy += int64(len(m.lastHeavy))
		m.busy += time.Duration(len(m.lastHeavy)) * m.n.HeavyTime()
	}
}

// Work implements core.StateMachine.
func (m *machine) Work() []core.UpdateWork {
	if len(m.lastHeavy) == 0 || m.n.W.Opts.KnownCost {
		return m.Store.Work()
	}
	work := slices.Clone(m.Store.Work())
	for _, k := range m.lastHeavy {
		work = append(work, core.UpdateWork{Index: k, Work: int64(m.n.W.Opts.HeavyWork) << 20})
	}
	slices.SortStableFunc(work, func(a, b core.UpdateWork) int { return a.Index - b.Index })
	return work
}

// TotalWork implements core.StateMachine. It includes workScale, so that an apply job ends after the same
// time as on a real node.
func (m *machine) TotalWork() int64 {
	return m.Store.TotalWork() + workScale*m.totalHeavy*int64(m.n.W.Opts.HeavyWork)<<20
}
