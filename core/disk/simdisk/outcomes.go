package simdisk

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Clone returns an independent copy of the disk with the same contents and pending operations. As
// after a process crash, the copy has no open handles, locks or scheduled faults.
func (m *Mem) Clone() *Mem {
	c := NewMem(m.capacity)
	c.nodes = m.nodes
	c.counters = m.counters
	c.freed = m.freed
	c.showFreed = m.showFreed
	nodes := map[*inode]*inode{}
	node := func(n *inode) *inode {
		if n != nil && nodes[n] == nil {
			nodes[n] = &inode{id: n.id, visible: n.visible.share(),
				durable: n.durable.share(), durableSize: n.durableSize, errors: n.errors, deferredError: n.deferredError, unreadable: maps.Clone(n.unreadable), corrupt: maps.Clone(n.corrupt)}
		}
		return nodes[n]
	}
	dirs := map[*memDir]*memDir{}
	for p, d := range m.dirs { // map order does not matter, because each directory is copied independently
		e := &memDir{visible: maps.Clone(d.visible), durable: maps.Clone(d.durable)}
		for name, n := range e.visible {
			e.visible[name] = node(n)
		}
		for name, n := range e.durable {
			e.durable[name] = node(n)
		}
		c.dirs[p] = e
		dirs[d] = e
	}
	clone := func(ops []*pendingOp) (copies []*pendingOp) {
		for _, op := range ops {
			q := *op
			q.node = node(op.node)
			q.dir = dirs[op.dir]
			copies = append(copies, &q)
		}
		return copies
	}
	c.pending = clone(m.pending)
	c.stale = clone(m.stale)
	return c
}

// Version identifies the visible contents of a file. Files with equal versions, on the same disk or
// on its clones, have identical contents. The zero Version means that the file does not exist.
type Version struct{ tag *byte }

// Version returns the current version of the file p. Marking a sector as unreadable does not change
// the version.
func (m *Mem) Version(p string) Version {
	d, name, err := m.lookup(p)
	if err != nil || d.visible[name] == nil {
		return Version{}
	}
	return Version{d.visible[name].visible.tagged()}
}

// Images yields the disk states that a power loss could produce now. Each comes with a label that
// has one letter per pending operation: k for kept, l for lost and t for torn.
//
// If there are at most limit pending operations, ignoring writes that change nothing, Images yields
// every legal combination. Otherwise it yields a fixed sample that keeps none, all, each operation
// alone, all but one, each prefix, each suffix, only metadata, or only data. If torn is true, it
// also yields the variants of each combination in which one write is torn in the middle.
func (m *Mem) Images(limit int, torn bool) iter.Seq2[string, *Mem] {
	return func(yield func(string, *Mem) bool) {
		free := m.effective()
		choices := m.subsets(free)
		tearable := free
		if !torn {
			tearable = nil
		}
		if len(free) > limit {
			choices = m.sample(free)
		}
		for label := range m.labels(choices, tearable) {
			c := m.Clone()
			c.PowerLossAs(label, func(op Op) Fate { return Fate{Kind: TornHead, Cut: op.Len / 2} })
			if !yield(label, c) {
				return
			}
		}
	}
}

// Outcomes returns the label (see Images) of every state that a power loss could produce now, for
// use with PowerLossAs. The first label keeps all operations. If torn is true, the result includes
// the variants in which one write is torn. Outcomes returns nil if more than limit pending
// operations affect the state.
func (m *Mem) Outcomes(limit int, torn bool) []string {
	free := m.effective()
	if len(free) > limit {
		return nil
	}
	tearable := free
	if !torn {
		tearable = nil
	}
	choices := slices.Collect(m.subsets(free))
	slices.Reverse(choices)
	return slices.Collect(m.labels(slices.Values(choices), tearable))
}

// PowerLossAs is like PowerLoss but takes the outcome from a label returned by Outcomes or Images.
// It calls tear to determine the effect on each write that the label marks as torn.
func (m *Mem) PowerLossAs(label string, tear func(Op) Fate) {
	m.powerLoss(func(i int) Fate {
		switch label[i] {
		case 'k':
			return Fate{Kind: Kept}
		case 't':
			return tear(m.pending[i].Op)
		default:
			return Fate{}
		}
	})
}

// effective returns the indexes of the pending operations that can affect the state after a power
// loss.
func (m *Mem) effective() []int {
	m.splitBySector()
	var free []int
	for i, op := range m.pending {
		if !m.redundant(i, op) {
			free = append(free, i)
		}
	}
	return free
}

