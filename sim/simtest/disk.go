package simtest

import (
	"sync"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// sharedDisk wraps a simulated disk, which is not safe for concurrent use, and serializes reads
// from its files. Server goroutines such as watchers may read the store file concurrently. All
// other disk operations need no lock, because the simulator performs them while every goroutine is
// blocked.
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
