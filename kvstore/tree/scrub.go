package tree

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// A scrub verifies an open tree in steps, through a separate file handle and without the cache. It
// visits the header (the meta pages, the free list and the state blob), and then both trees in key
// order. The position between two steps is a part number followed by a key. It refers to no page,
// so it stays valid across checkpoints and restarts.
const (
	scrubHeader byte = iota
	scrubFirstTree
	scrubSecondTree
)

// Scrub is one step of a scrub.
type Scrub struct {
	root *Root
	// slots holds the checkpoint number that each meta slot must contain, or 0 if the slot is unused
	// or may be overwritten during the step.
	slots   [2]uint64
	highest uint64 // Tree.highest at the start of the step
	from    []byte
	limit   int64

	f       pageReader
	leaves  pageBatch
	bytes   int64
	next    []byte
	err     error
	slotErr error
}

// BeginScrub returns a step that verifies about limit bytes of the newest checkpoint. It starts at
// the position from, which is empty for the first step. The caller calls Scrub.Run on any goroutine
// and then passes the step to FinishScrub. Checkpoints may run in the meantime.
func (t *Tree) BeginScrub(from []byte, limit int64) *Scrub {
	s := &Scrub{root: t.Root(), highest: t.highest, from: from, limit: limit}
	if t.running == nil && t.fatalErr == nil {
		s.slots = [2]uint64{t.slots[0].ckpt, t.slots[1].ckpt}
	}
	return s
}

// FinishScrub completes a step. It returns the position of the next step, which is empty after the
// last one, and the number of bytes read. If the step found damage, it returns ErrDamaged or
// disk.ErrIO.
func (t *Tree) FinishScrub(s *Scrub) (next []byte, bytes int64, err error) {
	s.root.Release()
	if s.err == nil && t.highest == s.highest { // no checkpoint has written a meta page meanwhile
		s.err = s.slotErr
	}
	return s.next, s.bytes, s.err
}

// Run performs the step on the store file at the given path.
func (s *Scrub) Run(d disk.Disk, path string) {
	s.f.file, s.err = d.OpenDirect(path)
	if s.err != nil {
		return
	}
	s.err = s.run()
	_ = s.f.file.Close() // the file was only read
}

// errStepFull ends the traversal of a tree once Scrub.next is set.
var errStepFull = errors.New("tree: the scrub step has reached its limit")

func (s *Scrub) run() error {
	part, key := scrubHeader, ""
	if len(s.from) > 0 {
		part = s.from[0]
		key = string(s.from[1:])
	}
	if part == scrubHeader {
		if err := s.header(); err != nil {
			return err
		}
	}
	for k, t := range []rootInfo{s.root.meta.rootInfo, s.root.meta.second} {
		tree := scrubFirstTree + byte(k)
		if tree < part || t.height == 0 {
			continue
		}
		if tree > part {
			key = ""
		}
		if err := s.page(tree, t.root.ref, t.height-1, key); errors.Is(err, errStepFull) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (s *Scrub) header() error {
	size, err := s.f.file.Size()
	if err != nil {
		return err
	}
	buf := make([]byte, PageSize)
	for k, want := range s.slots {
		if want == 0 || s.slotErr != nil {
			continue
		}
		s.slotErr = s.f.readVerified(buf, uint32(k), func() error {
			m, err := decodeMeta(buf)
			if err != nil || m.ckpt != want {
				return fmt.Errorf("%w: meta page %d no longer holds checkpoint %d", ErrDamaged, k, want)
			}
			// Open rejects a truncated file even if it has lost only pages that nothing reads.
			return m.checkFileSize(size)
		})
	}
	m := s.root.meta
	list, err := s.f.readFreeList(&m)
	if err != nil {
		return err
	}
	s.bytes += int64(firstPage+len(list.chain)) * PageSize
	return m.readStateBlob(&s.f)
}

// page verifies the entries of the subtree at r whose keys are at least from.
func (s *Scrub) page(tree byte, r ref, level int, from string) error {
	buf := make([]byte, PageSize)
	if _, err := s.leaves.copyTo(&s.f, buf, r, level); err != nil {
		return err
	}
	if level == 0 {
		return s.leaf(tree, buf, from)
	}
	first, err := s.f.childAt(buf, from)
	if level == 1 && err == nil {
		s.leaves.load(&s.f, childRefs(buf, first, int((s.limit-s.bytes)/PageSize)), 0)
	}
	for i := first; i < pageCount(buf) && err == nil; i++ {
		child := branchChild(buf, i)
		if child.blob.valid() {
			_, err = s.f.fullKey(child.key, child.keyLen, child.blob)
		}
		if err == nil {
			err = s.page(tree, child.ptr.ref, level-1, from)
		}
		from = ""
	}
	return err
}

// leaf verifies the large values of the entries in a leaf whose keys are at least from. Branch pages
// do not count towards the limit, so every step verifies at least the header or one entry.
func (s *Scrub) leaf(tree byte, buf []byte, from string) error {
	first, _, err := s.f.entryAt(buf, from)
	var values []Value // values that are read in one batch
	for i := first; i < pageCount(buf) && err == nil; i++ {
		e := leafEntry(buf, i)
		if s.bytes >= s.limit && (i == first || e.form != formInline) {
			key, err := s.f.fullKey(e.key, e.keyLen, e.blob)
			if err != nil {
				return err
			}
			if err := ReadValues(values); err != nil {
				return err
			}
			s.next = append([]byte{tree}, key...)
			return errStepFull
		}
		if i == first {
			s.bytes += PageSize
		}
		switch {
		case e.blob.more:
			err = s.blob(e.blob)
		case e.blob.valid():
			values = append(values, s.f.lazyValue(&e))
			s.bytes += int64(e.blob.pages) * PageSize
		case e.slot.valid():
			values = append(values, s.f.lazyValue(&e))
			s.bytes += int64(e.valueLen)
		}
	}
	if err != nil {
		return err
	}
	return ReadValues(values)
}

func (s *Scrub) blob(r blobRef) error {
	for more := true; more; {
		got, err := s.f.readRun(make([]byte, r.pages*PageSize), r)
		if err != nil {
			return err
		}
		s.bytes += int64(r.pages) * PageSize
		more = r.more
		r = got.next
	}
	return nil
}
