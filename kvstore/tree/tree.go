package tree

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// Options configures a Tree. The options cannot be changed once the tree is open.
type Options struct {
	// Cache is the page cache. If it is nil, the tree allocates a private 4 MiB cache.
	Cache *Cache
	// VacuumPages is the threshold for vacuum, which shrinks the file. Vacuum starts when more than
	// this many pages, and more than a quarter of the file, are free. If the disk is nearly full,
	// an eighth of the file is enough. Tree.Shrink overrides the threshold. Zero selects
	// DefaultVacuumPages.
	VacuumPages int
	// SlicePages is the approximate number of pages that Checkpoint.Run writes and syncs per call.
	// The default is 256.
	SlicePages int
	// WithoutFreeList makes Open accept a file whose free list is damaged. The entries of such a tree
	// can be read, but no checkpoint may begin (see Tree.Failed).
	WithoutFreeList bool
	// Rare is off except in simulations.
	Rare rare.Hook
}

// Tree is an open store file. Except for Root, its methods must be called by one goroutine at a
// time, which is called the owner.
type Tree struct {
	d        disk.Disk
	file     disk.File
	f        *pageReader
	slots    [2]metaPage
	freeList *freeList
	// highest is the highest checkpoint number assigned so far, including unfinished checkpoints.
	highest     uint64
	size        int64 // file size in bytes
	vacuumPages uint64
	// spaceLow is set if the disk is nearly full, which lowers the vacuum threshold.
	spaceLow bool
	// wasFull is set if the last checkpoint failed because the disk was full.
	wasFull bool
	// shrinking is true while the vacuum threshold is lowered. It is set by Shrink and cleared by
	// the next checkpoint that modifies entries.
	shrinking  bool
	slicePages int // pages written per call to Checkpoint.Run
	rare       rare.Hook

	current  atomic.Pointer[Root]
	roots    []*Root // roots that readers may still retain
	running  *Checkpoint
	fatalErr error // if non-nil, no further checkpoint may begin

	// vacuumResumeAt is the position at which the next checkpoint resumes the vacuum.
	vacuumResumeAt vacuumPosition
	// vacuumPasses is the number of complete traversals that vacuum has made. It is reset when the
	// file shrinks, a checkpoint modifies entries, or Shrink is called.
	vacuumPasses int
	// idleCheckpoints counts consecutive maintenance checkpoints that made no progress.
	idleCheckpoints int
	// shortest is the smallest length that the file has had since the last checkpoint that modified
	// entries.
	shortest fileLength
}

// Open opens the store file at path p. It returns disk.ErrNotExist if the file does not exist,
// ErrDamaged if it is corrupt, ErrForeign if it is not a store file, and ErrNewer if its format is
// not supported.
func Open(d disk.Disk, p string, o Options) (*Tree, error) {
	file, err := d.Open(p)
	if err != nil {
		return nil, fmt.Errorf("tree: %s: %w", p, err)
	}
	t, err := open(d, file, o)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", p, err), file.Close())
	}
	// The process that created the file may have crashed between renaming it and syncing the
	// directory. Sync the directory now, because otherwise a power loss could remove the file after
	// other durable state has come to depend on it.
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
		rare: o.Rare,
		f:    newCachingReader(file, o.Cache)}
	t.freeList, err = t.f.readFreeList(t.newest())
	if o.WithoutFreeList && IsUnreadable(err) {
		t.freeList = &freeList{allocator: allocator{end: t.newest().pages}}
		t.fatalErr = err
	} else if err != nil {
		return nil, err
	}
	if err := t.newest().readStateBlob(t.f); err != nil {
		return nil, err
	}
	t.shortest = fileLength{t.newest().pages, t.size}
	t.publishRoot()
	return t, nil
}

// Create durably creates an empty store file and opens it. It replaces any existing file.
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

// renameDurably renames temp to p and syncs the directory.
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

