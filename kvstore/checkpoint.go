package kvstore

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/internal/memtree"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// checkpoint describes a checkpoint that is being written.
type checkpoint struct {
	tree *tree.Checkpoint
	// immutable is the memtable being written. It is nil for a maintenance checkpoint, which frees
	// and moves pages but changes no keys.
	immutable *immutableMemtable
}

// slice is a bounded unit of checkpoint work.
type slice struct {
	tree *tree.Checkpoint
	// err is the result of Run. An error ends the checkpoint, and Tree.Finish returns the same
	// error.
	err error
}

// Run implements core.Slice.
func (s *slice) Run() { s.err = s.tree.Run() }

// changes adapts the immutable memtable to tree.Changes.
type changes struct{ *memtable }

// Cleared implements tree.Changes.
func (c changes) Cleared() []tree.Range {
	var ranges []tree.Range
	c.cleared.Ascend("", func(prefix string, _ prefixTombstone) bool {
		ranges = append(ranges, tree.Range{Lo: prefix, Hi: prefixBound(prefix)})
		return true
	})
	return ranges
}

// prefixBound returns the exclusive upper bound of the keys with the given prefix.
func prefixBound(prefix string) tree.Bound {
	end, some := prefixEnd(prefix)
	return tree.Bound{Key: end, Some: some}
}

// Edits implements tree.Changes.
func (c changes) Edits() tree.Edits {
	e := &edits{iter: c.entries.Iterator(), values: c.values}
	e.more = e.iter.Seek("")
	return e
}

// Len implements tree.Changes.
func (c changes) Len() int { return c.entries.Len() }

// edits iterates over the entries of a memtable as tree.Edit values.
type edits struct {
	iter   memtree.Iterator
	values valueBlocks
	more   bool // true while iter is positioned at an entry
}

// Next implements tree.Edits.
func (e *edits) Next() (tree.Edit, bool) {
	if !e.more {
		return tree.Edit{}, false
	}
	key := e.iter.Key()
	c := entry(e.iter.Value())
	e.more = e.iter.Next()
	if c.link() {
		return tree.Edit{Key: key, Source: string(e.values.of(c))}, true
	}
	return tree.Edit{Key: key, Value: e.values.of(c), Deleted: c.deleted()}, true
}

// Full implements core.Applier. It reports whether updates must wait for the pending
// checkpoint.
//
// The mutable memtable may grow freely to half of its limit, and beyond that only in proportion to
// the checkpoint's progress. A slow checkpoint therefore throttles updates instead of stalling
// them, and completes before the next one is due. While disk space is low, updates wait for the
// whole checkpoint.
func (s *Store) Full() bool {
	imm := s.base.p.Load().immutable
	if imm == nil || s.spaceLow {
		return imm != nil
	}
	c := &s.counters
	parts := progressScale/2 + uint64(imm.progress.Load())*15/32
	entries, bytes := s.memtableLimits()
	return c.memtableEntries*progressScale >= entries*parts || c.memtableBytes*progressScale >= bytes*parts
}

// progressScale is the fixed-point denominator for checkpoint progress and memtable fill level.
const progressScale = 1024

// Dirty implements core.Memtables.
func (s *Store) Dirty() bool { return s.counters.entries > 0 }

// Immutable implements core.Checkpointer.
func (s *Store) Immutable() core.Instance {
	if imm := s.base.p.Load().immutable; imm != nil {
		return imm.applied
	}
	return 0
}

// Freeze implements core.Memtables.
func (s *Store) Freeze() bool {
	b := s.base.p.Load()
	if b.root == nil || b.immutable != nil || s.applyErr != nil {
		return false
	}
	newest, older := s.Checkpoints()
	inherited := s.owner.checkpointsDone == 0 && s.applied > 0
	if newest == s.applied && older == s.applied && !inherited {
		return false
	}
	s.freeze(false)
	return true
}

// NextSlice implements core.Checkpointer.
func (s *Store) NextSlice(logDurable bool) core.Slice {
	o := &s.owner
	if o.file == nil || o.checkpointErr != nil {
		return nil
	}
	assert(!o.sliceRunning, "at most one slice runs at a time")
	if len(o.retired) > 0 {
		s.closeRetired() // errors are ignored, because these files are no longer needed
	}
	if o.running == nil {
		s.beginCheckpoint(logDurable)
	}
	if o.running == nil {
		return nil
	}
	o.sliceRunning = true
	return &slice{tree: o.running.tree}
}

// beginCheckpoint starts a checkpoint of the immutable memtable, if there is one and its instances
// are durable in the log. Otherwise it starts a maintenance checkpoint if the tree needs one.
func (s *Store) beginCheckpoint(logDurable bool) {
	o := &s.owner
	imm := s.base.p.Load().immutable
	switch {
	case imm != nil && logDurable:
		assert(imm.applied >= o.file.tree.Meta().Applied, "a checkpoint is never older than the previous one in its file")
		m := imm.meta
		m.incarnation = o.incarnation
		m.contentDigests = o.contentDigests
		state := tree.Meta{Applied: imm.applied, State: m.encode(), Extra: encodeExtra(imm.policy, imm.loads), Packed: true,
			UnverifiedCopy: o.unverifiedCopy}
		o.running = &checkpoint{tree: imm.beginCheckpoint(o.file.tree, state), immutable: imm}
	case o.file.tree.Stats().NeedsMaintenance:
		o.running = &checkpoint{tree: o.file.tree.BeginMaintenance()}
	}
}

