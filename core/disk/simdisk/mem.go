package simdisk

import (
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Mem is an in-memory disk.Disk that implements the fault model described in the package comment.
// It is deterministic, because the caller makes every choice, such as when the node crashes and
// which writes survive a power loss. It is not safe for concurrent use.
type Mem struct {
	dirs       map[string]*memDir
	locks      map[string]bool
	pending    []*pendingOp // unsynced operations, in the order issued
	stale      []*pendingOp // writes that are visible but will never be synced (see Stale)
	nodes      uint64       // number of inodes created
	walks      uint64       // number of garbage collection passes over the inodes
	generation uint64       // incremented on each crash to invalidate handles and locks

	freed     []image // contents of recently deleted files, oldest first
	showFreed bool

	capacity int64 // total space in bytes, or 0 for no limit
	faults   faults
	counters Counters
}

// Counters holds the operation counts of a Mem.
type Counters struct {
	Mutations    int // operations that can modify the disk, as counted by FailAfter
	Reads        int // file reads that returned data
	Syncs        int // file and directory syncs
	BytesRead    int64
	BytesWritten int64
	Full         int // operations that failed because the disk was full
	Removed      int // files removed
	Renamed      int
}

// memDir holds the entries of one directory, both as currently visible and as durably stored.
type memDir struct {
	visible, durable map[string]*inode
}

// inode holds the contents and fault state of a file, independent of its name.
type inode struct {
	id      uint64
	visible image
	// durable holds the persisted contents. It can be longer than durableSize if a write persisted
	// before the corresponding size change.
	durable     image
	durableSize int64

	reached uint64 // last garbage collection pass that found this inode reachable

	errors        int  // number of failed writebacks
	deferredError bool // true if the next sync must report the failure of an earlier one

	unreadable map[int64]bool // set of sectors that fail to read
	corrupt    map[int64]bool // set of sectors whose durable data differs from the data written
}

// NewMem returns an empty disk with the given capacity in bytes. A capacity of 0 means no limit.
func NewMem(capacity int64) *Mem {
	m := &Mem{capacity: capacity, dirs: map[string]*memDir{}, locks: map[string]bool{}}
	m.dirs["."] = newMemDir()
	return m
}

func newMemDir() *memDir {
	return &memDir{visible: map[string]*inode{}, durable: map[string]*inode{}}
}

// Counters returns the number of operations performed so far.
func (m *Mem) Counters() Counters { return m.counters }

// lookup returns the directory that contains the path p, and the base name of p.
func (m *Mem) lookup(p string) (*memDir, string, error) {
	if err := disk.CheckPath(p); err != nil {
		return nil, "", err
	}
	d, ok := m.dirs[parent(p)]
	if !ok || p == "." {
		return nil, "", fmt.Errorf("%w: %s", disk.ErrNotExist, p)
	}
	return d, base(p), nil
}

func (m *Mem) dir(p string) (*memDir, error) {
	if err := disk.CheckPath(p); err != nil {
		return nil, err
	}
	d, ok := m.dirs[p]
	if !ok {
		return nil, fmt.Errorf("%w: directory %s", disk.ErrNotExist, p)
	}
	return d, nil
}

type memLock struct {
	m          *Mem
	dir        string
	generation uint64
}

// Lock implements disk.Disk.
func (m *Mem) Lock(dir string) (disk.Unlocker, error) {
	if err := m.faults.checkCrashed(); err != nil {
		return nil, err
	}
	if _, err := m.dir(dir); err != nil {
		return nil, err
	}
	if m.locks[dir] {
		return nil, fmt.Errorf("%w: %s", disk.ErrLocked, dir)
	}
	m.locks[dir] = true
	return &memLock{m, dir, m.generation}, nil
}

// Unlock implements disk.Unlocker.
func (l *memLock) Unlock() error {
	if l.generation == l.m.generation {
		delete(l.m.locks, l.dir)
	}
	return nil
}

// Open implements disk.Disk.
func (m *Mem) Open(p string) (disk.File, error) {
	if err := m.faults.checkCrashed(); err != nil {
		return nil, err
	}
	d, name, err := m.lookup(p)
	if err != nil {
		return nil, err
	}
	n, ok := d.visible[name]
	if !ok {
		return nil, absentError(p)
	}
	return m.handle(n, p), nil
}

// OpenDirect implements disk.Disk. Reads through the result do not see stale writes (see Stale).
func (m *Mem) OpenDirect(p string) (disk.File, error) {
	f, err := m.Open(p)
	if err == nil {
		f.(*memFile).direct = true
	}
	return f, err
}

// absentError is a disk.ErrNotExist for the given path. It formats its message lazily, because
// recovery often probes for files that do not exist.
type absentError string

func (e absentError) Error() string { return disk.ErrNotExist.Error() + ": " + string(e) }

// Unwrap returns disk.ErrNotExist.
func (e absentError) Unwrap() error { return disk.ErrNotExist }

// Create implements disk.Disk.
func (m *Mem) Create(p string) (disk.File, error) {
	if err := m.mutate(); err != nil {
		return nil, err
	}
	d, name, err := m.lookup(p)
	if err != nil {
		return nil, err
	}
	n, ok := d.visible[name]
	if ok {
		f := m.handle(n, p)
		f.resize(0)
		return f, nil
	}
	if m.free() == 0 {
		return nil, m.noSpace("create", p)
	}
	m.nodes++
	n = &inode{id: m.nodes}
	d.visible[name] = n
	m.issue(&pendingOp{Op: Op{Kind: OpCreate, Path: p}, node: n, dir: d})
	return m.handle(n, p), nil
}

func (m *Mem) handle(n *inode, p string) *memFile {
	return &memFile{m: m, n: n, path: p, generation: m.generation, errors: n.errors}
}

// Rename implements disk.Disk.
func (m *Mem) Rename(oldPath, newPath string) error {
	if err := m.mutate(); err != nil {
		return err
	}
	d, oldName, err := m.lookup(oldPath)
	if err != nil {
		return err
	}
	e, newName, err := m.lookup(newPath)
	if err != nil {
		return err
	}
	if d != e {
		return fmt.Errorf("%w: cannot rename %s to %s because they are in different directories", disk.ErrPath, oldPath, newPath)
	}
	n, ok := d.visible[oldName]
	if !ok {
		return fmt.Errorf("%w: %s", disk.ErrNotExist, oldPath)
	}
	if m.free() == 0 {
		return m.noSpace("rename", oldPath)
	}
	if oldName == newName {
		return nil
	}
	m.counters.Renamed++
	delete(d.visible, oldName)
	m.rememberFreed(d.visible[newName])
	d.visible[newName] = n
	m.issue(&pendingOp{Op: Op{Kind: OpRename, Path: oldPath, To: newPath}, dir: d})
	return nil
}

// Remove implements disk.Disk.
func (m *Mem) Remove(p string) error {
	if err := m.mutate(); err != nil {
		return err
	}
	d, name, err := m.lookup(p)
	if err != nil {
		return err
	}
	if _, ok := d.visible[name]; !ok {
		return fmt.Errorf("%w: %s", disk.ErrNotExist, p)
	}
	m.counters.Removed++
	m.rememberFreed(d.visible[name])
	delete(d.visible, name)
	m.issue(&pendingOp{Op: Op{Kind: OpRemove, Path: p}, dir: d})
	return nil
}

// List implements disk.Disk.
func (m *Mem) List(dir string) ([]string, error) {
	if err := m.faults.checkCrashed(); err != nil {
		return nil, err
	}
	d, err := m.dir(dir)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(d.visible)), nil
}

