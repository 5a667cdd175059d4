package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// gap is something that production can't repair by itself yet, or not at once.
type exemption uint8

// gaps is the one table of them: a node is excused from converging for these
// reasons and no other, and everything that loses durable data is judged by it.
//
// What is not in it is not excused. Some losses are excused by nothing and are
// therefore never injected, in either campaign, because nobody notices them in time
// and a cluster that met one might lie:
//
//   - a disk replaced by an older image of itself, where others don't know what it has
//     forgotten, or where an old message may come again that it had refused. They remind
//     the node at its start (core, rollback.go), and its member id is void; but an election that
//     it takes part in before may lose what it had voted for. Where they know, and nothing
//     comes again, it is injected (rollback.go).
//   - the newest batch of a log, synced but with nothing intact behind it, is damaged and
//     the process starts before a later batch or the seal is durable: by design that
//     is a torn tail. A newest segment that loses its end is the same.
var exemptions = [...]struct{ name, consequence string }{
	NotExempt:         {"", ""},
	ExemptNeedsRepair: {"repair of damaged files and pages", "a node whose log has lost more than records ends with an error, and a damaged page ends it when it is needed"},
	ExemptLostRecords: {"the vote of a damaged log", "the node has none until it has learned what is gone; it must converge, and vote again"},
	ExemptRolledBack:  {"the vote of an older image of a disk", "once reminded the node has none until it gets a new member id; it must converge, and vote again"},
}

// Behind NotExempt, the worst comes first.
const (
	NotExempt exemption = iota
	ExemptNeedsRepair
	ExemptLostRecords
	ExemptRolledBack
)

func (g exemption) String() string { return exemptions[g].name }

// LossBudget decides what may be lost: it knows, from the ledgers and the
// bytes that are durable, who holds what intact, whatever the nodes say.
type LossBudget struct {
	W        *World
	Exceeded bool // something was injected that the cluster can't stand
}

// Out returns the nodes that don't vote now, or may not, and those whose store is wrong.
func (b *LossBudget) Unavailable() core.SeatSet { return b.exempt() | b.replacedDisks() | b.diverged() }

func (b *LossBudget) diverged() (set core.SeatSet) {
	for _, n := range b.W.Nodes {
		if n.Diverged {
			set = set.With(n.Seat)
		}
	}
	return set
}

// heals reports whether the node comes through by itself, though not as a voter all the time.
func (g exemption) recoversByItself() bool { return g != ExemptNeedsRepair }

// excused returns the nodes that need not converge, or not at once.
func (b *LossBudget) exempt() (set core.SeatSet) {
	for _, n := range b.W.Nodes {
		if n.Exemption != NotExempt {
			set = set.With(n.Seat)
		}
	}
	return set
}

// Recoverable reports whether the cluster still recovers if this node is out, and
// loses besides the entries for which lost is true: enough voters are left that
// know their promises, in roles and places that can lead and get updates chosen,
// and they hold every chosen instance, in the log or under a checkpoint, and the
// genesis with it, which every segment repeats.
func (b *LossBudget) Recoverable(out core.SeatSet, at *Node, lost func(core.Instance) bool) bool {
	return b.Viable(out) && b.allChosenHeld(out, at, lost)
}

// held reports whether the nodes that are not out hold every chosen instance.
func (b *LossBudget) allChosenHeld(out core.SeatSet, at *Node, lost func(core.Instance) bool) bool {
	w := b.W
	if w.Truth.Ghost.Prefix == 0 {
		return false // before the first entry nobody may be missing
	}
	held := make([]bool, w.Truth.Ghost.Prefix+1)
	for _, n := range w.Nodes {
		if out.Has(n.Seat) || n.Off {
			continue
		}
		cover := n.CheckpointCover()
		log := n.InLog()
		for i := core.Instance(1); i < core.Instance(len(held)); i++ {
			inLog := i < core.Instance(len(log)) && log[i] && !(n == at && lost(i))
			held[i] = held[i] || i <= cover || inLog
		}
	}
	for _, h := range held[1:] {
		if !h {
			return false
		}
	}
	return true
}

