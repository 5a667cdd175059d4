package tree

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// A checkpoint is written in bounded steps, called slices. By default, a slice writes about
// slicePages pages (1 MiB) and then syncs. The remaining constants limit other work in proportion
// to the number of pages that a slice may write.
const (
	slicePages      = 256
	pageVisits      = 16  // pages that may be read per page written
	pageSteps       = 256 // edits and subtree visits allowed per page written
	pageTruncations = 64  // pages that may be truncated from the file per page written
)

// Checkpoint is a checkpoint in progress. It passes through a sequence of phases, and each call to
// Run performs a bounded slice of the work. The phases that merge changes, free pages and write the
// free list can span several calls. Each of the other phases completes within one call.
type Checkpoint struct {
	t    *Tree
	meta metaPage
	slot int // index of the meta slot to overwrite
	// freeList is a copy of the tree's free list, so that an aborted checkpoint has no effect.
	freeList        freeList
	w               writer
	merge           merge
	secondChanges   Changes // changes to the second tree, or nil
	group           freeListWriter
	phase           phase
	totalEdits      uint64
	freedPages      int    // number of page ranges freed so far from deleted subtrees
	reusableThrough uint64 // pages freed by checkpoints up to this number may be reused
	trimmedPages    uint32
	size            int64 // file size in bytes, valid once done is set
	spaceLow        bool  // true if the disk is nearly full
	hasChanges      bool  // false for a maintenance checkpoint, which only frees and moves pages
	repack          bool  // whether the checkpoint relocates the values of sparse packs
	done            bool
	err             error
}

// phase is a stage of a checkpoint.
type phase uint8

const (
	phasePrepare phase = iota // copy the free list
	phaseMerge                // apply the changes to the tree
	// phaseRoot writes the remaining pages of the new tree, up to its root. If a second tree still
	// has to be merged, the checkpoint then returns to phaseMerge. Otherwise this phase also writes
	// the blob that holds the caller's metadata.
	phaseRoot
	phaseFree     // free the pages of deleted subtrees
	phaseCompose  // encode the free list
	phaseFreeList // write the free list
	phaseMeta     // write and sync the meta page
)

// Run performs one bounded step of the checkpoint: it writes up to about Options.SlicePages pages
// and syncs them. The last steps write the remaining branch pages, the free list and the meta page.
// If Run returns an error, the caller must call Tree.Finish.
func (c *Checkpoint) Run() error {
	if c.err == nil && !c.done {
		c.err = c.run()
	}
	return c.err
}

func (c *Checkpoint) run() error {
	assert(c.t.running == c, "an abandoned checkpoint never runs again")
	c.merge.pagesRead = 0
	for n := 0; c.phase != phaseMeta && n < pageSteps*c.t.slicePages && c.w.unsynced < c.t.slicePages && c.merge.pagesRead < pageVisits*c.t.slicePages; n++ {
		phaseDone, err := c.step()
		if err != nil {
			return err
		}
		if phaseDone {
			c.phase++
		}
	}
	if c.w.unsynced > 0 || c.phase == phaseMeta {
		if err := c.w.sync(); err != nil {
			return err
		}
	}
	if c.phase == phaseMeta {
		return c.finish()
	}
	return nil
}

// step performs a bounded amount of work in the current phase and reports whether the phase is
// complete.
func (c *Checkpoint) step() (bool, error) {
	switch c.phase {
	case phasePrepare:
		return true, c.prepare()
	case phaseMerge:
		return c.mergeStep()
	case phaseRoot:
		if err := c.writeRoot(); err != nil {
			return false, err
		}
		if c.meta.TwoTrees && !c.merge.inSecond {
			c.beginSecondTree()
			c.phase = phaseMerge
			return false, nil
		}
		return true, c.replaceStateBlob()
	case phaseFree:
		return c.freeStep()
	case phaseCompose:
		c.composeFreeList()
		return true, nil
	case phaseFreeList:
		if len(c.group.pages) == 0 {
			c.meta.freeList = c.group.next
			slices.Reverse(c.group.chain)
			c.freeList.chain = append(c.group.chain, c.freeList.chain...)
			return true, nil
		}
		return false, c.group.writePage(&c.w)
	case phaseMeta:
	}
	panic(fmt.Sprintf("tree: step called in invalid checkpoint phase %d", c.phase))
}