// MkdirAll implements disk.Disk.
func (m *Mem) MkdirAll(dir string) error {
	if err := m.faults.checkCrashed(); err != nil {
		return err
	}
	if err := disk.CheckPath(dir); err != nil {
		return err
	}
	if m.dirs[dir] != nil {
		return nil
	}
	if err := m.mutate(); err != nil {
		return err
	}
	for ; m.dirs[dir] == nil; dir = parent(dir) {
		m.dirs[dir] = newMemDir()
	}
	return nil
}

// SyncDir implements disk.Disk.
func (m *Mem) SyncDir(dir string) error {
	if err := m.mutate(); err != nil {
		return err
	}
	d, err := m.dir(dir)
	if err != nil {
		return err
	}
	if m.countSync(false) {
		return fmt.Errorf("%w: %s", ErrSync, dir)
	}
	m.makeDurable(func(op *pendingOp) bool { return op.dir == d })
	m.dropUnreachable()
	return nil
}

// Free implements disk.Disk.
func (m *Mem) Free() (uint64, error) {
	if err := m.faults.checkCrashed(); err != nil {
		return 0, err
	}
	return uint64(m.free()), nil
}

// free returns the available space in bytes. Removing a file frees its space immediately.
func (m *Mem) free() int64 {
	if m.capacity == 0 {
		return 1 << 62
	}
	return max(m.capacity-m.Used(), 0)
}

func (m *Mem) noSpace(what, p string) error {
	m.counters.Full++
	return fmt.Errorf("%w: %s %s", disk.ErrFull, what, p)
}

// Used returns the total size of all files in bytes.
func (m *Mem) Used() (bytes int64) {
	for _, d := range m.dirs { // map order does not affect the sum
		for _, n := range d.visible {
			bytes += n.visible.size
		}
	}
	return bytes
}

