package tree

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Options are fixed for the life of a Tree.
type Options struct {
	Cache *Cache // nil: a cache of 4 MiB of its own
	// VacuumPages is the threshold for shrinking the file: more than this many pages, and more than
	// a quarter of the file, must be free; 0: DefaultVacuumPages.
	VacuumPages int
	// SlicePages is how many pages a slice writes before it syncs them, about; 0: 256.
	SlicePages int
}

// Tree is an open store file. One goroutine at a time, its owner, uses it, except
// for Root.
type Tree struct {
	d        disk.Disk
	file     disk.File
	f        *pageReader
	slots    [2]metaPage
	freeList *freeList
	// highest is the number of the newest checkpoint that was ever begun.
	highest     uint64
	size        int64 // of the file
	vacuumPages uint64
	spaceLow    bool // the disk is nearly full, so vacuum begins earlier
	shrinking   bool // see Shrink
	slicePages  int  // pages written by one slice

	current  atomic.Pointer[Root]
	roots    []*Root // all roots that may still be retained
	running  *Checkpoint
	fatalErr error // once set, no checkpoint may begin

	vacuumResumeAt vacuumPlace // where the next vacuum continues
	vacuumPasses   int         // complete passes over the trees since the file last shrank
	idleUpkeeps    int         // consecutive checkpoints of upkeep without progress
	// shortest is the file's minimum length since the last checkpoint with changes.
	shortest fileLength
}

// Open opens the store file. It gives disk.ErrNotExist if there is none, and
// refuses damaged, foreign and newer files: ErrDamaged, ErrForeign, ErrNewer.
func Open(d disk.Disk, p string, o Options) (*Tree, error) {
	file, err := d.Open(p)
	if err != nil {
		return nil, fmt.Errorf("tree: %s: %w", p, err)
	}
	t, err := open(d, file, o)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", p, err), file.Close())
	}
	// The process that put the file in place may have ended between the rename and
	// the sync of the directory: what rests on the file must not outlive its name.
	if err := d.SyncDir(path.Dir(p)); err != nil {
		return nil, errors.Join(fmt.Errorf("tree: %s: %w", p, syncError{err}), file.Close())
	}
	return t, nil
}

func open(d disk.Disk, file disk.File, o Options) (*Tree, error) {
	m, err := readMetas(file)
	if err == nil {
		err = m.zeroRejected(file)
	}
	if err != nil {
		return nil, err
	}
	if o.Cache == nil {
		o.Cache = NewCache(defaultSize)
	}
	o.VacuumPages = cmp.Or(o.VacuumPages, DefaultVacuumPages)
	o.SlicePages = cmp.Or(o.SlicePages, slicePages)
	t := &Tree{d: d, file: file, slots: m.slots, size: m.size, highest: m.highest, vacuumPages: uint64(o.VacuumPages), slicePages: o.SlicePages,
		f: newCachingReader(file, o.Cache)}
	if t.freeList, err = t.f.readFreeList(t.newest()); err != nil {
		return nil, err
	}
	if err := t.newest().readStateBlob(t.f); err != nil {
		return nil, err
	}
	t.shortest = fileLength{t.newest().pages, t.size}
	t.publishRoot()
	return t, nil
}

// Create makes an empty store file, durably, and opens it. An existing one is
// replaced.
func Create(d disk.Disk, p string, m Meta, o Options) (*Tree, error) {
	b, err := Build(d, p)
	if err != nil {
		return nil, err
	}
	if err := b.Finish(m, 0, Digest{}); err != nil {
		return nil, errors.Join(err, b.Abort())
	}
	return Open(d, p, o)
}

// renameDurably makes a finished file the one at p, durably.
func renameDurably(d disk.Disk, temp, p string) error {
	if err := d.Rename(temp, p); err != nil {
		return fmt.Errorf("tree: %s: %w", p, err)
	}
	if err := d.SyncDir(path.Dir(p)); err != nil {
		return fmt.Errorf("tree: %s: %w", p, syncError{err})
	}
	return nil
}

func (t *Tree) newest() *metaPage { return &t.slots[newestOf(&t.slots)] }

// publishRoot publishes the newest meta as the current root.
func (t *Tree) publishRoot() {
	old := t.current.Load()
	r := newRoot(t.f, *t.newest())
	t.roots = append(t.roots, r)
	t.current.Store(r)
	if old != nil {
		old.Release()
	}
}

// Meta returns the description of the newest checkpoint.
func (t *Tree) Meta() Meta { return t.newest().Meta }

// OlderApplied returns the instance of the checkpoint in the other meta slot, 0 if
// that slot is bad. After a power loss the next Open may find that one, so the log
// is kept back to it.
func (t *Tree) OlderApplied() core.Instance { return t.slots[1-newestOf(&t.slots)].Applied }

