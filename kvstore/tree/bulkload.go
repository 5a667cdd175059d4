package tree

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// Builder makes a store file from ascending entries, with full pages and in
// bounded memory, for the installation of a snapshot.
type Builder struct {
	d           disk.Disk
	path        string
	file        disk.File
	w           writer
	allocator   allocator
	builder     treeBuilder
	lastKey     string
	hasLast     bool
	meta        metaPage // has the tops of the trees that are complete
	inSecond    bool
	totals      Totals // of the tree that is being built
	firstTotals Totals // once the second is begun
	closed      bool
	scratch     []byte
}

// partSuffix marks a file that is being built.
const partSuffix = ".part"

// Build starts in path + ".part"; an older one is replaced.
func Build(d disk.Disk, path string) (*Builder, error) {
	file, err := d.Create(path + partSuffix)
	if err != nil {
		return nil, fmt.Errorf("tree: %s%s: %w", path, partSuffix, err)
	}
	b := &Builder{d: d, path: path, file: file, allocator: allocator{end: firstPage}}
	b.w = writer{f: &pageReader{file: file}, ckpt: 1, allocator: &b.allocator}
	b.builder.w = &b.w
	return b, nil
}

// Add appends an entry, whose key must be above the last one's: an error if not.
// After any error only Abort is of use.
func (b *Builder) Add(key string, value []byte) error {
	if b.hasLast && key <= b.lastKey {
		return fmt.Errorf("tree: key %q follows %q", key, b.lastKey)
	}
	if err := b.builder.addEntry(key, value); err != nil {
		return err
	}
	var digest Digest
	digest, b.scratch = EntryDigest(b.scratch, key, value)
	b.totals = Totals{b.totals.Keys + 1, b.totals.Sum.Add(digest)}
	b.lastKey = key
	b.hasLast = true
	if b.w.unsynced >= 4*slicePages {
		return b.w.sync() // in small portions, so that nobody's sync waits for a large one
	}
	return nil
}

// TurnToSecond ends the first tree, unless that was done: what is added from now on goes into the second.
func (b *Builder) TurnToSecond() error {
	if b.inSecond {
		return nil
	}
	if err := b.endTree(); err != nil {
		return err
	}
	b.inSecond = true
	b.hasLast = false
	b.lastKey = ""
	b.builder = treeBuilder{w: &b.w}
	b.firstTotals = b.totals
	b.totals = Totals{}
	return nil
}

func (b *Builder) endTree() error {
	root, height, err := b.builder.finish()
	*b.meta.topOf(b.inSecond) = top{root.ptr, height}
	return err
}

// Position returns the last key added; false if there is none.
func (b *Builder) Position() (key string, ok bool) { return b.lastKey, b.hasLast }

// Finish compares key count and content digest with what was announced, and only
// then makes the file the one at path, durably. Open it then.
func (b *Builder) Finish(m Meta, wantKeys uint64, wantSum Digest) error {
	return b.FinishBoth(m, Totals{wantKeys, wantSum}, Totals{})
}

// FinishBoth is Finish for a file that may have a second tree.
func (b *Builder) FinishBoth(m Meta, first, second Totals) error {
	if !m.TwoTrees && second.Keys > 0 {
		assertf("a file would lose the second tree")
	}
	if err := b.TurnToSecond(); err != nil {
		return err
	}
	if err := cmp.Or(b.firstTotals.mismatch(first), b.totals.mismatch(second)); err != nil {
		return err
	}
	if err := b.endTree(); err != nil {
		return err
	}
	b.meta.Meta = m
	b.meta.ckpt = 1
	return b.commit(&b.meta)
}

func (t Totals) mismatch(want Totals) error {
	if t == want {
		return nil
	}
	return fmt.Errorf("%w: %d entries with digest %v, announced were %d with %v", core.ErrSnapshot, t.Keys, t.Sum, want.Keys, want.Sum)
}

// commit writes the head of the file, and puts the file in place.
func (b *Builder) commit(meta *metaPage) error {
	if err := meta.writeStateBlob(&b.w); err != nil {
		return err
	}
	meta.pages = b.allocator.end
	buf, err := b.w.buffer(0, firstPage) // the sync marker may precede the sync: the file is renamed only after it
	if err != nil {
		return err
	}
	copy(buf, meta.encode())
	copy(buf[PageSize:], meta.encode())
	copy(buf[2*PageSize:], encodeSyncMarker(meta.ckpt))
	if err := b.end(); err != nil {
		return err
	}
	b.closed = true
	if err := b.file.Close(); err != nil {
		return fmt.Errorf("tree: %s: %w", b.path, err)
	}
	return renameDurably(b.d, b.path+partSuffix, b.path)
}

// end writes what is left, and makes all of it durable.
func (b *Builder) end() error {
	return b.w.sync()
}

// Abort gives up and removes the partial file.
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