// memFile is an open file handle. It implements disk.File.
type memFile struct {
	m          *Mem
	n          *inode
	path       string
	generation uint64
	closed     bool
	direct     bool // true if reads bypass the page cache
	errors     int  // number of the inode's writeback errors that this handle has seen
}

func (f *memFile) usable() error {
	switch {
	case f.generation != f.m.generation:
		return disk.ErrCrashed
	case f.closed:
		return fmt.Errorf("%w: %s", disk.ErrClosed, f.path)
	}
	return nil
}

func (f *memFile) readable() error {
	if err := f.usable(); err != nil {
		return err
	}
	return f.m.faults.checkCrashed()
}

func (f *memFile) mutate() error {
	if err := f.usable(); err != nil {
		return err
	}
	return f.m.mutate()
}

// ReadAt implements disk.File.
func (f *memFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.readable(); err != nil {
		return 0, err
	}
	if off < 0 {
		return 0, fmt.Errorf("%w: read at offset %d of %s", disk.ErrPath, off, f.path)
	}
	if off >= f.n.visible.size && len(p) > 0 {
		return 0, io.EOF
	}
	if err := f.checkSectors(off, len(p)); err != nil {
		return 0, err
	}
	n := f.n.visible.readAt(p, off)
	if f.direct {
		f.m.hideStale(f.n, p[:n], off)
	}
	f.m.counters.Reads++
	f.m.counters.BytesRead += int64(n)
	if f.m.faults.shouldMisread(f.n, off, off+int64(n)) {
		f.m.faults.misread(f.n, p[:n], off)
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// Detached implements disk.File.
func (f *memFile) Detached() bool {
	for _, n := range f.m.dirs[parent(f.path)].visible { // map order does not affect the result
		if n == f.n {
			return false
		}
	}
	return true
}

// WriteAt implements disk.File.
func (f *memFile) WriteAt(p []byte, off int64) (int, error) {
	crashed := f.m.faults.crashed
	if err := f.mutate(); err != nil {
		if !crashed && f.m.faults.crashed {
			f.writePartial(p, off)
		}
		return 0, err
	}
	if off < 0 {
		return 0, fmt.Errorf("%w: write at offset %d of %s", disk.ErrPath, off, f.path)
	}
	if grow := off + int64(len(p)) - f.n.visible.size; grow > f.m.free() {
		fits := max(int64(len(p))-(grow-f.m.free()), 0) / disk.SectorSize * disk.SectorSize
		f.write(p[:fits], off)
		return int(fits), f.m.noSpace("write to", f.path)
	}
	f.write(p, off)
	return len(p), nil
}

// write updates the visible contents of the file and records the write as pending.
func (f *memFile) write(p []byte, off int64) {
	if len(p) == 0 {
		return
	}
	end := off + int64(len(p))
	if end > f.n.visible.size {
		f.resize(end)
	}
	kept := cloneData(p)
	f.n.visible.writeAt(kept, off)
	f.n.clearUnreadable(off, end)
	f.m.counters.BytesWritten += int64(len(p))
	f.m.dropStale(f.n, off, end)
	f.m.issue(&pendingOp{Op: Op{Kind: OpWrite, Path: f.path, Off: off, Len: len(p)}, node: f.n, data: kept})
}

// resize sets the visible size of the file and, if the size changed, records a pending operation.
func (f *memFile) resize(size int64) {
	old := f.n.visible.size
	if size == old {
		return
	}
	f.n.visible.resize(size)
	f.m.issue(&pendingOp{Op: Op{Kind: OpSize, Path: f.path, Size: size}, node: f.n, shrinks: size < old})
}

// Truncate implements disk.File.
func (f *memFile) Truncate(size int64) error {
	if err := f.mutate(); err != nil {
		return err
	}
	if size < 0 {
		return fmt.Errorf("%w: truncate %s to %d", disk.ErrPath, f.path, size)
	}
	if size-f.n.visible.size > f.m.free() {
		return f.m.noSpace("truncate", f.path)
	}
	f.resize(size)
	return nil
}

// Size implements disk.File.
func (f *memFile) Size() (int64, error) {
	if err := f.readable(); err != nil {
		return 0, err
	}
	return f.n.visible.size, nil
}

// Sync implements disk.File.
func (f *memFile) Sync() error {
	if err := f.mutate(); err != nil {
		return err
	}
	if f.m.countSync(true) {
		return f.syncAs(f.m.faults.syncAs, f.m.faults.syncLost)
	}
	if f.takeSyncError() {
		return fmt.Errorf("%w: an earlier write to %s failed", ErrSync, f.path)
	}
	f.m.makeDurable(func(op *pendingOp) bool { return op.node == f.n && op.dir == nil })
	return nil
}

// Close implements disk.File.
func (f *memFile) Close() error {
	if err := f.usable(); err != nil {
		return err
	}
	f.closed = true
	return nil
}
