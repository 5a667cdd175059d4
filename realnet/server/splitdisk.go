package server

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// splitDisk is a disk.Disk that stores compressed log segments in a separate directory (the tlx_dir
// option). Segments that were compressed before the option was set are still found in the log
// directory.
type splitDisk struct{ log, archive disk.Disk }

// diskFor returns the disk on which a new file with the given path is created.
func (s *splitDisk) diskFor(path string) disk.Disk {
	if tlog.Archived(path) {
		return s.archive
	}
	return s.log
}

// Lock implements disk.Disk. It locks both directories.
func (s *splitDisk) Lock(dir string) (disk.Unlocker, error) {
	a, err := s.log.Lock(dir)
	if err != nil {
		return nil, err
	}
	b, err := s.archive.Lock(dir)
	if err != nil {
		return nil, errors.Join(err, a.Unlock())
	}
	return unlockers{a, b}, nil
}

type unlockers [2]disk.Unlocker

// Unlock implements disk.Unlocker.
func (u unlockers) Unlock() error { return errors.Join(u[0].Unlock(), u[1].Unlock()) }

// Open implements disk.Disk.
func (s *splitDisk) Open(path string) (disk.File, error) {
	f, err := s.diskFor(path).Open(path)
	if tlog.Archived(path) && errors.Is(err, disk.ErrNotExist) {
		return s.log.Open(path)
	}
	return f, err
}

// OpenDirect implements disk.Disk.
func (s *splitDisk) OpenDirect(path string) (disk.File, error) {
	f, err := s.diskFor(path).OpenDirect(path)
	if tlog.Archived(path) && errors.Is(err, disk.ErrNotExist) {
		return s.log.OpenDirect(path)
	}
	return f, err
}

// minArchiveSpace is the number of bytes that must be free on the archive disk before another
// compressed segment is created there. The margin protects a store file on the same disk.
const minArchiveSpace = 2 * replica.DefaultTLogMaxSize

// Create implements disk.Disk. If the archive disk is too full for a compressed segment, Create
// fails and the segment stays uncompressed. The error does not wrap disk.ErrFull, because the log
// itself still has space.
func (s *splitDisk) Create(path string) (disk.File, error) {
	if tlog.Archived(path) {
		if free, err := s.archive.Free(); err != nil || free < minArchiveSpace {
			return nil, errors.Join(errors.New("not enough space on the archive disk (tlx_dir) for another compressed segment"), err)
		}
	}
	return s.diskFor(path).Create(path)
}

// Rename implements disk.Disk.
func (s *splitDisk) Rename(oldPath, newPath string) error {
	if tlog.Archived(oldPath) != tlog.Archived(newPath) {
		return errors.New("realnet: cannot rename a file between the log directory and the directory for compressed segments")
	}
	err := s.diskFor(oldPath).Rename(oldPath, newPath)
	if tlog.Archived(oldPath) && errors.Is(err, disk.ErrNotExist) {
		return s.log.Rename(oldPath, newPath)
	}
	return err
}

// Remove implements disk.Disk.
func (s *splitDisk) Remove(path string) error {
	err := s.diskFor(path).Remove(path)
	if tlog.Archived(path) && errors.Is(err, disk.ErrNotExist) {
		return s.log.Remove(path)
	}
	return err
}

// List implements disk.Disk.
func (s *splitDisk) List(dir string) ([]string, error) {
	names, err := s.log.List(dir)
	if err != nil {
		return nil, err
	}
	more, err := s.archive.List(dir)
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		return nil, err
	}
	for _, name := range more {
		if tlog.Archived(name) { // ignore unrelated files in the archive directory
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// MkdirAll implements disk.Disk.
func (s *splitDisk) MkdirAll(dir string) error {
	return errors.Join(s.log.MkdirAll(dir), s.archive.MkdirAll(dir))
}

// SyncDir implements disk.Disk.
func (s *splitDisk) SyncDir(dir string) error {
	return errors.Join(s.archive.SyncDir(dir), s.log.SyncDir(dir))
}

// Free implements disk.Disk. It reports only the free space on the log disk, because the log can
// continue when the archive disk is full.
func (s *splitDisk) Free() (uint64, error) { return s.log.Free() }
