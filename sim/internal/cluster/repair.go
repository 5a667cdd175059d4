package cluster

import (
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file injects corruption into the logs of several nodes at once, and decides whether the
// cluster must survive it (see core/damage.go).

// logLosses accumulates the effect of all corruption of one log. Repairs are ignored, which can only
// make the loss budget stricter.
type logLosses struct {
	entries      map[core.Instance]bool
	unidentified bool // as in Impact
}

// with returns the losses after a further corruption. It does not modify l.
func (l logLosses) with(h *Impact) logLosses {
	entries := map[core.Instance]bool{}
	maps.Copy(entries, l.entries)
	maps.Copy(entries, h.lost)
	return logLosses{entries: entries, unidentified: l.unidentified || h.unidentified}
}

// repairable reports whether the cluster can survive a fault with impact h at the given node, even
// though too few voters would be left without the nodes in out. That is the case if the nodes that
// have lost only identifiable log records can vote again. Each lost instance must be known as chosen
// on an intact copy, or be lost on so few voters that they are no majority.
func (b *LossBudget) repairable(out core.SeatSet, at *Node, h *Impact) bool {
	w := b.W
	if h.Exemption != ExemptLostRecords || len(b.configurations()) > 1 {
		return false
	}
	losses := make([]logLosses, len(w.Nodes))
	lost := map[core.Instance]bool{}
	for _, n := range w.Nodes {
		l := n.losses
		onlyRecords := n.Exemption == ExemptLostRecords
		if n == at {
			l = l.with(h)
			onlyRecords = onlyRecords || n.Exemption == NotExempt
		}
		losses[n.Seat] = l
		if onlyRecords && !l.unidentified && !n.Ledger.RolledBack && !(b.replacedDisks() | b.Diverged()).Has(n.Seat) {
			out &^= n.Self()
			maps.Copy(lost, l.entries)
		}
	}
	return b.Recoverable(out, at, h.loses) && b.allDecidable(slices.Sorted(maps.Keys(lost)), out, losses)
}

// allDecidable reports whether the voters that are not in out can recover the lost instances.
func (b *LossBudget) allDecidable(lost []core.Instance, out core.SeatSet, losses []logLosses) bool {
	g := b.W.Truth.Log
	current := g.Configuration(g.Prefix + 1)
	knownChosen := map[core.Instance]bool{}
	informed := map[core.Instance]core.SeatSet{}
	for _, n := range b.W.Nodes {
		if out.Has(n.Seat) || !current.Seats.Has(n.Seat) {
			continue
		}
		cover := n.CheckpointCover()
		log := n.InLog()
		for _, i := range lost {
			intact := !losses[n.Seat].entries[i]
			if i <= cover || intact && i <= n.Ledger.Hard.Commit && i < core.Instance(len(log)) && log[i] {
				knownChosen[i] = true
			}
			if intact {
				informed[i] |= n.Self()
			}
		}
	}
	return !slices.ContainsFunc(lost, func(i core.Instance) bool {
		return !knownChosen[i] && (g.Configuration(i) != current || current.Majority(current.Seats&^informed[i]))
	})
}

// spreadPPM is the probability, in parts per million, that another node loses a batch of its log
// at the same time as a node that has lost log records.
const spreadPPM = 700_000

// spreadDamage corrupts one batch in the newest segment of the other nodes, as far as the loss budget
// allows, and restarts them. Independent faults would rarely damage all logs before one is repaired.
func (w *World) spreadDamage(first *Node) {
	for _, n := range w.Nodes {
		id := choice.Identity{A: n.Id(), B: 3, N: n.corruptionDraws + 1}
		segment := n.NewestSegment()
		s := n.Ledger.Extents[segment]
		if n == first || s == nil || len(s.List) == 0 || w.Nemesis.Swapped().Has(n.Seat) {
			continue
		}
		n.corruptionDraws++
		c := w.Choose(id, choice.DecideCorruptBatchHeader, choice.Odds{PPM: spreadPPM, Outcomes: OffsetSteps})
		if c == 0 {
			continue
		}
		at := Corruption{Path: SegmentPath(segment), Off: s.List[c%len(s.List)].Off + int64(c%batchHeaderBytes), Size: 1}
		h := n.AssessImpact(&at)
		if !h.Undetectable && h.Exemption == ExemptLostRecords && w.Budget.allows(n, &h, id) && n.applyCorruption(config.FaultFlip, &at, &h, id) {
			n.maybeRestart(id, true)
		} else {
			w.noEffect(id, choice.DecideCorruptBatchHeader, overBudget)
		}
	}
}

// DestroyUndecidedVotes destroys the node's last batch with entries and all later ones except the last, and restarts the
// node. It reports whether it did. The entries must be undecided on this node, and the loss budget must allow the fault.
//
// A batch repeats the table of records of its predecessor, and damage to the last batch looks like a torn write. Two
// batches must therefore follow the entries.
func (n *Node) DestroyUndecidedVotes() bool {
	segment := n.NewestSegment()
	s := n.Ledger.Extents[segment]
	if s == nil || !n.Up || !n.DiskHealthy() {
		return false
	}
	last := len(s.List) - 1
	first := last
	for first > 0 && len(s.List[first].Entries) == 0 {
		first--
	}
	if first <= 0 || last-first < 2 || s.List[first].MaxInstance() <= n.Ledger.Hard.Commit {
		return false
	}
	h := n.AssessImpact(&Corruption{Path: SegmentPath(segment), Off: s.List[first].Off, Size: s.List[last].Off - s.List[first].Off})
	h.unidentified = true
	if h.Undetectable || !n.W.Budget.allows(n, &h, choice.Identity{A: n.Id(), B: 4, N: n.Life}) ||
		!n.DestroyBatches(s.List[first].MaxInstance(), last-first) {
		return false
	}
	n.W.Counts[config.FaultLostVote]++
	n.W.Restart(n)
	return true
}

// DestroyBatches corrupts the headers of count consecutive batches in the node's newest segment,
// starting with the last one that contains instance i. It ignores the loss budget, and returns false
// if the segment has no such batches. Recovery can identify the records of only the last of them.
func (n *Node) DestroyBatches(i core.Instance, count int) bool {
	segment := n.NewestSegment()
	list := n.Ledger.Extents[segment].List
	first := len(list) - 1
	for first >= 0 && !slices.Contains(list[first].Entries, i) {
		first--
	}
	if first < 0 || first+count >= len(list) {
		return false
	}
	for _, batch := range list[first : first+count] {
		at := Corruption{Path: SegmentPath(segment), Off: batch.Off + batchHeaderBytes/8, Size: 1}
		h := n.AssessImpact(&at)
		if !n.applyCorruption(config.FaultFlip, &at, &h, choice.Identity{A: n.Id()}) {
			return false
		}
	}
	return true
}
