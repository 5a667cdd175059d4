package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// A store may diverge: memory flips a bit, or code isn't deterministic, and one node
// executes an update otherwise than all others. Its log is right, and nothing in it shows
// that. The others' digests must, and the node get a snapshot. What it says until then is
// wrong whatever anybody does, so no client hears its answers, and no peer
// gets its pages.

// mislead draws the node, if any, that executes the next update wrongly.
func (m *Nemesis) drawDivergence(slot uint32) {
	w := m.W
	c := w.Choose(choice.Identity{N: slot}, choice.DecideDiverge, choice.Odds{PPM: w.Opts.Diverge, Outcomes: len(w.Nodes)})
	if c == 0 || w.Opts.Period == 0 {
		return // without updates only a freeze point in time makes a store's digest known
	}
	if n := w.Nodes[c-1]; w.mayDiverge(n) {
		n.WillDiverge = true
	}
}

// mayDiverge says whether the others can tell who is right, and rebuild the node.
func (w *World) mayDiverge(n *Node) bool {
	return !w.Healed && n.Ledger.Votes() && !n.Damaged && w.Budget.diverged() == 0 && w.Budget.Recoverable(w.Budget.Unavailable().With(n.Seat), n, LosesNothing)
}

// executes returns the updates that a node's store is given in the place of a chosen value:
// one that sets a key gets a wrong byte. So as much is counted as on the other nodes, and all
// freeze at the same instances, where digests are compared.
func (n *Node) maybeDiverge(i core.Instance, v core.Value) core.Value {
	updates, err := v.Updates()
	if !n.WillDiverge || err != nil || len(updates) == 0 {
		return v
	}
	u, _ := command.Decode(updates[0])
	caller, u := command.Caller(u)
	set, ok := u.(command.Set)
	if !ok || len(set.Value) == 0 || !n.W.mayDiverge(n) {
		return v
	}
	n.WillDiverge = false
	n.Diverged = true
	n.W.Counts[config.FaultDiverge]++
	n.W.Line(trace.Disk, n.Id(), "executes instance %d wrongly", i)
	set.Value = slices.Clone(set.Value)
	set.Value[0] ^= byte(1 + n.W.Counts[config.FaultDiverge]%255) // another one each time: two nodes with the same error are a majority
	updates[0] = command.Encode(workload.Operation{Update: set}.As(caller).Update)
	return core.EncodeBatch(updates)
}

// Lies reports whether a message has pages of a store that is wrong. A peer that was reading a
// snapshot of it may go on with that after the node itself has got a right one.
func (n *Node) LeaksDivergedState(msg core.Message) bool {
	chunk, ok := msg.(*core.SnapshotChunk)
	return ok && !chunk.Gone && (n.Diverged || chunk.Instance < n.DivergedBelow)
}

// Returns looks at the store that a process begins with: an older checkpoint of it, or a
// snapshot that the last process had just put in its place, may be right. Its chain tells, also
// where pages of it can't be read.
func (n *Node) RecheckDivergence() {
	n.DivergedBelow = 0
	if !n.Diverged || n.Replica.Status(n.Clk.At(n.W.Now)).Rebuilding {
		return
	}
	v := n.Machine.Newest()
	defer v.Release()
	i := v.Applied()
	n.Diverged = i > n.W.Truth.Ghost.Prefix || v.Chain() != n.W.Truth.Reference.Chain(i)
}