// redundant reports whether op is a write that cannot affect the state after a power loss. This is
// the case if its data equals the durable data, no other write to its sector is pending, and no
// truncation of the file is pending. Bytes past the end of the durable data count as zeros.
func (m *Mem) redundant(i int, op *pendingOp) bool {
	if op.Kind != OpWrite {
		return false
	}
	for j, other := range m.pending {
		sameFile := other.node == op.node && other.dir == nil
		if j != i && sameFile && (other.shrinks || other.Kind == OpWrite && other.Off/disk.SectorSize == op.Off/disk.SectorSize) {
			return false
		}
	}
	held := make([]byte, op.Len)
	op.node.durable.readAt(held, op.Off)
	return bytes.Equal(held, op.data)
}

// subsets yields every way to keep or lose the pending operations whose indexes are in free. All
// other operations are kept.
func (m *Mem) subsets(free []int) iter.Seq[[]bool] {
	return func(yield func([]bool) bool) {
		for set := range uint64(1) << min(len(free), 63) {
			keep := m.allKept()
			for b, i := range free {
				keep[i] = set>>b&1 != 0
			}
			if !yield(keep) {
				return
			}
		}
	}
}

func (m *Mem) allKept() []bool {
	keep := make([]bool, len(m.pending))
	for i := range keep {
		keep[i] = true
	}
	return keep
}

// sample yields a selection of keep-or-lose combinations, following patterns that have found bugs.
// It is used when there are too many combinations to enumerate.
func (m *Mem) sample(free []int) iter.Seq[[]bool] {
	rules := []func(b, at int, op *pendingOp) bool{
		func(int, int, *pendingOp) bool { return false },
		func(int, int, *pendingOp) bool { return true },
		func(_, _ int, op *pendingOp) bool { return op.Kind != OpWrite },
		func(_, _ int, op *pendingOp) bool { return op.Kind == OpWrite },
	}
	perOp := []func(b, at int, op *pendingOp) bool{
		func(b, at int, _ *pendingOp) bool { return b == at },
		func(b, at int, _ *pendingOp) bool { return b != at },
		func(b, at int, _ *pendingOp) bool { return b < at },
		func(b, at int, _ *pendingOp) bool { return b > at },
	}
	return func(yield func([]bool) bool) {
		pick := func(at int, rule func(int, int, *pendingOp) bool) bool {
			keep := m.allKept()
			for b, i := range free {
				keep[i] = rule(b, at, m.pending[i])
			}
			return yield(keep)
		}
		for _, rule := range rules {
			if !pick(0, rule) {
				return
			}
		}
		for at := range free {
			for _, rule := range perOp {
				if !pick(at, rule) {
					return
				}
			}
		}
	}
}

// labels yields a label for each combination of kept and lost operations in choices. It also yields
// the variants in which one of the writes listed in tearable is torn. It skips duplicates, which
// arise when losing one operation forces the loss of others.
func (m *Mem) labels(choices iter.Seq[[]bool], tearable []int) iter.Seq[string] {
	return func(yield func(string) bool) {
		seen := map[string]bool{}
		fresh := func(fates []FateKind) bool {
			label := m.labelOf(fates)
			if seen[label] {
				return true
			}
			seen[label] = true
			return yield(label)
		}
		for keep := range choices {
			fates := make([]FateKind, len(keep))
			for i := range keep {
				if keep[i] {
					fates[i] = Kept
				}
			}
			if !fresh(fates) || !m.tear(fates, tearable, fresh) {
				return
			}
		}
	}
}

// tear yields the variants of fates in which exactly one kept write is torn. Only the writes listed
// in tearable are considered. It returns false if yield does.
func (m *Mem) tear(fates []FateKind, tearable []int, yield func([]FateKind) bool) bool {
	for _, i := range tearable {
		if fates[i] != Kept || m.pending[i].Kind != OpWrite || m.pending[i].Len < 2 {
			continue
		}
		fates[i] = TornHead
		if !yield(fates) {
			return false
		}
		fates[i] = Kept
	}
	return true
}

// labelOf returns the label for fates, with one letter per pending operation. Operations that
// depend on one that did not fully persist are labelled as lost.
func (m *Mem) labelOf(fates []FateKind) string {
	o := newOrderTracker()
	label := make([]byte, len(fates))
	for i, op := range m.pending {
		switch {
		case fates[i] == Lost || !o.possible(op):
			label[i] = 'l'
			o.markIncomplete(op)
		case fates[i] == Kept:
			label[i] = 'k'
		default:
			label[i] = 't'
			o.markIncomplete(op)
		}
	}
	return string(label)
}
