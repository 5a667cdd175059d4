package tree

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Builder creates a store file from entries in ascending key order, for example to install a
// snapshot. It fills pages completely and uses a bounded amount of memory.
type Builder struct {
	d           disk.Disk
	path        string
	file        disk.File
	w           writer
	allocator   allocator
	packs       packTable
	builder     treeBuilder
	lastKey     string
	hasLast     bool
	meta        metaPage // holds the roots of the completed trees
	firstTotals Totals   // key count and digest of the first tree, once it is complete
	closed      bool

	// waiting holds the entries since the first one whose value still has to be written to a pack.
	// Their values are copied to waitingValues.
	waiting       []windowEdit
	waitingValues []byte
}

// maxWaitingBytes and maxWaitingEntries limit the entries that a Builder buffers to fill its packs.
const (
	maxWaitingBytes   = slicePages * PageSize
	maxWaitingEntries = pageEdits * slicePages
)

// partSuffix is appended to the name of a file while it is being built.
const partSuffix = ".part"

// Build returns a Builder that writes to the temporary file path + ".part", replacing any existing
// file of that name.
func Build(d disk.Disk, path string) (*Builder, error) {
	file, err := d.Create(path + partSuffix)
	if err != nil {
		return nil, fmt.Errorf("tree: %s%s: %w", path, partSuffix, err)
	}
	b := &Builder{d: d, path: path, file: file, allocator: allocator{end: firstPage}}
	b.w = writer{f: &pageReader{file: file}, ckpt: 1, allocator: &b.allocator, packs: &b.packs}
	b.builder.w = &b.w
	return b, nil
}

// Pack selects the layout of Meta.Packed for the file. Adding a split value has the same effect,
// because releases without that layout would compute another digest for it.
func (b *Builder) Pack() { b.builder.packed = true }

// Add appends an entry. It returns an error if key is not greater than the previous key. After any
// error, the caller must call Abort.
func (b *Builder) Add(key string, value []byte) error {
	assert(!b.closed, "no entry is added to a finished or aborted file")
	if b.hasLast && key <= b.lastKey {
		return fmt.Errorf("tree: key %q is not greater than the previous key %q", key, b.lastKey)
	}
	if b.builder.inSecond && isSplit(value) {
		b.Pack()
	}
	if err := b.add(key, value); err != nil {
		return err
	}
	b.lastKey = key
	b.hasLast = true
	if b.w.unsynced >= 4*slicePages {
		// Sync in small increments, because one large fsync would delay other fsyncs on the same
		// disk.
		return b.w.sync()
	}
	return nil
}

func (b *Builder) add(key string, value []byte) error {
	if len(b.waitingValues)+len(value) > maxWaitingBytes || len(b.waiting) == maxWaitingEntries {
		if err := b.addWaiting(); err != nil {
			return err
		}
	}
	if len(b.waiting) == 0 && !(b.builder.packed && isPackable(key, value)) {
		return b.builder.addEntry(key, value, slot{})
	}
	start := len(b.waitingValues)
	b.waitingValues = append(b.waitingValues, value...)
	b.waiting = append(b.waiting, windowEdit{Edit: Edit{Key: key, Value: b.waitingValues[start:]}})
	return nil
}

// addWaiting writes the packs for the buffered entries, and adds the entries to the tree.
func (b *Builder) addWaiting() error {
	var items []packItem
	for i := range b.waiting {
		if e := &b.waiting[i]; isPackable(e.Key, e.Value) {
			items = append(items, packItem{value: e.Value, slot: &e.slot})
		}
	}
	if err := b.w.writePacks(items); err != nil {
		return err
	}
	b.packs.commit()
	for _, e := range b.waiting {
		if err := b.builder.addEntry(e.Key, e.Value, e.slot); err != nil {
			return err
		}
	}
	b.waiting = b.waiting[:0]
	b.waitingValues = b.waitingValues[:0]
	return nil
}