// beginCheckpoint starts writing m to t, together with the MVCC memtable if there is one.
func (m *immutableMemtable) beginCheckpoint(t *tree.Tree, state tree.Meta) *tree.Checkpoint {
	state.TwoTrees = m.mvcc != nil
	if state.TwoTrees {
		return t.BeginBoth(state, changes{&m.memtable}, changes{&m.mvcc.memtable})
	}
	return t.Begin(state, changes{&m.memtable})
}

// FinishSlice implements core.Checkpointer. If the disk is full, the immutable memtable is kept and
// the next call to NextSlice restarts the checkpoint.
func (s *Store) FinishSlice(done core.Slice) error {
	o := &s.owner
	assert(o.sliceRunning, "only a running slice is finished")
	o.sliceRunning = false
	c := o.running
	assert(done.(*slice).tree == c.tree, "a finished slice belongs to the running checkpoint")
	if c.immutable != nil {
		made, all := c.tree.Progress()
		c.immutable.progress.Store(uint32(made * progressScale / max(all, 1)))
	}
	if done.(*slice).err == nil && !c.tree.Done() {
		return nil
	}
	o.running = nil
	o.pagesWritten += c.tree.PagesWritten()
	if err := o.file.tree.Finish(c.tree); err != nil {
		if !errors.Is(err, disk.ErrFull) {
			o.checkpointErr = err
		}
		err = fmt.Errorf("kvstore: checkpoint of %s: %w", s.opts.Path, err)
		if !errors.Is(err, tree.ErrDamaged) && o.file.tree.Damage() == nil {
			return err // a write or sync has failed
		}
		return o.file.noteDamage(err)
	}
	s.publishCheckpoint(c)
	return nil
}

// publishCheckpoint replaces the old tree and the checkpointed memtable with the newly written
// tree. The visible content does not change.
func (s *Store) publishCheckpoint(c *checkpoint) {
	o := &s.owner
	root := o.file.tree.Root()
	if c.immutable != nil {
		assert(root.Meta().Applied == c.immutable.applied, "a finished checkpoint becomes the newest one of its file")
		o.checkpointsDone++
		s.recordContentDigest(c.immutable, root)
	}
	for {
		b := s.base.p.Load()
		next := &base{immutable: b.immutable, root: root, file: o.file}
		if c.immutable != nil {
			assert(b.immutable == c.immutable, "the immutable memtable stays in place until its checkpoint is published")
			next.immutable = nil
		}
		assertSameKeyCount(b, next)
		assertSameKeyCount(b.second(), next.second())
		if s.base.p.CompareAndSwap(b, next) {
			b.root.Release()
			return
		}
	}
}

// assertSameKeyCount panics if the key counts before and after a checkpoint (b and next) are known
// to differ. This stops the node before it serves reads from a checkpoint that has lost or gained
// keys.
func assertSameKeyCount(b, next *base) {
	lo, hi := b.keyCountBounds()
	if from, to := next.keyCountBounds(); from < lo || to > hi {
		panic(fmt.Sprintf("kvstore: checkpoint of instance %d has %d to %d keys, want %d to %d", next.root.Meta().Applied, from, to, lo, hi))
	}
}

// recordContentDigest saves the content digest of a completed checkpoint for comparison with other
// nodes. It ignores local checkpoints, because other nodes have no digest for the same instance.
func (s *Store) recordContentDigest(m *immutableMemtable, root *tree.Root) {
	if !m.meta.atFreezePoint {
		return
	}
	o := &s.owner
	digest := contentDigest(root)
	o.contentDigests = withDigest(o.contentDigests, digest)
	o.unreportedDigests = withDigest(o.unreportedDigests, digest)
}

// Shrink implements core.Checkpointer.
func (s *Store) Shrink() {
	if s.owner.file != nil {
		s.owner.file.tree.Shrink()
	}
}

// Checkpoints implements core.Checkpointer.
func (s *Store) Checkpoints() (newest, older core.Instance) {
	if s.owner.file == nil {
		return 0, 0
	}
	return s.owner.file.tree.Meta().Applied, s.owner.file.tree.OlderApplied()
}

// CheckpointBytes implements core.Checkpointer.
func (s *Store) CheckpointBytes() int64 {
	if s.owner.file == nil {
		return 0
	}
	st := s.owner.file.tree.Stats()
	return int64(st.Pages-st.FreePages-st.SparsePages) * pageBytes
}

// FileBytes implements core.Checkpointer.
func (s *Store) FileBytes() int64 {
	if s.owner.file == nil {
		return s.owner.unopenedBytes
	}
	return s.owner.file.tree.Stats().FileBytes
}

// Installed implements core.Checkpointer.
func (s *Store) Installed() bool { return s.owner.file != nil && s.owner.file.tree.Meta().Installed }

// Digests implements core.Memtables.
func (s *Store) Digests() []core.Digest {
	digests := append(s.chainDigests, s.owner.unreportedDigests...)
	s.chainDigests = nil
	s.owner.unreportedDigests = nil
	return digests
}
