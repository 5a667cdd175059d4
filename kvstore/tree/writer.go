package tree

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// firstPage is the first page after the head of the file: two meta slots and the sync marker.
const firstPage = 3

// gatherPages is how many neighbouring pages are written at once at most, unless
// they are one run.
const gatherPages = 64

// writer writes the pages of one checkpoint. Its allocations and frees take effect only if the
// checkpoint finishes.
type writer struct {
	f         *pageReader
	ckpt      uint64
	allocator *allocator
	allocated []extent // reused pages; those that extend the file are not listed
	freed     []extent

	buf      []byte // pages from first on, not written yet
	first    uint32
	written  int // pages, in all
	unsynced int // pages written since the last sync
}

// allocate returns a page to be written.
func (w *writer) allocate() uint32 {
	page, fresh := w.allocator.allocate()
	if !fresh {
		w.allocated = append(w.allocated, extent{page, 1})
	}
	return page
}

// allocateRun returns neighbouring pages to be written.
func (w *writer) allocateRun(n int) uint32 {
	e, fresh := w.allocator.allocateRun(uint32(n))
	if !fresh {
		w.allocated = append(w.allocated, e)
	}
	return e.page
}

// free lets go of pages of an earlier checkpoint.
func (w *writer) free(page uint32, n int) {
	w.freed = append(w.freed, extent{page, uint32(n)})
}

// buffer returns the zeroed bytes of n neighbouring pages, to be filled before the
// next call.
func (w *writer) buffer(page uint32, n int) ([]byte, error) {
	have := len(w.buf) / PageSize
	if have > 0 && (page != w.first+uint32(have) || have+n > gatherPages) {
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
		w.buf = append(make([]byte, 0, max(min(2*cap(w.buf), gatherPages*PageSize), at+size)), w.buf...)
	}
	w.buf = w.buf[:at+size]
	clear(w.buf[at:])
	w.written += n
	w.unsynced += n
	return w.buf[at:], nil
}

// flush writes what was gathered.
func (w *writer) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	_, err := w.f.file.WriteAt(w.buf, int64(w.first)*PageSize)
	w.buf = w.buf[:0]
	return writeError(err)
}

// sync makes the written pages durable. Some file systems report a full disk only here; the
// file's content is unknown then, as after any failed sync.
func (w *writer) sync() error {
	if err := w.flush(); err != nil {
		return err
	}
	w.unsynced = 0
	if err := w.f.file.Sync(); err != nil {
		return fmt.Errorf("tree: the store file can't be made durable: %w", syncError{err})
	}
	return nil
}

// syncError wraps an error that is fatal for the tree. It never matches disk.ErrFull, after
// which callers would try again.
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
		return fmt.Errorf("tree: the store file can't grow: %w", disk.ErrFull)
	default:
		return fmt.Errorf("tree: the store file can't be written: %w", err)
	}
}

func assertf(format string, args ...any) {
	panic("tree: own state is broken: " + fmt.Sprintf(format, args...))
}