// BeginSecondTree completes the first tree, so that subsequent entries are added to the second
// tree. Repeated calls have no effect.
func (b *Builder) BeginSecondTree() error {
	if b.builder.inSecond {
		return nil
	}
	if err := b.endTree(); err != nil {
		return err
	}
	b.hasLast = false
	b.lastKey = ""
	b.firstTotals = b.builder.added
	b.builder = treeBuilder{w: &b.w, packed: b.builder.packed, inSecond: true}
	return nil
}

func (b *Builder) endTree() error {
	if err := b.addWaiting(); err != nil {
		return err
	}
	root, height, err := b.builder.finish()
	*b.meta.rootOf(b.builder.inSecond) = rootInfo{root.ptr, height}
	return err
}

// Finish verifies that the added entries have the expected key count and content digest, and then
// durably renames the file to its final path, where it can be opened with Open. It returns
// core.ErrSnapshot if the verification fails.
func (b *Builder) Finish(m Meta, wantKeys uint64, wantSum Digest) error {
	return b.FinishBoth(m, Totals{wantKeys, wantSum}, Totals{})
}

// FinishBoth is like Finish, but verifies the key counts and digests of both trees.
func (b *Builder) FinishBoth(m Meta, first, second Totals) error {
	assert(!b.closed, "a file is finished at most once, and never after it was aborted")
	if !m.TwoTrees && second.Keys > 0 {
		assertf("file without Meta.TwoTrees would drop the second tree")
	}
	if err := b.BeginSecondTree(); err != nil {
		return err
	}
	if err := b.endTree(); err != nil {
		return err
	}
	if err := cmp.Or(b.firstTotals.mismatch(first), b.builder.added.mismatch(second)); err != nil {
		return err
	}
	b.meta.Meta = m
	b.meta.Packed = m.Packed || b.builder.packed
	b.meta.ckpt = 1
	return b.commit(&b.meta)
}

func (t Totals) mismatch(want Totals) error {
	if t == want {
		return nil
	}
	return fmt.Errorf("%w: got %d entries with digest %v, expected %d entries with digest %v", core.ErrSnapshot, t.Keys, t.Sum, want.Keys, want.Sum)
}

// commit writes the file header, syncs the file and renames it to its final path.
func (b *Builder) commit(meta *metaPage) error {
	if err := meta.writeStateBlob(&b.w); err != nil {
		return err
	}
	if err := b.writeFreeList(meta); err != nil {
		return err
	}
	meta.pages = b.allocator.end
	// The sync marker normally confirms a completed fsync. Writing it early is safe here, because
	// the file gets its final name only after the fsync.
	buf, err := b.w.buffer(0, firstPage)
	if err != nil {
		return err
	}
	copy(buf, meta.encode())
	copy(buf[PageSize:], meta.encode())
	copy(buf[2*PageSize:], encodeSyncMarker(meta.ckpt))
	if err := b.w.sync(); err != nil {
		return err
	}
	b.closed = true
	if err := b.file.Close(); err != nil {
		return fmt.Errorf("tree: %s: %w", b.path, err)
	}
	return renameDurably(b.d, b.path+partSuffix, b.path)
}

// writeFreeList writes a free list that records the packs, if there are any.
func (b *Builder) writeFreeList(meta *metaPage) error {
	list := freeListWriter{words: b.packs.fullWords(nil), full: true}
	for range (len(list.words) + chainWords - 1) / chainWords {
		list.pages = append(list.pages, b.w.allocate())
	}
	// The list is written from its last page to its first. The file must be written in ascending order,
	// so that it can be streamed.
	slices.Reverse(list.pages)
	for len(list.pages) > 0 {
		if err := list.writePage(&b.w); err != nil {
			return err
		}
	}
	meta.freeList = list.next
	return nil
}

// Abort closes and removes the partial file.
func (b *Builder) Abort() error {
	var err error
	if !b.closed {
		b.closed = true
		err = b.file.Close()
	}
	if gone := b.d.Remove(b.path + partSuffix); !errors.Is(gone, disk.ErrNotExist) {
		err = errors.Join(err, gone)
	}
	return err
}