// prepare copies the tree's free list and releases the pages that have become reusable. No lock is
// needed, because the tree does not modify its free list while a checkpoint is in progress.
func (c *Checkpoint) prepare() error {
	assert(c.reusableThrough <= min(c.t.slots[0].ckpt, c.t.slots[1].ckpt), "a page is reused only if neither meta slot refers to it")
	c.freeList = c.t.freeList.clone()
	if !c.freeList.allocator.releasePending(c.reusableThrough) {
		return fmt.Errorf("%w: the free list contains a page twice", ErrDamaged)
	}
	return nil
}

func (c *Checkpoint) mergeStep() (bool, error) {
	if !c.merge.started {
		return false, c.merge.begin()
	}
	if uint64(c.freeList.allocator.end) > maxPages {
		return false, fmt.Errorf("tree: the store file has reached its limit of 16 TiB: %w", disk.ErrFull)
	}
	more, err := c.merge.step()
	return !more, err
}

// maxPages is the maximum size of the file, in pages. It leaves enough headroom that a single merge
// step cannot overflow the 32-bit page numbers.
const maxPages = 1<<32 - 1<<22

// writeRoot writes the remaining pages of the new tree and records its root in the checkpoint's
// metadata.
func (c *Checkpoint) writeRoot() error {
	root, height, err := c.merge.builder.finish()
	if err != nil {
		return err
	}
	*c.meta.rootOf(c.merge.inSecond) = rootInfo{root.ptr, height}
	if err := c.merge.dropSep(root.sep); err != nil {
		return err
	}
	return c.merge.dropSep(c.merge.builder.leaf.sep)
}

func (c *Checkpoint) freeStep() (bool, error) {
	// The budget grows with the edits. Otherwise a heavy load could delete data faster than the
	// checkpoints free it.
	if len(c.freeList.toFree) == 0 || uint64(c.freedPages) >= freeBudget+2*c.totalEdits {
		return true, nil
	}
	n, err := c.merge.freeNext()
	c.freedPages += n
	return false, err
}

// finish makes the checkpoint durable and truncates the file if possible.
func (c *Checkpoint) finish() error {
	c.meta.pages = c.freeList.allocator.end
	if err := c.writeMeta(); err != nil {
		return err
	}
	for _, e := range c.w.freed {
		c.freeList.allocator.free(e, c.meta.ckpt)
	}
	c.freeList.packs.commit()
	if err := c.shorten(); err != nil {
		return fmt.Errorf("tree: cannot truncate the store file: %w", syncError{err})
	}
	free, err := c.t.d.Free()
	c.spaceLow = err == nil && free < uint64(c.size)/lowSpaceDivisor
	c.done = true
	return nil
}

func (c *Checkpoint) writeMeta() error {
	assert(c.w.unsynced == 0, "all pages of a checkpoint are synced before its meta page is written")
	assert(c.slot != newestOf(&c.t.slots), "the meta page of the newest checkpoint is never overwritten")
	c.w.written++
	if _, err := c.t.file.WriteAt(c.meta.encode(), int64(c.slot)*PageSize); err != nil {
		return fmt.Errorf("tree: cannot write the meta page: %w", syncError{err})
	}
	// Sync twice, because some file systems report a failed fsync only on the next call.
	for range 2 {
		if err := c.w.sync(); err != nil {
			return err
		}
	}
	// Ignore errors when writing the sync marker. Without the marker, the next startup only has to
	// replay more of the log.
	_, _ = c.t.file.WriteAt(encodeSyncMarker(c.meta.ckpt), 2*PageSize)
	return nil
}

// shorten truncates the pages at the end of the file that neither of the two latest checkpoints
// uses. It removes a bounded number of pages per call. The truncation does not need to be synced,
// because nothing refers to those pages.
func (c *Checkpoint) shorten() (err error) {
	if c.size, err = c.t.file.Size(); err != nil {
		return err
	}
	end := max(int64(c.meta.pages), int64(c.t.slots[1-c.slot].pages)) * PageSize
	if c.size <= end {
		return nil
	}
	c.size = max(end, c.size-int64(pageTruncations*c.t.slicePages)*PageSize)
	return c.t.file.Truncate(c.size)
}

// Done reports whether the checkpoint is durable and can be passed to Tree.Finish.
func (c *Checkpoint) Done() bool { return c.done }

// Progress returns the number of edits applied so far and the total number of edits.
func (c *Checkpoint) Progress() (done, total uint64) {
	return min(c.merge.editsDone, c.totalEdits), c.totalEdits
}

// PagesWritten returns the number of pages written so far, including the meta page.
func (c *Checkpoint) PagesWritten() int { return c.w.written }

// isFull reports whether the checkpoint failed because the disk is full.
func (c *Checkpoint) isFull() bool { return errors.Is(c.err, disk.ErrFull) }
