package simtest

import (
	"sync"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// sharedDisk lets several goroutines of a service read the store's file at once, as watchers do. A simulated
// disk is for one. Everything else happens in the world, while no goroutine runs.
type sharedDisk struct {
	disk.Disk
	reading *sync.Mutex
}

// Open implements disk.Disk.
func (d sharedDisk) Open(path string) (disk.File, error) { return d.share(d.Disk.Open(path)) }

// Create implements disk.Disk.
func (d sharedDisk) Create(path string) (disk.File, error) { return d.share(d.Disk.Create(path)) }

func (d sharedDisk) share(f disk.File, err error) (disk.File, error) {
	if err != nil {
		return nil, err
	}
	return sharedFile{f, d.reading}, nil
}

type sharedFile struct {
	disk.File
	reading *sync.Mutex
}

// ReadAt implements disk.File.
func (f sharedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.reading.Lock()
	defer f.reading.Unlock()
	return f.File.ReadAt(p, offset)
}
