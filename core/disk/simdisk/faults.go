package simdisk

import (
	"errors"
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// ErrSync is the error returned by an injected sync failure.
var ErrSync = errors.New("disk: input/output error in sync")

// faults holds the faults that the caller has scheduled. They are triggered by operation counts,
// never at random.
type faults struct {
	failIn       int // countdown of mutating operations until the crash, or 0 if disabled
	partialBytes int // number of bytes written by a write that the crash interrupts
	crashed      bool
	readIn       int              // reads left until one returns wrong data, or 0 if disabled
	rereadsOnly  bool             // if true, only rereads of the previous read's range can fail
	last         readRange        // range of the previous read
	shift        int64            // number of bytes by which the faulty read misses its offset
	old          map[*inode]image // stale file contents that the faulty read returns if shift is 0
	misreadDone  bool             // true once the faulty read has happened
	syncIn       int              // countdown of syncs until the faulty one, or 0 if disabled
	syncAs       SyncFault
	// syncLost selects the writes that an injected sync failure leaves unpersisted.
	syncLost func(Op) bool
	// lands returns where each write really ends up during a sync that falsely reports success
	// (SyncLies).
	lands func(Op) Landing
}

// readRange is the file and byte range of a read.
type readRange struct {
	of       *inode
	off, end int64
}

// checkCrashed returns disk.ErrCrashed if the node has crashed. Read-only operations call it first.
func (f *faults) checkCrashed() error {
	if f.crashed {
		return disk.ErrCrashed
	}
	return nil
}

// mutate advances the crash countdown and returns disk.ErrCrashed if the node has crashed. Every
// operation that may modify the disk calls it exactly once.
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

// FailAfter schedules a crash after n more mutating operations (creations, renames, removals,
// writes, truncations and syncs). From the next mutating operation on, every operation returns
// disk.ErrCrashed until Crash or PowerLoss is called. A negative n cancels the crash.
func (m *Mem) FailAfter(n int) {
	m.faults.failIn = max(n+1, 0)
	m.faults.crashed = false
}

// FailInside simulates a process that is killed in the middle of a write. If the crash scheduled by
// FailAfter interrupts a write, the given number of leading bytes are still written. Crash and
// PowerLoss reset this setting.
func (m *Mem) FailInside(bytes int) { m.faults.partialBytes = bytes }

// writePartial writes the leading bytes of an interrupted write, as configured by FailInside.
func (f *memFile) writePartial(p []byte, off int64) {
	p = p[:min(len(p), f.m.faults.partialBytes)]
	if off >= 0 && off+int64(len(p))-f.n.visible.size <= f.m.free() {
		f.write(p, off)
	}
}

// Misread makes one future file read return wrong data. n selects the read, where 1 is the next
// one. If shift is not 0, the read returns data from shift bytes past the requested offset.
// Otherwise it returns stale data, as the file was when Misread was called.
func (m *Mem) Misread(n int, shift int64) {
	m.faults.readIn = n
	m.faults.rereadsOnly = false
	m.faults.shift = shift
	m.faults.old = nil
	m.faults.misreadDone = false
	if shift != 0 {
		return
	}
	m.faults.old = map[*inode]image{}
	for _, d := range m.dirs { // map order does not matter, because each file is copied independently
		for _, node := range d.visible {
			m.faults.old[node] = node.visible.share()
		}
	}
}

// MisreadAgain is like Misread but affects the next read that starts within the range of the
// preceding read. It is used to test callers that reread data after a checksum mismatch.
func (m *Mem) MisreadAgain(shift int64) {
	m.Misread(1, shift)
	m.faults.rereadsOnly = true
}

// MisreadOccurred reports whether the bad read scheduled by Misread or MisreadAgain has happened.
func (m *Mem) MisreadOccurred() bool { return m.faults.misreadDone }

// shouldMisread records a read and reports whether it is the one scheduled to return wrong data.
func (f *faults) shouldMisread(n *inode, off, end int64) bool {
	last := f.last
	f.last = readRange{n, off, end}
	if f.rereadsOnly && (last.of != n || off < last.off || off >= last.end) {
		return false
	}
	if f.readIn > 0 {
		f.readIn--
		return f.readIn == 0
	}
	return false
}

// misread overwrites p with shifted or stale data. It leaves p unchanged if the shifted offset is
// outside the file.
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
	f.misreadDone = true
}

// Crashed reports whether the crash scheduled by FailAfter has happened.
func (m *Mem) Crashed() bool { return m.faults.crashed }

// countSync counts a file or directory sync and reports whether it is the one scheduled to fail.
// The SyncLies fault applies only to files, so directory syncs do not advance its countdown.
func (m *Mem) countSync(file bool) (goesWrong bool) {
	m.counters.Syncs++
	if m.faults.syncIn > 0 && (file || m.faults.syncAs != SyncLies) {
		m.faults.syncIn--
		return m.faults.syncIn == 0
	}
	return false
}

// SetCapacity sets the maximum total size of all files in bytes, where 0 means no limit. If the
// files already exceed the new capacity, operations that need space return disk.ErrFull until
// enough is freed.
func (m *Mem) SetCapacity(bytes int64) { m.capacity = bytes }

// Flip simulates bit corruption by XORing the byte at offset off of a file with mask, in both the
// visible and the durable contents.
func (m *Mem) Flip(p string, off int64, mask byte) error {
	d, name, err := m.lookup(p)
	if err != nil {
		return err
	}
	n, ok := d.visible[name]
	if !ok || off < 0 || off >= n.visible.size {
		return fmt.Errorf("%w: offset %d is outside the contents of %s", disk.ErrNotExist, off, p)
	}
	flip := func(b []byte) { b[0] ^= mask }
	n.visible.edit(off, 1, flip)
	if off < n.durable.size {
		n.durable.edit(off, 1, flip)
	}
	return nil
}

// base returns the last element of p, which must be valid according to disk.CheckPath.
func base(p string) string { return p[strings.LastIndexByte(p, '/')+1:] }

// parent returns the directory of p, which must be valid according to disk.CheckPath.
func parent(p string) string {
	if k := strings.LastIndexByte(p, '/'); k >= 0 {
		return p[:k]
	}
	return "."
}
