package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
)

// SectorSize is the size in bytes of the units in which writes reach stable storage.
const SectorSize = 512

// Disk is a directory tree that belongs to one node. Paths are relative, slash-separated and clean,
// and "." is the root. Changes are not durable until they are synced, using File.Sync for a file's
// contents and size and SyncDir for the names in a directory.
//
// A Disk is used by one process at a time (see Lock). Each File is used by one goroutine at a time,
// except that ReadAt may run concurrently with WriteAt and Sync.
type Disk interface {
	// Lock acquires an exclusive lock on an existing directory. It returns ErrLocked if the
	// directory is already locked.
	Lock(dir string) (Unlocker, error)
	// Open opens a file for reading and writing. It returns ErrNotExist if the file does not exist.
	Open(path string) (File, error)
	// OpenDirect opens a file for reads that bypass the operating system's page cache, so that they
	// return the data that a restart after a power loss would find. The file must not be written
	// through the result. OpenDirect returns ErrNotExist if the file does not exist.
	OpenDirect(path string) (File, error)
	// Create creates an empty file or truncates an existing one. It returns ErrNotExist if the
	// directory does not exist.
	Create(path string) (File, error)
	// Rename atomically renames oldPath to newPath, replacing any existing file. Both paths must be
	// in the same directory. The change is not guaranteed to be durable until SyncDir is called.
	Rename(oldPath, newPath string) error
	// Remove removes a file. Open handles remain usable. The change is not guaranteed to be durable
	// until SyncDir is called.
	Remove(path string) error
	// List returns the sorted names of the files in a directory, excluding subdirectories. It
	// returns ErrNotExist if the directory does not exist.
	List(dir string) ([]string, error)
	// MkdirAll durably creates a directory and any missing parents.
	MkdirAll(dir string) error
	// SyncDir makes all earlier file creations, renames and removals in a directory durable.
	SyncDir(dir string) error
	// Free returns the available space in bytes.
	Free() (uint64, error)
}

// Unlocker releases a lock acquired with Disk.Lock.
type Unlocker interface{ Unlock() error }

// File is an open file. A write past the end extends the file, and any gap reads as zeros.
type File interface {
	// ReadAt implements io.ReaderAt. If the file ends before p is filled, it returns the number of
	// bytes read and io.EOF.
	ReadAt(p []byte, off int64) (int, error)
	// WriteAt writes all of p at offset off. If it returns an error, part of p may have been
	// written.
	WriteAt(p []byte, off int64) (int, error)
	// Truncate changes the size of the file. If the file grows, the new range reads as zeros. Its space
	// is allocated if the file system supports that, but no data is written.
	Truncate(size int64) error
	Size() (int64, error)
	// Sync makes all earlier writes and size changes to the file durable. If it fails, it is
	// unknown which changes are durable, and the caller must stop.
	Sync() error
	// Detached reports whether the file is no longer found under its name, because it was removed,
	// replaced, or hidden by another file system. Reads and writes still succeed, but the contents
	// are lost when the file is closed. Detached is safe for concurrent use.
	Detached() bool
	Close() error
}

// Errors returned by Disk and File, to be tested with errors.Is.
var (
	ErrNotExist = errors.New("disk: file does not exist")
	ErrLocked   = errors.New("disk: directory is in use by another process")
	ErrFull     = errors.New("disk: no space left")
	// ErrIO indicates a device failure, such as an unreadable sector.
	ErrIO = errors.New("disk: input/output error")
	// ErrCrashed is returned by a simulated disk after its node has crashed. The simulated process
	// no longer exists, so the caller should return immediately.
	ErrCrashed = errors.New("disk: node has crashed")
	// ErrPath indicates that a path is not clean and relative, or that it escapes the root.
	ErrPath = errors.New("disk: path is not clean or escapes the root directory")
	// ErrClosed is returned by the methods of a File after Close.
	ErrClosed = errors.New("disk: file is closed")
)

// CheckPath returns an error that wraps ErrPath if path is not valid on a Disk.
func CheckPath(path string) error {
	if !fs.ValidPath(path) {
		return fmt.Errorf("%w: %q", ErrPath, path)
	}
	return nil
}

// Exists reports whether d has a file with the given path. A missing directory is not an error.
func Exists(d Disk, name string) (bool, error) {
	names, err := d.List(path.Dir(name))
	if errors.Is(err, ErrNotExist) {
		return false, nil
	}
	return slices.Contains(names, path.Base(name)), err
}

// WriteFile creates the named file with the given contents, and syncs it. The name is durable only after
// the caller has also synced the directory.
func WriteFile(d Disk, name string, data []byte) error {
	f, err := d.Create(name)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