// Settle makes sure that no later Open falls back to the older checkpoint after a power loss,
// for a log that doesn't reach back to it.
func (t *Tree) Settle() error {
	if err := t.file.Sync(); err != nil {
		return fmt.Errorf("tree: the store file can't be synced: %w", syncError{err})
	}
	return nil
}

// Root returns the newest checkpoint's content, retained once for the caller, which
// releases it. Any goroutine may ask.
func (t *Tree) Root() *Root {
	for {
		if r := t.current.Load(); r.Retain() {
			return r
		}
	}
}

// reusableThrough returns the oldest checkpoint that a meta slot or a retained root holds. Pages
// freed by it or by earlier ones may be reused: neither a restart nor a reader can reach them.
func (t *Tree) reusableThrough() uint64 {
	at := min(t.slots[0].ckpt, t.slots[1].ckpt)
	live := t.roots[:0]
	for _, r := range t.roots {
		if r.refs.Load() > 0 {
			live = append(live, r)
			at = min(at, r.meta.ckpt)
		}
	}
	clear(t.roots[len(live):])
	t.roots = live
	return at
}

// Begin starts a checkpoint of the newest one with changes on top; nil changes
// nothing. The owner then lets its slices run (Checkpoint.Run) until Done, on any
// goroutine, and takes it with Finish. One at a time: a second one panics.
func (t *Tree) Begin(m Meta, changes Changes) *Checkpoint { return t.BeginBoth(m, changes, nil) }

func (t *Tree) begin(m Meta) *Checkpoint {
	if t.running != nil || t.fatalErr != nil {
		assertf("a checkpoint is begun beside another, or in a tree that is void: %v", t.fatalErr)
	}
	c := &Checkpoint{t: t, slot: 1 - newestOf(&t.slots), reusableThrough: t.reusableThrough()}
	c.meta = metaPage{Meta: m, ckpt: t.highest + 1}
	t.highest++
	c.w = writer{f: t.f, ckpt: c.meta.ckpt, allocator: &c.freeList.allocator}
	c.merge = c.newMerge()
	t.running = c
	return c
}

// BeginMaintenance starts a checkpoint of the same state without changes, which only
// frees and moves pages. It is worth it while Stats().Upkeep.
func (t *Tree) BeginMaintenance() *Checkpoint {
	c := t.begin(t.Meta())
	if t.needsVacuum() {
		used := uint64(t.freeList.allocator.end) - t.freeList.allocator.availPages - t.freeList.allocator.pendingPages
		slack := used/16 + t.vacuumPages/16
		if t.shrinking {
			slack = used / shrinkDivisor / 2
		}
		c.merge.mover = &mover{tailStart: uint32(used + slack), budget: moveBudget, startAt: t.vacuumResumeAt}
	}
	return c
}

// lowSpaceDivisor defines low disk space: less is free than the file's size divided by it.
// Vacuum then begins when that fraction of the file is free, instead of a quarter.
const lowSpaceDivisor = 8

// After Shrink a vacuum goes on while more than shrinkPages, and more than the file's size divided
// by shrinkDivisor, are free.
const (
	shrinkPages   = 8
	shrinkDivisor = 32
)

// Shrink lowers the threshold of vacuum until the next checkpoint with changes has finished. Owner only.
func (t *Tree) Shrink() {
	t.shrinking = true
	t.idleUpkeeps = 0
	t.vacuumPasses = 0
}

// needsVacuum reports whether enough of the file is free to be worth shrinking it.
func (t *Tree) needsVacuum() bool {
	free := t.freeList.allocator.availPages + t.freeList.allocator.pendingPages
	if t.shrinking {
		return free > max(shrinkPages, uint64(t.freeList.allocator.end)/shrinkDivisor)
	}
	part := uint64(4)
	if t.spaceLow {
		part = lowSpaceDivisor
	}
	return free > t.vacuumPages && free > uint64(t.freeList.allocator.end)/part
}

// Finish ends a checkpoint that is Done, which becomes the newest root, or one whose Run failed,
// whose error it returns. After disk.ErrFull the tree is as before Begin, which may be called
// again. After any other error the file's content is unknown, and the caller must stop.
func (t *Tree) Finish(c *Checkpoint) error {
	if t.running != c || c.err == nil && !c.done {
		assertf("a checkpoint comes back that isn't out, or isn't done")
	}
	if c.err != nil {
		return t.abort(c)
	}
	t.running = nil
	t.freeList = &c.freeList
	t.slots[c.slot], t.size, t.spaceLow = c.meta, c.size, c.spaceLow
	t.trackVacuumProgress(c)
	t.publishRoot()
	return nil
}

