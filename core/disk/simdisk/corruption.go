package simdisk

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// ErrBusy is returned by CutShort and Lose if the file has pending operations.
var ErrBusy = errors.New("disk: the file has pending operations")

// Damage corrupts the n durable bytes at offset off of a file by calling change on them, for
// example to flip bits or zero a sector. Reads return the corrupt data, except in sectors that have
// a newer write in the page cache. Damage returns disk.ErrNotExist if the range is not within the
// durable contents of the file.
func (m *Mem) Damage(p string, off int64, n int, change func(b []byte)) error {
	node, err := m.durableFile(p)
	if err != nil {
		return err
	}
	if off < 0 || n <= 0 || off+int64(n) > min(node.durableSize, node.durable.size) {
		return fmt.Errorf("%w: bytes %d to %d are outside the durable contents of %s", disk.ErrNotExist, off, off+int64(n), p)
	}
	changed := false // stays false if change has no effect, such as zeroing zeros
	node.durable.edit(off, n, func(b []byte) {
		before := bytes.Clone(b)
		change(b)
		changed = !bytes.Equal(b, before)
	})
	if changed {
		node.markCorrupt(off, int64(n))
		m.refreshVisible(node, off, n)
	}
	return nil
}

// refreshVisible copies the durable contents of the sectors in a range to the visible contents,
// skipping sectors that have a newer write in the page cache.
func (m *Mem) refreshVisible(node *inode, off int64, n int) {
	m.splitBySector()
	newer := map[int64]bool{}
	for _, ops := range [][]*pendingOp{m.pending, m.stale} {
		for _, op := range ops {
			if op.node == node && op.dir == nil && op.Kind == OpWrite {
				newer[op.Off/disk.SectorSize] = true
			}
		}
	}
	for s := off / disk.SectorSize; s*disk.SectorSize < off+int64(n); s++ {
		if !newer[s] {
			node.reread(s)
		}
	}
}

// Unreadable makes every read of the sector that contains offset off fail with disk.ErrIO, until
// the whole sector is rewritten.
func (m *Mem) Unreadable(p string, off int64) error {
	node, err := m.durableFile(p)
	if err != nil {
		return err
	}
	if off < 0 || off >= node.durableSize {
		return fmt.Errorf("%w: offset %d is outside the durable contents of %s", disk.ErrNotExist, off, p)
	}
	if node.unreadable == nil {
		node.unreadable = map[int64]bool{}
	}
	node.unreadable[off/disk.SectorSize] = true
	node.markCorrupt(off, 1)
	return nil
}

// CutShort simulates data loss by durably truncating a file to size bytes. It returns ErrBusy if
// the file has pending operations.
func (m *Mem) CutShort(p string, size int64) error {
	node, err := m.durableFile(p)
	switch {
	case err != nil:
		return err
	case m.busy(node, p):
		return fmt.Errorf("%w: %s", ErrBusy, p)
	case size < 0 || size >= node.durableSize:
		return fmt.Errorf("%w: offset %d is outside the durable contents of %s", disk.ErrNotExist, size, p)
	}
	node.markCorrupt(size, node.durableSize-size)
	node.durable.resize(size)
	node.durableSize = size
	node.visible = node.durable.share()
	return nil
}

// Lose simulates the loss of a whole file by durably removing it. Open handles remain usable. It
// returns ErrBusy if the file has pending operations.
func (m *Mem) Lose(p string) error {
	node, err := m.durableFile(p)
	switch {
	case err != nil:
		return err
	case m.busy(node, p):
		return fmt.Errorf("%w: %s", ErrBusy, p)
	}
	d, name, _ := m.lookup(p) // cannot fail, because durableFile just resolved the same path
	delete(d.durable, name)
	delete(d.visible, name)
	return nil
}

// durableFile returns the inode that the durable directory entry for p refers to.
func (m *Mem) durableFile(p string) (*inode, error) {
	d, name, err := m.lookup(p)
	if err != nil {
		return nil, err
	}
	node, ok := d.durable[name]
	if !ok {
		return nil, fmt.Errorf("%w: %s", disk.ErrNotExist, p)
	}
	return node, nil
}

