package osdisk

import (
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core/disk"
)

const (
	// slowRead is the duration above which a read is assumed to have waited for the device.
	slowRead = 100 * time.Microsecond
	// maxParallelReads is the number of reads of one batch that may be in flight.
	maxParallelReads = 32
)

// ReadBatch implements disk.BatchReader.
func (f *file) ReadBatch(reads []disk.Read) { readBatch(f, reads) }

// ReadBatch implements disk.BatchReader.
func (f *directFile) ReadBatch(reads []disk.Read) { readBatch(f, reads) }

// ReadBatch implements disk.BatchReader.
func (f *evictingFile) ReadBatch(reads []disk.Read) { readBatch(f, reads) }

// readBatch performs the reads in order until one is slow, and the remaining ones in parallel. A read
// from the page cache takes less time than handing it to another thread.
func readBatch(f io.ReaderAt, reads []disk.Read) {
	for i := range reads {
		start := time.Now()
		perform(f, &reads[i])
		if time.Since(start) > slowRead {
			readInParallel(f, reads[i+1:])
			return
		}
	}
}

func readInParallel(f io.ReaderAt, reads []disk.Read) {
	var taken atomic.Int64
	var workers sync.WaitGroup
	for range min(len(reads), maxParallelReads) {
		workers.Go(func() {
			for i := taken.Add(1) - 1; i < int64(len(reads)); i = taken.Add(1) - 1 {
				perform(f, &reads[i])
			}
		})
	}
	workers.Wait()
}

func perform(f io.ReaderAt, r *disk.Read) { r.N, r.Err = f.ReadAt(r.Data, r.Offset) }
