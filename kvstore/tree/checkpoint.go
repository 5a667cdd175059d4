package tree

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// A slice writes about slicePages pages (1 MiB) by default, then syncs. The other constants bound
// its remaining work, per page that it may write.
const (
	slicePages = 256
	pageVisits = 16  // pages read
	pageSteps  = 256 // edits, and subtrees that were looked at
	pageCuts   = 64  // pages cut off the file
)

// Checkpoint is a checkpoint that is being written. Its phases follow each other,
// and a slice can end anywhere in them but in the last.
type Checkpoint struct {
	t               *Tree
	meta            metaPage
	slot            int      // the meta slot that it will overwrite
	freeList        freeList // a copy of the tree's, so that an aborted checkpoint changes nothing
	w               writer
	merge           merge
	secondChanges   Changes // nil: none
	group           freeListWriter
	phase           phase
	totalEdits      uint64
	freedPages      int    // pages of unlinked subtrees
	reusableThrough uint64 // pages freed by checkpoints up to this number may be reused
	trimmedPages    uint32
	size            int64 // of the file, once done
	spaceLow        bool  // becomes Tree.spaceLow
	hasChanges      bool  // false for a checkpoint of upkeep
	done            bool
	err             error
}

// phase is what the next step goes on with.
type phase uint8

const (
	phasePrepare  phase = iota // copy the free list
	phaseMerge                 // make the changes
	phaseRoot                  // write what is left of the new tree; then the second tree's merge, or Meta.Extra
	phaseFree                  // walk over unlinked subtrees
	phaseCompose               // decide what the free list says
	phaseFreeList              // write the free list
	phaseMeta                  // make it all durable
)

// Run writes one slice: at most about Options.SlicePages, synced. The last slices
// write branch pages, free list and meta. After an error call Finish.
func (c *Checkpoint) Run() error {
	if c.err == nil && !c.done {
		c.err = c.run()
	}
	return c.err
}

func (c *Checkpoint) run() error {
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

// step does a little of the phase. It reports true at the end of the phase.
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
			c.turnToSecond()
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
			for _, r := range c.group.chain {
				c.freeList.chain = append([]ref{r}, c.freeList.chain...)
			}
			return true, nil
		}
		return false, c.writeGroupPage()
	case phaseMeta:
	}
	panic(fmt.Sprintf("tree: no step in phase %d", c.phase))
}

// prepare copies the free list, which the owner doesn't change while a checkpoint runs, and
// releases the pages that have become reusable.
func (c *Checkpoint) prepare() error {
	c.freeList = c.t.freeList.clone()
	if !c.freeList.allocator.releasePending(c.reusableThrough) {
		return fmt.Errorf("%w: the lists say that a page is free twice", ErrDamaged)
	}
	return nil
}

func (c *Checkpoint) mergeStep() (bool, error) {
	if !c.merge.started {
		old := c.t.newest().topOf(c.merge.inSecond)
		return false, c.merge.begin(old.root, old.height)
	}
	if uint64(c.freeList.allocator.end) > maxPages {
		return false, fmt.Errorf("tree: the store file has reached its limit of 16 TiB: %w", disk.ErrFull)
	}
	more, err := c.merge.step()
	return !more, err
}

// maxPages is where the file stops to grow. A step needs less than what is left
// below 2^32.
const maxPages = 1<<32 - 1<<22

// writeRoot writes what is left of the new tree.
func (c *Checkpoint) writeRoot() error {
	root, height, err := c.merge.builder.finish()
	if err != nil {
		return err
	}
	*c.meta.topOf(c.merge.inSecond) = top{root.ptr, height}
	if err := c.merge.dropSep(root.sep); err != nil {
		return err
	}
	return c.merge.dropSep(c.merge.builder.leaf.sep)
}

func (c *Checkpoint) freeStep() (bool, error) {
	if len(c.freeList.toFree) == 0 || c.freedPages >= freeBudget {
		return true, nil
	}
	n, err := c.merge.freeNext()
	c.freedPages += n
	return false, err
}

// finish makes the checkpoint durable, and shortens the file if it may be.
func (c *Checkpoint) finish() error {
	c.meta.pages = c.freeList.allocator.end
	if err := c.writeMeta(); err != nil {
		return err
	}
	for _, e := range c.w.freed {
		c.freeList.allocator.free(e, c.meta.ckpt)
	}
	if err := c.shorten(); err != nil {
		return fmt.Errorf("tree: the store file can't be cut: %w", syncError{err})
	}
	free, err := c.t.d.Free()
	c.spaceLow = err == nil && free < uint64(c.size)/lowSpaceDivisor
	c.done = true
	return nil
}

func (c *Checkpoint) writeMeta() error {
	c.w.written++
	if _, err := c.t.file.WriteAt(c.meta.encode(), int64(c.slot)*PageSize); err != nil {
		return fmt.Errorf("tree: the meta page can't be written: %w", syncError{err})
	}
	for range 2 { // some file systems report a failed sync only at the next one
		if err := c.w.sync(); err != nil {
			return err
		}
	}
	// A write that fails here costs no more than a longer replay.
	_, _ = c.t.file.WriteAt(encodeSyncMarker(c.meta.ckpt), 2*PageSize)
	return nil
}

// shorten truncates the file, by a bounded amount, towards the larger of the two metas' ends.
// Neither meta refers to those pages, so the truncation needs no sync.
func (c *Checkpoint) shorten() (err error) {
	if c.size, err = c.t.file.Size(); err != nil {
		return err
	}
	end := max(int64(c.meta.pages), int64(c.t.slots[1-c.slot].pages)) * PageSize
	if c.size <= end {
		return nil
	}
	c.size = max(end, c.size-int64(pageCuts*c.t.slicePages)*PageSize)
	return c.t.file.Truncate(c.size)
}

// Done reports whether the meta page is durable, so that Finish may take it.
func (c *Checkpoint) Done() bool { return c.done }

// Progress returns how many edits have been made, of how many.
func (c *Checkpoint) Progress() (done, total uint64) {
	return min(c.merge.editsDone, c.totalEdits), c.totalEdits
}

// PagesWritten is the number of pages written so far, the meta page included.
func (c *Checkpoint) PagesWritten() int { return c.w.written }

// isFull reports whether nothing but a full disk ended the checkpoint.
func (c *Checkpoint) isFull() bool { return errors.Is(c.err, disk.ErrFull) }
