package server

import (
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
)

// readAheadBytes is the size at which the chunks that were read ahead are handed to their reader. It equals the
// amount that a store loads together.
const readAheadBytes = 8 << 20

// readAheadExport reads a checkpoint on another goroutine, so that a backup reads the disk while it compresses
// earlier chunks. The caller must read the chunks once and in order, and must call stop before it closes the
// checkpoint.
type readAheadExport struct {
	core.RevocableExport
	batches chan []exportedChunk // nil until the first Read
	batch   []exportedChunk      // chunks of the latest batch that have not been returned yet
	stopped atomic.Bool
}

// exportedChunk holds the results of core.Export.Read.
type exportedChunk struct {
	bytes, last []byte
	done        bool
	err         error
}

func (c *exportedChunk) final() bool { return c.done || c.err != nil }

// Read implements core.Export. It must not be called again after the last chunk or an error.
func (e *readAheadExport) Read(_ []byte, begin bool, limit int) (chunk, last []byte, done bool, err error) {
	if begin {
		e.batches = make(chan []exportedChunk)
		go e.readAll(limit)
	}
	if len(e.batch) == 0 {
		e.batch = <-e.batches
	}
	c := e.batch[0]
	e.batch = e.batch[1:]
	return c.bytes, c.last, c.done, c.err
}

func (e *readAheadExport) readAll(limit int) {
	defer close(e.batches)
	var c exportedChunk
	for begin := true; !c.final() && !e.stopped.Load(); {
		var batch []exportedChunk
		for bytes := 0; bytes < readAheadBytes && !c.final(); bytes += len(c.bytes) {
			c.bytes, c.last, c.done, c.err = e.RevocableExport.Read(c.last, begin, limit)
			begin = false
			batch = append(batch, c)
		}
		e.batches <- batch
	}
}

// stop returns once the checkpoint is no longer being read. It must follow a Read.
func (e *readAheadExport) stop() {
	e.stopped.Store(true)
	for range e.batches {
	}
}
