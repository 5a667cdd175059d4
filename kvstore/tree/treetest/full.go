package treetest

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// starter begins a checkpoint on the given tree.
type starter func(*tree.Tree) *tree.Checkpoint

// checkFullDisk runs the next checkpoint, which leads to instance i, on copies of the disk. On each
// copy, another write fails for lack of space. On a copy-on-write file system, that can happen even to
// a write that does not extend the file.
func (h *history) checkFullDisk(start starter, i core.Instance) error {
	if h.mem.SyncErrorPending() {
		return nil // every checkpoint fails anyway
	}
	for write := 1; ; write++ {
		failed, err := h.failWrite(start, i, write)
		if err != nil {
			return fmt.Errorf("disk full at write %d: %w", write, err)
		}
		if !failed {
			return nil
		}
		h.result.FullWrites++
	}
}

// failWrite fails the given write of a checkpoint, counting from 1. It then retries the checkpoint and
// verifies the file. It returns false if the checkpoint has fewer writes.
func (h *history) failWrite(start starter, i core.Instance, write int) (failed bool, err error) {
	image := h.mem.Clone()
	d := &fullDisk{Disk: image}
	t, err := tree.Open(d, path, h.options())
	if err != nil {
		return false, err
	}
	defer t.Close()
	if t.Meta().Applied != h.at {
		return false, nil // Open has fallen back to the older checkpoint, to which the changes do not apply
	}
	d.writesLeft = write
	err = complete(t, start(t))
	switch {
	case d.writesLeft > 0:
		return false, err
	case d.failedAt < tree.HeaderBytes:
		// The state of the meta slot is unknown, so the tree must refuse further checkpoints.
		if t.Failed() == nil || errors.Is(err, disk.ErrFull) {
			return true, errors.Join(errors.New("the tree continues after a failed write of its meta page"), err)
		}
		return true, h.verifyFile(image, h.at)
	case errors.Is(err, disk.ErrFull):
		if err := h.verifyTree(t, h.at); err != nil {
			return true, err
		}
		err = complete(t, start(t))
	}
	if err != nil {
		return true, err
	}
	return true, errors.Join(h.verifyTree(t, i), checkFile(image))
}

// complete runs a checkpoint until it is done or fails.
func complete(t *tree.Tree, c *tree.Checkpoint) error {
	for !c.Done() && c.Run() == nil {
	}
	return t.Finish(c)
}

func (h *history) verifyTree(t *tree.Tree, i core.Instance) error {
	r := t.Root()
	defer r.Release()
	return h.models[i].compare(r)
}

func (h *history) verifyFile(d disk.Disk, i core.Instance) error {
	t, err := tree.Open(d, path, h.options())
	if err != nil {
		return err
	}
	return errors.Join(h.verifyTree(t, i), t.Close(), checkFile(d))
}

// fullDisk is a disk.Disk on which one write to an opened file fails with disk.ErrFull.
type fullDisk struct {
	disk.Disk
	writesLeft int   // number of writes up to and including the failing one
	failedAt   int64 // offset of the failed write
}

type fullFile struct {
	disk.File
	d *fullDisk
}

func (d *fullDisk) Open(path string) (disk.File, error) {
	f, err := d.Disk.Open(path)
	if err != nil {
		return nil, err
	}
	return &fullFile{f, d}, nil
}

// WriteAt stores about half of the pages of the failing write.
func (f *fullFile) WriteAt(p []byte, off int64) (int, error) {
	f.d.writesLeft--
	if f.d.writesLeft != 0 {
		return f.File.WriteAt(p, off)
	}
	f.d.failedAt = off
	n, err := f.File.WriteAt(p[:len(p)/tree.PageSize/2*tree.PageSize], off)
	return n, errors.Join(disk.ErrFull, err)
}