// abort drops a checkpoint after an error. After a full disk the pages that were
// written behind the end are given back.
func (t *Tree) abort(c *Checkpoint) error {
	t.running = nil
	if c.isFull() {
		err := t.truncateUnused()
		if err == nil {
			return c.err
		}
		c.err = fmt.Errorf("tree: the store file can't be cut: %w", syncError{err})
	}
	t.fatalErr = c.err
	return c.err
}

// truncateUnused truncates the file to the larger of the two metas' ends. It never extends a
// file that is too short: that would need space and repair nothing.
func (t *Tree) truncateUnused() (err error) {
	if t.size, err = t.file.Size(); err != nil {
		return err
	}
	end := max(int64(t.slots[0].pages), int64(t.slots[1].pages)) * PageSize
	if t.size <= end {
		return nil
	}
	t.size = end
	return t.file.Truncate(end)
}

// trackVacuumProgress counts the checkpoints of upkeep that made no progress. Without the count
// a vacuum might never end: the pages that one checkpoint cuts off, the next may allocate again
// for its free list. Each kind of progress can happen only finitely often:
//
//   - the file is shorter than at any time since the last changes;
//   - pages of an unlinked subtree were freed;
//   - a blob moved to lower pages;
//   - pages moved and the pass advanced, but only in the first maxIdle passes.
func (t *Tree) trackVacuumProgress(c *Checkpoint) {
	further := false
	if v := c.merge.mover; v != nil {
		advanced := v.startAt.before(v.resumeAt)
		further = v.movedBlob || v.budget < moveBudget && advanced && t.vacuumPasses < maxIdle
		t.vacuumResumeAt = v.resumeAt
		if v.resumeAt.key == "" && !advanced {
			t.vacuumPasses++
		}
	}
	now := lengthOf(c)
	shorter := now.pages < t.shortest.pages || now.bytes < t.shortest.bytes
	t.shortest = fileLength{min(t.shortest.pages, now.pages), min(t.shortest.bytes, now.bytes)}
	switch {
	case c.hasChanges:
		t.idleUpkeeps = 0
		t.vacuumPasses = 0
		t.shortest = now
		t.shrinking = false
	case shorter:
		t.idleUpkeeps = 0
		t.vacuumPasses = 0
	case c.freedPages > 0 || further:
		t.idleUpkeeps = 0
	default:
		t.idleUpkeeps++
	}
}

// fileLength is how long a file is: by its newest meta page, and on disk.
type fileLength struct {
	pages uint32
	bytes int64
}

func lengthOf(c *Checkpoint) fileLength { return fileLength{c.meta.pages, c.size} }

// Abandon drops a checkpoint that isn't Done, with no slice running. The tree is
// as it was before Begin.
func (t *Tree) Abandon(c *Checkpoint) {
	if t.running != c || c.done {
		assertf("a checkpoint is abandoned that isn't out, or is done")
	}
	t.running = nil
}

// Stats describes an open tree.
type Stats struct {
	FileBytes   int64  // as long as the file is now
	Pages       uint64 // of the newest checkpoint, free ones included
	FreePages   uint64 // free, whether they may be used again yet or not
	ToFree      uint64 // unlinked subtrees that wait to be walked
	VacuumPages uint64 // by how much a running vacuum wants to shrink the file; 0: none
	Height      int    // levels, 0 for an empty tree
	Keys        uint64 // like Height, of the first tree
	Checkpoint  uint64 // number of the newest checkpoint
	Upkeep      bool   // a checkpoint without changes would free or move pages
}

// maxIdle is after how many checkpoints without progress upkeep stops. It must outlast the
// delays of a healthy vacuum: freed pages become available after two checkpoints, then the tail
// moves into them, and the tail can be cut off after two more.
const maxIdle = 5

// Stats returns the figures of the newest checkpoint. Owner only.
func (t *Tree) Stats() Stats {
	m := t.newest()
	s := &t.freeList.allocator
	st := Stats{FileBytes: t.size, Pages: uint64(m.pages), FreePages: s.availPages + s.pendingPages,
		ToFree: uint64(len(t.freeList.toFree)), Height: m.height, Keys: m.root.keys, Checkpoint: m.ckpt}
	if t.needsVacuum() {
		st.VacuumPages = st.FreePages
	}
	st.Upkeep = st.ToFree > 0 || (st.VacuumPages > 0 || t.size > int64(m.pages)*PageSize) && t.idleUpkeeps < maxIdle && !t.oldRootRetained()
	return st
}

// oldRootRetained reports whether a reader retains a root that is older than both meta slots.
// Pages freed since then can't be reused, so a vacuum would only make the file longer.
func (t *Tree) oldRootRetained() bool {
	return t.reusableThrough() < min(t.slots[0].ckpt, t.slots[1].ckpt)
}

// Close closes the file. No slice may be running; roots can't be read any more.
func (t *Tree) Close() error { return t.file.Close() }
