package osdisk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Disk implements disk.Disk on a directory of the file system. It is safe for concurrent use.
type Disk struct {
	root      string
	space     atomic.Pointer[Space]
	openFiles openFiles
	uncached  bool // see NewUncached
	reclaimer *reclaimer
	// backgroundSyncErr is the error of a directory sync by the reclaimer, or nil.
	backgroundSyncErr atomic.Pointer[error]
}

// New returns a Disk for the directory root, creating the directory if it does not exist.
func New(root string) (*Disk, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	if err := makeDirs(root); err != nil {
		return nil, fmt.Errorf("create directory %s: %w", root, translateError(err))
	}
	return &Disk{root: root, reclaimer: processReclaimer}, nil
}

// NewUncached is like New, but the Disk removes written data from the page cache once it is synced. It
// suits the log, which is rarely read and would otherwise displace the pages of the store.
func NewUncached(root string) (*Disk, error) {
	d, err := New(root)
	if err != nil {
		return nil, err
	}
	d.uncached = true
	return d, nil
}

// resolve validates the disk-relative path p and returns the absolute file system path.
func (d *Disk) resolve(p string) (string, error) {
	if err := disk.CheckPath(p); err != nil {
		return "", err
	}
	return filepath.Join(d.root, filepath.FromSlash(p)), nil
}

// translateError wraps an operating system error in the corresponding sentinel error of package
// disk, if there is one.
func translateError(err error) error {
	switch {
	case err == nil, err == io.EOF:
		return err
	case errors.Is(err, os.ErrNotExist):
		return fmt.Errorf("%w: %w", disk.ErrNotExist, err)
	case errors.Is(err, syscall.ENOSPC), errors.Is(err, syscall.EDQUOT):
		return fmt.Errorf("%w: %w", disk.ErrFull, err)
	case errors.Is(err, syscall.EIO):
		return fmt.Errorf("%w: %w", disk.ErrIO, err)
	case errors.Is(err, os.ErrClosed):
		return fmt.Errorf("%w: %w", disk.ErrClosed, err)
	default:
		return err
	}
}

// Lock implements disk.Disk using an advisory lock (flock) on the directory. The lock is released
// automatically when the process exits.
func (d *Disk) Lock(dir string) (disk.Unlocker, error) {
	p, err := d.resolve(dir)
	if err != nil {
		return nil, err
	}
	f, err := os.Open(p)
	if err != nil {
		return nil, translateError(err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close() // a close error is harmless, because nothing was written
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("%w: %s", disk.ErrLocked, p)
		}
		return nil, fmt.Errorf("lock %s: %w", p, err)
	}
	return unlocker{f}, nil
}

type unlocker struct{ f *os.File }

// Unlock implements disk.Unlocker.
func (u unlocker) Unlock() error { return Unlock(u.f) }

// Unlock releases the advisory lock (flock) on f, if there is one, and closes f.
//
// Closing is not enough. A child process that another goroutine has just forked shares the descriptor until it
// calls exec, and the next attempt to acquire the lock would fail during that time.
func Unlock(f *os.File) error {
	return errors.Join(unix.Flock(int(f.Fd()), unix.LOCK_UN), f.Close())
}

// Open implements disk.Disk.
func (d *Disk) Open(p string) (disk.File, error) { return d.open(p, os.O_RDWR) }

