package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// An exemption is a reason why a node need not catch up with the cluster, or not immediately. Each
// exemption is a kind of data loss that a production node repairs late or cannot repair by itself.
type exemption uint8

// exemptions lists the only reasons for which a node may fail to converge. Every fault that
// destroys durable data is classified according to this table.
//
// Two kinds of loss have no exemption and are never injected, in either campaign mode. They cannot
// be detected in time, so even a correct cluster could return wrong results:
//
//   - A disk is rolled back to an older image, and either the peers do not hold the lost state or
//     the network may redeliver a message that the node had rejected. Peers report the rollback to
//     the node when it starts, which invalidates its member ID (see core/rollback.go). However, an
//     election that the node joins before then can lose values that it had voted for. Rollbacks
//     without these risks are injected (see rollback.go in package fault).
//   - The newest synced batch of a log is corrupted, and the process restarts before a later batch
//     or the seal is durable. By design, recovery treats this as a torn tail. The same applies if
//     the newest segment is truncated.
var exemptions = [...]struct{ name, consequence string }{
	NotExempt:         {"", ""},
	ExemptNeedsRepair: {"corrupt files or pages that need manual repair", "the node exits with an error if its log has lost more than records, or when it reads a corrupt page"},
	ExemptLostRecords: {"lost log records", "the node cannot vote until it has returned to its commit index, but must converge and vote again"},
	ExemptRolledBack:  {"a rolled-back disk", "after the rollback is detected, the node cannot vote until it gets a new member ID, but must converge and vote again"},
}

// The exemptions after NotExempt are ordered from most to least severe.
const (
	NotExempt exemption = iota
	ExemptNeedsRepair
	ExemptLostRecords
	ExemptRolledBack
)

func (g exemption) String() string { return exemptions[g].name }

// LossBudget limits the injected data loss to an amount that a correct cluster can survive. To find
// the nodes that still hold intact copies, it uses the durable bytes on each disk and the
// simulator's record of each node's writes (the ledger). It does not rely on the status that nodes
// report.
type LossBudget struct {
	W        *World
	Exceeded bool // an injected fault destroyed more than the cluster can survive
}

// Unavailable returns the nodes that recovery cannot count on, because they have lost data, their
// disk was replaced, or their store has diverged.
//
// A disaster uses up the whole budget until the cluster has converged again.
func (b *LossBudget) Unavailable() core.SeatSet {
	if b.W.Disaster.Active() {
		return b.W.Seats()
	}
	return b.damaged()
}

func (b *LossBudget) damaged() core.SeatSet { return b.exempt() | b.replacedDisks() | b.Diverged() }

// Diverged returns the nodes whose store has diverged.
func (b *LossBudget) Diverged() (set core.SeatSet) {
	for _, n := range b.W.Nodes {
		if n.Diverged {
			set = set.With(n.Seat)
		}
	}
	return set
}

// recoversByItself reports whether a node with this exemption must recover without manual repair.
// It may lose its vote temporarily.
func (g exemption) recoversByItself() bool { return g != ExemptNeedsRepair }

// exempt returns the nodes that need not catch up immediately because they have lost data.
func (b *LossBudget) exempt() (set core.SeatSet) {
	for _, n := range b.W.Nodes {
		if n.Exemption != NotExempt {
			set = set.With(n.Seat)
		}
	}
	return set
}

// Recoverable reports whether the cluster can survive a proposed fault. The fault makes the nodes
// in out unavailable, and destroys some log entries of one node. The parameter at is that node, and
// lost reports whether an entry is destroyed.
//
// The remaining voters must have intact promises, and roles and locations that allow them to elect
// a master and choose values. Together they must hold every chosen instance in a log or a
// checkpoint. They then also hold the genesis, which every log segment repeats.
func (b *LossBudget) Recoverable(out core.SeatSet, at *Node, lost func(core.Instance) bool) bool {
	return b.Viable(out) && b.allChosenHeld(out, at, lost)
}