// publishRoot makes the newest checkpoint visible to readers and releases the previous root.
func (t *Tree) publishRoot() {
	old := t.current.Load()
	r := newRoot(t.f, *t.newest())
	t.roots = append(t.roots, r)
	t.current.Store(r)
	if old != nil {
		old.Release()
	}
}

// Failed returns the error that prevents further checkpoints, or nil if there is none.
func (t *Tree) Failed() error { return t.fatalErr }

// Damage returns the error of the first read that found a corrupt or unreadable page, or nil if
// there was none. It is safe for concurrent use.
func (t *Tree) Damage() error {
	if err := t.f.damage.Load(); err != nil {
		return *err
	}
	return nil
}

// Detached reports whether the file was removed or replaced while it was open. It is safe for
// concurrent use.
func (t *Tree) Detached() bool { return t.file.Detached() }

// Meta returns the metadata of the newest checkpoint.
func (t *Tree) Meta() Meta { return t.newest().Meta }

// OlderApplied returns the last instance included in the older of the two stored checkpoints, or 0
// if that checkpoint is invalid. After a power loss, Open may fall back to the older checkpoint, so
// the caller must keep the log entries after this instance.
func (t *Tree) OlderApplied() core.Instance { return t.slots[1-newestOf(&t.slots)].Applied }

// Sync syncs the file, which guarantees that Open will not fall back to the older checkpoint after
// a power loss. Call it if the log does not extend back to the older checkpoint.
func (t *Tree) Sync() error {
	if err := t.file.Sync(); err != nil {
		return fmt.Errorf("tree: cannot sync the store file: %w", syncError{err})
	}
	return nil
}

// Root returns a read-only view of the newest checkpoint. The caller must call Release on it. Root
// is safe for concurrent use.
func (t *Tree) Root() *Root {
	for {
		if r := t.current.Load(); r.Retain() {
			return r
		}
	}
}

// reusableThrough returns the number of the oldest checkpoint that a meta slot or a retained root
// refers to. Pages freed by that checkpoint or an earlier one can be reused, because neither a
// restart nor a reader can reach them.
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

// Begin starts a checkpoint that applies changes, which may be nil, to the newest checkpoint. The
// caller then calls Checkpoint.Run, from any goroutine, until Done returns true, and passes the
// checkpoint to Finish. Begin panics if another checkpoint is in progress or the tree has failed.
func (t *Tree) Begin(m Meta, changes Changes) *Checkpoint { return t.BeginBoth(m, changes, nil) }

func (t *Tree) begin(m Meta) *Checkpoint {
	if t.running != nil || t.fatalErr != nil {
		assertf("cannot begin a checkpoint while another is in progress or after a fatal error: %v", t.fatalErr)
	}
	c := &Checkpoint{t: t, slot: 1 - newestOf(&t.slots), reusableThrough: t.reusableThrough()}
	// Relocating values takes space now and returns it only once the old packs can be reused.
	c.repack = !t.spaceLow && !t.wasFull && !t.oldRootRetained()
	m.Packed = m.Packed || t.Meta().Packed
	c.meta = metaPage{Meta: m, ckpt: t.highest + 1}
	t.highest++
	c.w = writer{f: t.f, ckpt: c.meta.ckpt, allocator: &c.freeList.allocator, packs: &c.freeList.packs}
	c.merge = c.newMerge(false)
	t.running = c
	return c
}

func (t *Tree) vacuumBudget(usual int) int { return rare.Limit(t.rare, rare.VacuumPages, usual) }

