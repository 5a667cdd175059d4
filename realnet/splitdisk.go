package realnet

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// splitDisk is the Disk of a log whose compressed segments have their own directory, tlx_dir. A
// segment that was compressed before the option was set is still found in the log's directory.
type splitDisk struct{ log, archive disk.Disk }

// diskFor is the disk on which a new file is made.
func (s *splitDisk) diskFor(path string) disk.Disk {
	if tlog.Archived(path) {
		return s.archive
	}
	return s.log
}

// Lock implements disk.Disk: both directories are this process's.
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

// minArchiveSpace is what must be free on the disk of the compressed segments before another
// one is made there, in bytes: the store may share it.
const minArchiveSpace = 2 * replica.DefaultTLogMaxSize

// Create implements disk.Disk. A segment that finds no space among the compressed ones
// stays as it is; that is no disk.ErrFull, for the log itself has space.
func (s *splitDisk) Create(path string) (disk.File, error) {
	if tlog.Archived(path) {
		if free, err := s.archive.Free(); err != nil || free < minArchiveSpace {
			return nil, errors.Join(errors.New("the disk of the compressed segments has no room for another one"), err)
		}
	}
	return s.diskFor(path).Create(path)
}

// Rename implements disk.Disk.
func (s *splitDisk) Rename(oldPath, newPath string) error {
	if tlog.Archived(oldPath) != tlog.Archived(newPath) {
		return errors.New("realnet: a compressed segment gets its name within its directory")
	}
	return s.diskFor(oldPath).Rename(oldPath, newPath)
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
		if tlog.Archived(name) { // whatever else lies there isn't the log's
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

// Free implements disk.Disk: what is left for the log, which goes on without the archive.
func (s *splitDisk) Free() (uint64, error) { return s.log.Free() }
