package simdisk

import (
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// ErrSync is what an injected failure of a sync gives.
var ErrSync = errors.New("disk: input/output error in sync")

// faults are armed by the caller and strike by count, never by chance.
type faults struct {
	failIn  int // the failIn-th next mutation finds the node crashed; 0: none
	part    int // and if it is a write, so many bytes of it are there
	crashed bool
	readIn  int              // the readIn-th next read goes astray; 0: none
	again   bool             // only those count that read again what the last one read
	last    reading          // that was the last one
	shift   int64            // by so much
	old     map[*inode]image // or it gives what stood there then
	misled  bool             // it has
	syncIn  int              // the syncIn-th next sync goes wrong; 0: none
	syncAs  SyncFault
	// syncLost chooses among the writes of that sync.
	syncLost func(Op) bool
	// lands says where the writes of that sync land, if it lies.
	lands func(Op) Landing
}

// reading is where a read began and ended.
type reading struct {
	of       *inode
	off, end int64
}

// read is asked before an operation that changes nothing.
func (f *faults) read() error {
	if f.crashed {
		return disk.ErrCrashed
	}
	return nil
}

// mutate is asked, once, by every operation that may change something.
func (m *Mem) mutate() error {
	if m.faults.failIn > 0 {
		m.faults.failIn--
		m.faults.crashed = m.faults.failIn == 0
	}
	if m.faults.crashed {
		return disk.ErrCrashed
	}
	m.counters.Mutations++
	return nil
}

// FailAfter lets the node crash: n more mutating operations (creates, renames,
// removals, writes, truncations, syncs) are carried out, then every operation
// gives ErrCrashed, until Crash or PowerLoss. A negative n disarms it.
func (m *Mem) FailAfter(n int) {
	m.faults.failIn = max(n+1, 0)
	m.faults.crashed = false
}

// FailInside lets the write that finds the node crashed leave its first bytes: the process
// was killed while it wrote. It goes with FailAfter, and is gone with it.
func (m *Mem) FailInside(bytes int) { m.faults.part = bytes }

// cutShort carries out the beginning of a write.
func (f *memFile) cutShort(p []byte, off int64) {
	p = p[:min(len(p), f.m.faults.part)]
	if off >= 0 && off+int64(len(p))-f.n.visible.size <= f.m.free() {
		f.write(p, off)
	}
}

// Misread lets the n-th next read of a file go astray, once: it gives what stands shift
// bytes further in the file, or, if shift is 0, what stood in its place when this was called.
func (m *Mem) Misread(n int, shift int64) {
	m.faults.readIn = n
	m.faults.again = false
	m.faults.shift = shift
	m.faults.old = nil
	m.faults.misled = false
	if shift != 0 {
		return
	}
	m.faults.old = map[*inode]image{}
	for _, d := range m.dirs { // copies: the order can't matter
		for _, node := range d.visible {
			m.faults.old[node] = node.visible.share()
		}
	}
}

// MisreadAgain is Misread of the next read that begins within what the one before it has read:
// a reader that doesn't trust a result reads again, and that may go wrong as well.
func (m *Mem) MisreadAgain(shift int64) {
	m.Misread(1, shift)
	m.faults.again = true
}

// Misled reports whether that read was asked for.
func (m *Mem) Misled() bool { return m.faults.misled }

// astray reports whether this read is the one.
func (f *faults) astray(n *inode, off, end int64) bool {
	last := f.last
	f.last = reading{n, off, end}
	if f.again && (last.of != n || off < last.off || off >= last.end) {
		return false
	}
	if f.readIn > 0 {
		f.readIn--
		return f.readIn == 0
	}
	return false
}

// misread puts the wrong bytes in the place of the right ones, as far as there are any.
func (f *faults) misread(n *inode, p []byte, off int64) {
	from := n.visible
	if f.shift == 0 {
		from = f.old[n]
	}
	off += f.shift
	if f.shift == 0 || off >= 0 && off < from.size {
		clear(p[from.readAt(p, off):])
	}
	f.old = nil
	f.misled = true
}

// Crashed reports whether FailAfter has struck.
func (m *Mem) Crashed() bool { return m.faults.crashed }

// sync counts a sync, of a file or of a directory, and says whether it is the one
// that goes wrong. Only those of files lie.
func (m *Mem) sync(file bool) (goesWrong bool) {
	m.counters.Syncs++
	if m.faults.syncIn > 0 && (file || m.faults.syncAs != SyncLies) {
		m.faults.syncIn--
		return m.faults.syncIn == 0
	}
	return false
}

// SetCapacity changes how many bytes the files may have together; 0 means no
// limit. Below what they have, whatever needs room gives ErrFull until there is
// some again.
func (m *Mem) SetCapacity(bytes int64) { m.capacity = bytes }

// Flip changes the bits of mask in one byte of a file, in the visible and the
// durable image: a flipped bit on the platter.
func (m *Mem) Flip(p string, off int64, mask byte) error {
	d, name, err := m.lookup(p)
	if err != nil {
		return err
	}
	n, ok := d.visible[name]
	if !ok || off < 0 || off >= n.visible.size {
		return fmt.Errorf("%w: byte %d of %s", disk.ErrNotExist, off, p)
	}
	flip := func(b []byte) { b[0] ^= mask }
	n.visible.edit(off, 1, flip)
	if off < n.durable.size {
		n.durable.edit(off, 1, flip)
	}
	return nil
}

// base returns the name in a path that CheckPath likes.
func base(p string) string { return p[strings.LastIndexByte(p, '/')+1:] }

// parent returns the directory of such a path.
func parent(p string) string {
	if k := strings.LastIndexByte(p, '/'); k >= 0 {
		return p[:k]
	}
	return "."
}