// allChosenHeld reports whether every chosen instance is held by some node that is not in out.
func (b *LossBudget) allChosenHeld(out core.SeatSet, at *Node, lost func(core.Instance) bool) bool {
	w := b.W
	if w.Truth.Log.Prefix == 0 {
		return false // bootstrapping needs every node
	}
	held := make([]bool, w.Truth.Log.Prefix+1)
	for _, n := range w.Nodes {
		if out.Has(n.Seat) || n.Off || n.StandIn != nil {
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

// LosesNothing is the argument to Recoverable for a fault that makes a node unavailable but
// destroys no individual log entries.
func LosesNothing(core.Instance) bool { return false }

// allows reports whether a fault with impact h may be injected at n. If n remains a voter, the lost
// entries must be held elsewhere. If the fault excuses n from catching up, the cluster must be able
// to recover without n. Runs with config.CampaignRefusal test excessive data loss, so in these runs
// allows occasionally permits a fault that exceeds the budget.
func (b *LossBudget) allows(n *Node, h *Impact, id choice.Identity) bool {
	out := b.Unavailable()
	if h.Exemption != NotExempt {
		out = out.With(n.Seat)
	}
	if b.Recoverable(out, n, h.loses) {
		return true
	}
	if b.repairable(out, n, h) {
		h.restartNow = true // the node reports lost entries to its peers only after it has opened the log
		return true
	}
	id.M = 1
	w := b.W
	if w.Opts.Campaign != config.CampaignRefusal || w.Disaster.Active() || w.Truth.Log.Prefix == 0 ||
		w.Choose(id, choice.DecideCorrupt, choice.Odds{PPM: exceedBudgetPPM, Outcomes: 1}) == 0 {
		return false
	}
	w.Counts[config.FaultOverBudget]++
	b.Exceeded = true
	return true
}

// exceedBudgetPPM is the probability, in parts per million, of injecting a fault that destroys more
// data than the cluster can repair. It applies only to runs with config.CampaignRefusal.
const exceedBudgetPPM = 200_000

// Exempt excuses the node from catching up, temporarily or permanently, because of the data loss g.
// If the node is already exempt, the more severe reason is kept.
func (n *Node) Exempt(g exemption) {
	if g != NotExempt && (n.Exemption == NotExempt || g < n.Exemption) {
		n.Exemption = g
		n.W.Line(trace.Fault, n.Id(), "is exempt from liveness because of %v", g)
	}
}

// A proposed membership change cannot be withdrawn. Data loss during a change must therefore be
// survivable with the current voters, and also with every configuration that can follow without a
// further request.

// Voters returns the voters of the first instance that is not yet chosen.
func (w *World) Voters() core.SeatSet {
	return w.Truth.Log.Configuration(w.Truth.Log.Prefix + 1).Seats
}

// Voters returns the voters of the instance after the node's commit index.
func (n *Node) Voters() core.SeatSet {
	return n.Truth.Log.Configuration(n.Truth.Commits.Of(n.Seat) + 1).Seats
}

// configurations returns the configuration of the last chosen instance and all configurations that
// may follow it.
func (b *LossBudget) configurations() []*oracle.Configuration {
	g := b.W.Truth.Log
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
	for _, change := range b.requestedChanges() {
		for _, c := range all {
			all = append(all, c.After(change))
		}
	}
	return all
}

// requestedChanges returns the changes of voters that an operator has requested and that are not proposed yet.
func (b *LossBudget) requestedChanges() (changes []core.Change) {
	w := b.W
	g := w.Truth.Log
	members := g.Members()
	var arriving core.SeatSet
	for _, m := range append(g.PendingMemberships(), members) {
		for _, member := range slices.Concat(m.Learners, m.Reservations) {
			if seat, _ := config.MachineAt(member.Address); member.WantsVote && !arriving.Has(seat) {
				arriving = arriving.With(seat)
				changes = append(changes, w.changeOf(config.NodeName(seat), ""))
			}
		}
	}
	for _, o := range w.Nemesis.doubtful {
		if o.base == members.Instance {
			changes = append(changes, w.changeOf(o.voters()))
		}
	}
	if o := w.Nemesis.PendingChange; o != nil {
		changes = append(changes, w.changeOf(o.voters()))
	}
	return changes
}

// changeOf returns a change of voters that adds the node named in, with its current disk, and
// removes the node named out. Either name may be empty.
func (w *World) changeOf(in, out string) core.Change {
	if in == "" {
		return core.Change{Removed: out}
	}
	return core.Change{Removed: out, Added: core.Member{Name: in, Incarnation: w.Named(in).Ledger.Incarnation}}
}

// Named returns the node with the given name.
func (w *World) Named(name string) *Node { return w.Nodes[config.SeatOf(name)] }

// Viable reports whether the cluster can elect a master and choose values if the nodes in out are
// permanently lost.
func (b *LossBudget) Viable(out core.SeatSet) bool {
	return !slices.ContainsFunc(b.configurations(), func(c *oracle.Configuration) bool { return !b.W.Opts.Viable(c.Seats, out) })
}

// Steady reports whether no change of voters is in progress and no node is unavailable because of
// its disk or store.
func (b *LossBudget) Steady() bool { return len(b.configurations()) == 1 && b.Unavailable() == 0 }

// replacedDisks returns the voters whose disk was replaced. A vote is tied to one disk, and the
// membership lists, or may soon list, a disk other than the one that these nodes now have.
func (b *LossBudget) replacedDisks() (set core.SeatSet) {
	if b.W.Truth.Log.Prefix == 0 {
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

// MayLoseDisk reports whether the cluster can recover if n loses all of its promises and entries.
// The only voter of a datacentre may lose its disk if the cluster is otherwise healthy, because the
// master proceeds without that voter in the meantime.
func (b *LossBudget) MayLoseDisk(n *Node) bool {
	w := b.W
	out := b.Unavailable().With(n.Seat)
	waived := w.Truth.Log.Genesis != nil && b.Steady() && w.Opts.CanElect(w.Voters(), out)
	ownDisk := !w.Nemesis.Swapped().Has(n.Seat) && n.StandIn == nil
	return ownDisk && (waived || b.Viable(out)) && b.allChosenHeld(out, n, LosesNothing)
}
