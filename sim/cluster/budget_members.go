package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/config"
	"github.com/openvstorage/arakoon-go/sim/oracle"
)

// While members change, a loss must be one that the cluster survives with the voters that it has, and
// with all that it may get without another word: a change can't be taken back once it is proposed.

// Voters returns the seats that decide the first instance that is not chosen.
func (w *World) Voters() core.SeatSet {
	return w.Truth.Ghost.Configuration(w.Truth.Ghost.Prefix + 1).Seats
}

// Voters returns the seats that decide the instance behind the commit index of the node's process.
func (n *Node) Voters() core.SeatSet {
	return n.W.Truth.Ghost.Configuration(n.W.Truth.Commits.Of(n.Seat) + 1).Seats
}

// configurations lists the one that has chosen last, and those that may follow it.
func (b *LossBudget) configurations() []*oracle.Configuration {
	g := b.W.Truth.Ghost
	all := []*oracle.Configuration{g.Configuration(g.Prefix)}
	if g.Changing() {
		all = append(all, g.Newest())
	}
	for _, m := range g.Open() {
		all = append(all, g.Newest().After(m.Change))
	}
	for _, m := range append(g.Open(), g.Members()) {
		if m.Joining != "" {
			all = append(all, g.Newest().After(b.W.changeOf(m.Joining, m.Replaces)))
		}
	}
	if o := b.W.Nemesis.Ordered; o != nil {
		for _, c := range all {
			all = append(all, c.After(b.W.changeOf(o.voters())))
		}
	}
	return all
}

// changeOf is the change by which one node gets a vote for its present disk, and another one leaves.
func (w *World) changeOf(in, out string) core.Change {
	if in == "" {
		return core.Change{Out: out}
	}
	return core.Change{Out: out, In: core.Member{Name: in, Incarnation: w.Named(in).Ledger.Incarnation}}
}

// Named returns the node of that name.
func (w *World) Named(name string) *Node { return w.Nodes[config.SeatOf(name)] }

// Viable says whether the cluster can lead, and get updates chosen, with these nodes gone for good.
func (b *LossBudget) Viable(out core.SeatSet) bool {
	return !slices.ContainsFunc(b.configurations(), func(c *oracle.Configuration) bool { return !b.W.Opts.Viable(c.Seats, out) })
}

// Steady reports whether the voters stay as they are, and nothing is wrong with a disk.
func (b *LossBudget) Steady() bool { return len(b.configurations()) == 1 && b.Out() == 0 }

// exchanged returns the nodes whose vote belongs to another disk than they have, or may be given to one.
func (b *LossBudget) exchanged() (set core.SeatSet) {
	if b.W.Truth.Ghost.Prefix == 0 {
		return 0
	}
	for _, c := range b.configurations() {
		for _, n := range b.W.Nodes {
			if c.Seats.Has(n.Seat) && (n.recent() || c.Voter(n.Seat).Incarnation != n.Ledger.Incarnation) {
				set = set.With(n.Seat)
			}
		}
	}
	return set
}

// MayForget reports whether the cluster recovers if a node loses its promises and all its entries. The
// only voter of a datacentre may, if nothing else is wrong: the master does without it meanwhile.
func (b *LossBudget) MayForget(n *Node) bool {
	w, out := b.W, b.Out().With(n.Seat)
	waived := w.Truth.Ghost.MayChange() && b.Steady() && w.Opts.Elects(w.Voters(), out)
	return !w.Nemesis.Away().Has(n.Seat) && (waived || b.Viable(out)) && b.held(out, n, LosesNothing)
}