// busy reports whether any pending operation affects the file or its name.
func (m *Mem) busy(node *inode, p string) bool {
	return slices.ContainsFunc(m.pending, func(op *pendingOp) bool {
		return op.node == node || op.dir != nil && (op.Path == p || op.To == p)
	})
}

// DurableFile describes a file as it would be after a power loss that discards all pending
// operations.
type DurableFile struct {
	Path string
	Size int64
}

// DurableFiles returns the files that have a durable entry in dir, sorted by name.
func (m *Mem) DurableFiles(dir string) []DurableFile {
	d, err := m.dir(dir)
	if err != nil {
		return nil
	}
	var all []DurableFile
	for _, name := range slices.Sorted(maps.Keys(d.durable)) {
		all = append(all, DurableFile{Path: path.Join(dir, name), Size: d.durable[name].durableSize})
	}
	return all
}

// DurableSize returns the durable size of the file p. ok is false if the file has no durable
// directory entry.
func (m *Mem) DurableSize(p string) (size int64, ok bool) {
	node, err := m.durableFile(p)
	if err != nil {
		return 0, false
	}
	return node.durableSize, true
}

// DurableBytes returns a copy of the n durable bytes at offset off of a file, or fewer at the end
// of the file. It succeeds even for sectors that are marked unreadable.
func (m *Mem) DurableBytes(p string, off int64, n int) ([]byte, error) {
	node, err := m.durableFile(p)
	if err != nil {
		return nil, err
	}
	b := make([]byte, max(0, min(int64(n), node.durableSize-off)))
	node.durable.readAt(b, off)
	return b, nil
}

// IsUnreadable reports whether the sector that contains offset off of a file is marked unreadable.
func (m *Mem) IsUnreadable(p string, off int64) bool {
	node, err := m.durableFile(p)
	return err == nil && node.unreadable[off/disk.SectorSize]
}

// checkSectors returns disk.ErrIO if the n bytes at offset off include an unreadable sector.
func (f *memFile) checkSectors(off int64, n int) error {
	if len(f.n.unreadable) == 0 {
		return nil
	}
	for s := off / disk.SectorSize; s*disk.SectorSize < min(off+int64(n), f.n.visible.size); s++ {
		if f.n.unreadable[s] {
			return fmt.Errorf("%w: read of %s at offset %d", disk.ErrIO, f.path, s*disk.SectorSize)
		}
	}
	return nil
}

// clearUnreadable makes the sectors that lie entirely within [off, end) readable again after they
// are overwritten.
func (n *inode) clearUnreadable(off, end int64) {
	if len(n.unreadable) == 0 {
		return
	}
	for s := (off + disk.SectorSize - 1) / disk.SectorSize; (s+1)*disk.SectorSize <= end; s++ {
		delete(n.unreadable, s)
	}
}

// Intact reports whether the n bytes at offset off of a file are durable and lie in sectors that
// are not marked as corrupt by an injected fault. It does not detect changes made by Flip.
func (m *Mem) Intact(p string, off, n int64) bool {
	node, err := m.durableFile(p)
	if err != nil || off+n > node.durableSize {
		return false
	}
	for s := range node.corrupt { // map order does not affect the result
		if s >= off/disk.SectorSize && s*disk.SectorSize < off+n {
			return false
		}
	}
	return true
}

// markCorrupt records that the sectors in the given byte range no longer hold the data that was
// written to them.
func (n *inode) markCorrupt(off, size int64) {
	if n.corrupt == nil {
		n.corrupt = map[int64]bool{}
	}
	for s := off / disk.SectorSize; s*disk.SectorSize < off+size; s++ {
		n.corrupt[s] = true
	}
}

// clearCorrupt removes the corruption mark from the sectors that lie entirely within [off, end),
// after they are rewritten or truncated.
func (n *inode) clearCorrupt(off, end int64) {
	for s := range n.corrupt { // map order does not matter, because each sector is checked independently
		if s*disk.SectorSize >= off && (s+1)*disk.SectorSize <= end {
			delete(n.corrupt, s)
		}
	}
}