// LosesNothing is for a node that is out as a whole, and loses no entries besides.
func LosesNothing(core.Instance) bool { return false }

// allows decides about a loss at a node. One that the node comes through as a voter
// is allowed as long as what it takes is held elsewhere; any other excuses the node,
// if the rest can do without. In a refusal campaign what is forbidden is done now and
// then.
func (b *LossBudget) allows(n *Node, h *Impact, id choice.Identity) bool {
	out := b.Unavailable()
	if h.Exemption != NotExempt {
		out = out.With(n.Seat)
	}
	if b.Recoverable(out, n, h.loses) {
		return true
	}
	id.M = 1
	w := b.W
	if w.Opts.Campaign != config.CampaignRefusal || w.Truth.Ghost.Prefix == 0 || w.Choose(id, choice.DecideCorrupt, choice.Odds{PPM: exceedBudgetPPM, Outcomes: 1}) == 0 {
		return false
	}
	w.Counts[config.FaultOverBudget]++
	b.Exceeded = true
	return true
}

// overdraws is how often a refusal campaign does what is forbidden, of a million.
const exceedBudgetPPM = 200_000

// Excuse notes that a node need not converge any more, or not at once, and why.
func (n *Node) Exempt(g exemption) {
	if g != NotExempt && (n.Exemption == NotExempt || g < n.Exemption) {
		n.Exemption = g
		n.W.Line(trace.Fault, n.Id(), "is excused: production lacks %v", g)
	}
}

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
	for _, m := range g.PendingMemberships() {
		all = append(all, g.Newest().After(m.Change))
	}
	for _, m := range append(g.PendingMemberships(), g.Members()) {
		if m.Joining != "" {
			all = append(all, g.Newest().After(b.W.changeOf(m.Joining, m.Replaces)))
		}
	}
	if o := b.W.Nemesis.PendingChange; o != nil {
		for _, c := range all {
			all = append(all, c.After(b.W.changeOf(o.voters())))
		}
	}
	return all
}

// changeOf is the change by which one node gets a vote for its present disk, and another one leaves.
func (w *World) changeOf(in, out string) core.Change {
	if in == "" {
		return core.Change{Removed: out}
	}
	return core.Change{Removed: out, Added: core.Member{Name: in, Incarnation: w.Named(in).Ledger.Incarnation}}
}

// Named returns the node of that name.
func (w *World) Named(name string) *Node { return w.Nodes[config.SeatOf(name)] }

// Viable says whether the cluster can lead, and get updates chosen, with these nodes gone for good.
func (b *LossBudget) Viable(out core.SeatSet) bool {
	return !slices.ContainsFunc(b.configurations(), func(c *oracle.Configuration) bool { return !b.W.Opts.Viable(c.Seats, out) })
}

// Steady reports whether the voters stay as they are, and nothing is wrong with a disk.
func (b *LossBudget) Steady() bool { return len(b.configurations()) == 1 && b.Unavailable() == 0 }

// exchanged returns the nodes whose vote belongs to another disk than they have, or may be given to one.
func (b *LossBudget) replacedDisks() (set core.SeatSet) {
	if b.W.Truth.Ghost.Prefix == 0 {
		return 0
	}
	for _, c := range b.configurations() {
		for _, n := range b.W.Nodes {
			if c.Seats.Has(n.Seat) && (n.diskIsNew() || c.Voter(n.Seat).Incarnation != n.Ledger.Incarnation) {
				set = set.With(n.Seat)
			}
		}
	}
	return set
}

// MayLoseDisk reports whether the cluster recovers if a node loses its promises and all its entries. The
// only voter of a datacentre may, if nothing else is wrong: the master does without it meanwhile.
func (b *LossBudget) MayLoseDisk(n *Node) bool {
	w, out := b.W, b.Unavailable().With(n.Seat)
	waived := w.Truth.Ghost.MayChange() && b.Steady() && w.Opts.CanElect(w.Voters(), out)
	return !w.Nemesis.Swapped().Has(n.Seat) && (waived || b.Viable(out)) && b.allChosenHeld(out, n, LosesNothing)
}