// Create implements disk.Disk.
func (d *Disk) Create(p string) (disk.File, error) {
	return d.open(p, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

func (d *Disk) open(p string, flags int) (disk.File, error) {
	full, err := d.resolve(p)
	if err != nil {
		return nil, err
	}
	f, err := d.openFiles.open(full, flags)
	if err != nil {
		return nil, translateError(err)
	}
	return &file{f: f, openFiles: &d.openFiles, uncached: d.uncached}, nil
}

// Rename implements disk.Disk.
func (d *Disk) Rename(oldPath, newPath string) error {
	from, err := d.resolve(oldPath)
	if err != nil {
		return err
	}
	to, err := d.resolve(newPath)
	if err != nil {
		return err
	}
	if path.Dir(oldPath) != path.Dir(newPath) {
		return fmt.Errorf("%w: cannot rename %s to %s because they are in different directories", disk.ErrPath, oldPath, newPath)
	}
	return translateError(d.unlinking(to, func() error { return d.openFiles.rename(from, to) }))
}

// Remove implements disk.Disk.
func (d *Disk) Remove(p string) error {
	full, err := d.resolve(p)
	if err != nil {
		return err
	}
	// unlike os.Remove, Unlink does not remove directories
	if err := d.unlinking(full, func() error { return d.openFiles.remove(full, unix.Unlink) }); err != nil {
		return translateError(&os.PathError{Op: "remove", Path: full, Err: err})
	}
	return nil
}

// List implements disk.Disk.
func (d *Disk) List(dir string) ([]string, error) {
	p, err := d.resolve(dir)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(p) // sorted by name
	if err != nil {
		return nil, translateError(err)
	}
	var names []string
	for _, e := range entries {
		if !e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// MkdirAll implements disk.Disk.
func (d *Disk) MkdirAll(dir string) error {
	p, err := d.resolve(dir)
	if err != nil {
		return err
	}
	return translateError(makeDirs(p))
}

// makeDirs creates a directory and any missing parents, and syncs the parent of each directory that
// it creates.
func makeDirs(p string) error {
	if info, err := os.Stat(p); err == nil {
		if !info.IsDir() {
			return &os.PathError{Op: "mkdir", Path: p, Err: syscall.ENOTDIR}
		}
		return nil
	}
	parent := filepath.Dir(p)
	if parent != p {
		if err := makeDirs(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(p, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return SyncDirectory(parent)
}

// SyncDir implements disk.Disk.
func (d *Disk) SyncDir(dir string) error {
	p, err := d.resolve(dir)
	if err != nil {
		return err
	}
	err = SyncDirectory(p)
	if earlier := d.backgroundSyncErr.Swap(nil); earlier != nil {
		err = errors.Join(err, *earlier)
	}
	return translateError(err)
}

// noteBackgroundSyncError makes the next SyncDir fail. The kernel may report a write error to only one
// sync, and the caller of SyncDir must not conclude that its own changes are durable.
func (d *Disk) noteBackgroundSyncError(err error) {
	if errors.Is(err, syscall.EIO) {
		d.backgroundSyncErr.Store(&err)
	}
}

// SyncDirectory makes the entries of a directory durable. Unlike [Disk.SyncDir], it takes a path of
// the operating system and returns the operating system's error.
func SyncDirectory(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return cmp.Or(f.Sync(), f.Close())
}

// minFreeInodes is the number of free inodes below which the disk is considered full. Without
// inodes, the log cannot create its next segment, no matter how many bytes are free.
const minFreeInodes = 16

// Free implements disk.Disk. It returns the number of bytes available to unprivileged users, or 0
// if the file system is running out of inodes. A file system that reports no inode count is assumed
// to allocate inodes on demand. Removed files that no reader uses count as free, even while they are
// still being freed in the background. Free also updates the result of Space.
func (d *Disk) Free() (uint64, error) {
	space, err := d.statSpace()
	if err != nil {
		return 0, err
	}
	if space.Free > 0 {
		space.Free += d.reclaimer.pending(d.root)
	}
	d.space.Store(&space)
	return space.Free, nil
}

func (d *Disk) statSpace() (Space, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(d.root, &st); err != nil {
		return Space{}, &os.PathError{Op: "statfs", Path: d.root, Err: err}
	}
	block := uint64(st.Bsize)
	free := uint64(st.Bavail) * block
	if st.Files > 0 && st.Ffree < minFreeInodes {
		free = 0
	}
	return Space{Free: free, Size: (st.Blocks - st.Bfree + st.Bavail) * block}, nil
}

// Space describes the free space and total size of a file system in bytes, excluding blocks
// reserved for the superuser.
type Space struct {
	Free, Size uint64
}

// Space returns the values recorded by the last successful call to Free, or the zero value if there
// has been none. It never blocks.
func (d *Disk) Space() Space {
	if r := d.space.Load(); r != nil {
		return *r
	}
	return Space{}
}

// file implements disk.File.
type file struct {
	f         *os.File
	openFiles *openFiles
	// syncErr is the first sync error, which every later Sync also returns. The kernel may report a
	// writeback error only once and let the next sync succeed even though data was lost.
	syncErr error
	closed  bool

	uncached bool
	// If uncached is true, written is the number of bytes written since the file's pages were last
	// dropped from the page cache.
	written int
}

// dropCacheBytes is the number of bytes that are written to an uncached file before its pages are
// dropped, so that few syncs need the additional system call.
const dropCacheBytes = 2 << 20

// ReadAt implements disk.File.
func (f *file) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.f.ReadAt(p, off)
	err = translateError(err)
	if errors.Is(err, disk.ErrIO) {
		err = fmt.Errorf("%w, at offset %d", err, off)
	}
	return n, err
}

// writeBehindBytes is the size from which a write to a cached file is passed to the drive at once. The drive then
// works while the caller prepares its next write, and the following sync has little left to wait for.
const writeBehindBytes = 128 << 10

// WriteAt implements disk.File.
func (f *file) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.f.WriteAt(p, off)
	if f.uncached {
		f.written += n
	} else if n >= writeBehindBytes {
		StartWriteback(f.f, off, int64(n))
	}
	return n, translateError(err)
}

// Truncate implements disk.File.
func (f *file) Truncate(size int64) error {
	old, err := f.Size()
	if err != nil {
		return err
	}
	if size > old {
		if err := allocate(f.f, old, size-old); !errors.Is(err, errors.ErrUnsupported) {
			return translateError(err)
		}
	}
	return translateError(f.f.Truncate(size))
}

// Size implements disk.File.
func (f *file) Size() (int64, error) {
	info, err := f.f.Stat()
	if err != nil {
		return 0, translateError(err)
	}
	return info.Size(), nil
}

// Sync implements disk.File. On Linux it uses fdatasync, which skips metadata such as timestamps,
// so it is cheapest when the file size has not changed.
func (f *file) Sync() error {
	if f.closed {
		return fmt.Errorf("%w: %s", disk.ErrClosed, f.f.Name())
	}
	if f.syncErr == nil {
		f.syncErr = translateError(syncData(f.f))
	}
	if f.syncErr == nil && f.written >= dropCacheBytes {
		f.written = 0
		dropCache(f.f, 0, 0)
	}
	return f.syncErr
}

// Detached implements disk.File.
func (f *file) Detached() bool { return f.openFiles.detached(f.f) }

// Close implements disk.File.
func (f *file) Close() error {
	f.closed = true
	return translateError(f.openFiles.close(f.f))
}