// BeginMaintenance starts a checkpoint that only frees and moves pages, without changing any
// entries. It is useful while Stats().NeedsMaintenance is true.
func (t *Tree) BeginMaintenance() *Checkpoint {
	c := t.begin(t.Meta())
	if t.needsVacuum() {
		used := uint64(t.freeList.allocator.end) - t.freeList.allocator.availPages - t.freeList.allocator.pendingPages
		slack := used/16 + t.vacuumPages/16
		if t.shrinking {
			slack = used / shrinkDivisor / 2
		}
		c.merge.mover = &mover{tailStart: uint32(used + slack), budget: t.vacuumBudget(moveBudget), searchBudget: t.vacuumBudget(searchBudget),
			startAt: t.vacuumResumeAt}
	}
	return c
}

// lowSpaceDivisor sets the threshold for low disk space. Space is low if the disk's free space is
// less than 1/lowSpaceDivisor of the file size. Vacuum then starts as soon as the same fraction of
// the file is unused, instead of a quarter.
const lowSpaceDivisor = 8

// After a call to Shrink, vacuum continues while the number of free pages exceeds both shrinkPages
// and the total number of pages divided by shrinkDivisor.
const (
	shrinkPages   = 8
	shrinkDivisor = 32
)

// Shrink lowers the amount of free space at which vacuum shrinks the file. The effect lasts until a
// checkpoint that modifies entries has finished. Shrink must be called by the goroutine that owns
// the tree.
func (t *Tree) Shrink() {
	t.shrinking = true
	t.idleCheckpoints = 0
	t.vacuumPasses = 0
}

// reclaimablePages returns the number of free pages plus the unused space in sparse packs.
func (t *Tree) reclaimablePages() uint64 {
	l := t.freeList
	return l.allocator.availPages + l.allocator.pendingPages + uint64(l.packs.reclaimableUnits/pageUnits)
}

// needsVacuum reports whether enough of the file is free to be worth shrinking it.
func (t *Tree) needsVacuum() bool {
	free := t.reclaimablePages()
	if t.shrinking {
		return free > max(shrinkPages, uint64(t.freeList.allocator.end)/shrinkDivisor)
	}
	part := uint64(4)
	if t.spaceLow {
		part = lowSpaceDivisor
	}
	return free > t.vacuumPages && free > uint64(t.freeList.allocator.end)/part
}

// Finish completes a checkpoint. If the checkpoint is done, it becomes the current root. If its Run
// method failed, Finish returns that error. After disk.ErrFull, the tree is unchanged and Begin may
// be called again. After any other error, the contents of the file are unknown and the caller must
// stop using the tree.
func (t *Tree) Finish(c *Checkpoint) error {
	if t.running != c || c.err == nil && !c.done {
		assertf("Finish called with a checkpoint that is not the current one or is not done")
	}
	if c.err != nil {
		return t.abort(c)
	}
	t.running = nil
	t.freeList = &c.freeList
	t.slots[c.slot] = c.meta
	t.size = c.size
	t.spaceLow = c.spaceLow
	t.wasFull = false
	t.trackVacuumProgress(c)
	t.publishRoot()
	return nil
}

// abort discards a failed checkpoint. If the disk was full, it truncates the pages that the
// checkpoint appended to the file. Any other failure is fatal for the tree.
func (t *Tree) abort(c *Checkpoint) error {
	t.running = nil
	if c.isFull() {
		t.wasFull = true
		err := t.truncateUnused()
		if err == nil {
			return c.err
		}
		c.err = fmt.Errorf("tree: cannot truncate the store file: %w", syncError{err})
	}
	t.fatalErr = c.err
	return c.err
}

// truncateUnused removes the pages at the end of the file that neither of the two latest
// checkpoints uses. It never extends a file that is too short, because that would use disk space
// without restoring any data.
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

