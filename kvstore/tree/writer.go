package tree

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// firstPage is the first page after the file header, which consists of two meta slots and the sync
// marker.
const firstPage = 3

// maxWritePages is the maximum number of contiguous pages that are combined into one write.
const maxWritePages = 64

// writer writes the pages of one checkpoint. Its allocations and deallocations take effect only if
// the checkpoint finishes.
type writer struct {
	f         *pageReader
	ckpt      uint64
	allocator *allocator
	allocated []extent // free pages that were reused, excluding pages that extend the file
	freed     []extent
	packs     *packTable
	// packSearch holds, for each size of a pack in pages, a page before which no gap has that size.
	// No page becomes available during a checkpoint, so the searches never have to go back.
	packSearch [maxPackPages + 1]uint32

	buf      []byte // contiguous pages that have not been written to the file yet
	first    uint32
	written  int // total number of pages written
	unsynced int // pages written since the last sync
}

func (w *writer) allocate() uint32 {
	page, fresh := w.allocator.allocate()
	if !fresh {
		w.allocated = append(w.allocated, extent{page, 1})
	}
	return page
}

// allocateRun allocates n contiguous pages and returns the first page number.
func (w *writer) allocateRun(n int) uint32 {
	e, fresh := w.allocator.allocateRun(uint32(n))
	if !fresh {
		w.allocated = append(w.allocated, e)
	}
	return e.page
}

// allocatePack allocates the lowest n contiguous pages. If below is not 0, the pages must precede that
// page, and allocatePack returns false if there are no such pages.
func (w *writer) allocatePack(n int, below uint32) (page uint32, found bool) {
	s := w.allocator
	page, found = s.nextGap(w.packSearch[n], uint32(n))
	w.packSearch[n] = page
	switch {
	case below != 0 && (!found || page+uint32(n) > below):
		return 0, false
	case found:
		s.markUsed(extent{page, uint32(n)})
		w.allocated = append(w.allocated, extent{page, uint32(n)})
		return page, true
	default:
		s.end += uint32(n)
		return s.end - uint32(n), true
	}
}

// free records that n pages of an earlier checkpoint, starting at page, are no longer used.
func (w *writer) free(page uint32, n int) {
	w.freed = append(w.freed, extent{page, uint32(n)})
}

// buffer returns a zeroed buffer for n contiguous pages, starting at page. The caller must fill it
// before the next call.
func (w *writer) buffer(page uint32, n int) ([]byte, error) {
	have := len(w.buf) / PageSize
	if have > 0 && (page != w.first+uint32(have) || have+n > maxWritePages) {
		if err := w.flush(); err != nil {
			return nil, err
		}
	}
	if len(w.buf) == 0 {
		w.first = page
	}
	at := len(w.buf)
	size := n * PageSize
	if cap(w.buf) < at+size {
		w.buf = append(make([]byte, 0, max(min(2*cap(w.buf), maxWritePages*PageSize), at+size)), w.buf...)
	}
	w.buf = w.buf[:at+size]
	clear(w.buf[at:])
	w.written += n
	w.unsynced += n
	return w.buf[at:], nil
}

// flush writes the buffered pages to the file.
func (w *writer) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	if w.f.cache != nil {
		for k := range uint32(len(w.buf) / PageSize) {
			w.f.cache.discard(w.f.tree, w.first+k, w.ckpt)
		}
	}
	_, err := w.f.file.WriteAt(w.buf, int64(w.first)*PageSize)
	w.buf = w.buf[:0]
	return writeError(err)
}

// sync flushes the buffered pages and syncs the file. Some file systems report a full disk only
// during fsync. That error is fatal like any other fsync failure, because the contents of the file
// are then unknown.
func (w *writer) sync() error {
	if err := w.flush(); err != nil {
		return err
	}
	w.unsynced = 0
	if err := w.f.file.Sync(); err != nil {
		return fmt.Errorf("tree: cannot sync the store file: %w", syncError{err})
	}
	return nil
}

// syncError wraps a failed fsync or a similar error that is fatal for the tree. It never matches
// disk.ErrFull, because callers would treat that as retryable.
type syncError struct{ err error }

func (e syncError) Error() string { return e.err.Error() }

func (e syncError) Is(target error) bool {
	return target != disk.ErrFull && errors.Is(e.err, target)
}

func writeError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, disk.ErrFull):
		return fmt.Errorf("tree: cannot extend the store file: %w", disk.ErrFull)
	default:
		return fmt.Errorf("tree: cannot write to the store file: %w", err)
	}
}

// assert panics unless the given rule holds. A rule concerns only the program's own logic, so no input
// may be able to break it. Use assertf if the report needs values.
func assert(holds bool, rule string) {
	if !holds {
		assertf("%s", rule)
	}
}

func assertf(format string, args ...any) {
	panic("tree: invariant violated: " + fmt.Sprintf(format, args...))
}
