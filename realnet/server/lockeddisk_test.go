package server

import (
	"sync"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// lockedDisk is a disk in memory that is safe for the concurrent workers of a Server.
type lockedDisk struct {
	mem *simdisk.Mem
	mu  *sync.Mutex
}

func newLockedDisk() lockedDisk { return lockedDisk{simdisk.NewMem(0), new(sync.Mutex)} }

func (d lockedDisk) file(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return lockedFile{f, d.mu}, nil
}

func (d lockedDisk) Lock(dir string) (disk.Unlocker, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	held, err := d.mem.Lock(dir)
	if err != nil {
		return nil, err
	}
	return lockedUnlocker{held, d.mu}, nil
}

func (d lockedDisk) Open(path string) (disk.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.file(d.mem.Open(path))
}

func (d lockedDisk) OpenDirect(path string) (disk.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.file(d.mem.OpenDirect(path))
}

func (d lockedDisk) Create(path string) (disk.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.file(d.mem.Create(path))
}

func (d lockedDisk) Rename(from, to string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem.Rename(from, to)
}

func (d lockedDisk) Remove(path string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem.Remove(path)
}

func (d lockedDisk) List(dir string) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem.List(dir)
}

func (d lockedDisk) MkdirAll(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem.MkdirAll(dir)
}

func (d lockedDisk) SyncDir(dir string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem.SyncDir(dir)
}

func (d lockedDisk) Free() (uint64, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mem.Free()
}

type lockedUnlocker struct {
	held disk.Unlocker
	mu   *sync.Mutex
}

func (u lockedUnlocker) Unlock() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.held.Unlock()
}

type lockedFile struct {
	file disk.File
	mu   *sync.Mutex
}

func (f lockedFile) ReadAt(p []byte, off int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file.ReadAt(p, off)
}

func (f lockedFile) WriteAt(p []byte, off int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file.WriteAt(p, off)
}

func (f lockedFile) Truncate(size int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file.Truncate(size)
}

func (f lockedFile) Size() (int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file.Size()
}

func (f lockedFile) Sync() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file.Sync()
}

func (f lockedFile) Detached() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file.Detached()
}

func (f lockedFile) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.file.Close()
}