// trackVacuumProgress counts the maintenance checkpoints that made no progress. Without this count,
// a vacuum might never terminate, because the pages that one checkpoint truncates can be allocated
// again by the next for its free list. Each of the following counts as progress and can happen only
// a finite number of times:
//
//   - The file is shorter than at any time since the last checkpoint that had changes.
//   - Pages of an unlinked subtree were freed.
//   - A value was moved to lower pages, or out of a sparse pack.
//   - Pages were moved or searched and the pass advanced, during the first maxIdle passes.
func (t *Tree) trackVacuumProgress(c *Checkpoint) {
	further := false
	if v := c.merge.mover; v != nil {
		if v.searchStopped && (!v.ended || v.searchStoppedAt.before(v.resumeAt)) {
			v.resumeAt = v.searchStoppedAt
		}
		advanced := v.startAt.before(v.resumeAt)
		further = v.movedValue || (v.budget < t.vacuumBudget(moveBudget) || v.searchStopped) && advanced && t.vacuumPasses < maxIdle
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
		t.idleCheckpoints = 0
		t.vacuumPasses = 0
		t.shortest = now
		t.shrinking = false
	case shorter:
		t.idleCheckpoints = 0
		t.vacuumPasses = 0
	case c.freedPages > 0 || further:
		t.idleCheckpoints = 0
	default:
		t.idleCheckpoints++
	}
}

// fileLength is the length of the file, both as recorded in the newest meta page and on disk.
type fileLength struct {
	pages uint32
	bytes int64
}

func lengthOf(c *Checkpoint) fileLength { return fileLength{c.meta.pages, c.size} }

// Abandon discards an unfinished checkpoint and leaves the tree as it was before Begin. It must not
// be called concurrently with Checkpoint.Run.
func (t *Tree) Abandon(c *Checkpoint) {
	if t.running != c || c.done {
		assertf("Abandon called with a checkpoint that is not the current one or is already done")
	}
	t.running = nil
}

// Stats holds statistics about an open tree.
type Stats struct {
	FileBytes int64  // current size of the file
	Pages     uint64 // pages in the newest checkpoint, including free pages
	FreePages uint64 // free pages, including those that cannot be reused yet
	// SparsePages is the unused space in sparse packs, in pages. It is not included in FreePages.
	SparsePages uint64
	ToFree      uint64 // number of deleted subtrees whose pages have not been freed yet
	// VacuumPages is the number of pages that vacuum is trying to reclaim, or 0 if no vacuum is
	// needed.
	VacuumPages uint64
	Height      int // levels in the first tree, or 0 if it is empty
	// NeedsMaintenance reports whether a maintenance checkpoint should be run, because it is
	// expected to free or move pages, or to truncate the file.
	NeedsMaintenance bool
}

// maxIdle is the number of consecutive checkpoints without progress after which maintenance stops.
// It must exceed the delay of a normal vacuum. Freed pages take two checkpoints to become reusable.
// After the pages at the end of the file have been moved into them, it takes two more checkpoints
// until the file can be truncated.
const maxIdle = 5

// Stats returns statistics for the newest checkpoint. It must be called by the goroutine that owns
// the tree.
func (t *Tree) Stats() Stats {
	m := t.newest()
	s := &t.freeList.allocator
	st := Stats{FileBytes: t.size, Pages: uint64(m.pages), FreePages: s.availPages + s.pendingPages,
		ToFree: uint64(len(t.freeList.toFree)), Height: m.height}
	st.SparsePages = t.reclaimablePages() - st.FreePages
	if t.needsVacuum() {
		st.VacuumPages = t.reclaimablePages()
	}
	st.NeedsMaintenance = st.ToFree > 0 || (st.VacuumPages > 0 || t.size > int64(m.pages)*PageSize) && t.idleCheckpoints < maxIdle && !t.oldRootRetained()
	return st
}

// oldRootRetained reports whether a reader retains a root that is older than both meta slots. Pages
// freed since that root cannot be reused, so a vacuum would only grow the file.
func (t *Tree) oldRootRetained() bool {
	return t.reusableThrough() < min(t.slots[0].ckpt, t.slots[1].ckpt)
}

// Close closes the file. It must not be called concurrently with Checkpoint.Run. Roots must not be
// read afterwards.
func (t *Tree) Close() error { return t.file.Close() }
