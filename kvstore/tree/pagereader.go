package tree

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// pageReader reads the pages of one file. It verifies every page that it reads from disk against
// the pointer to that page. It is safe for concurrent use.
type pageReader struct {
	file disk.File
	// cache is the page cache, or nil if caching is disabled. The load and cached methods require a
	// cache.
	cache *Cache
	tree  uint64

	// damage holds the first error of a read that found a corrupt or unreadable page.
	damage atomic.Pointer[error]

	cacheOnly   bool        // if set, reads from disk fail with ErrNotCached
	withoutDisk *pageReader // cache-only variant of this reader, or nil if there is no cache
}

// ErrNotCached is returned by Root.FindCached if the lookup would have to read from disk.
var ErrNotCached = errors.New("tree: the page is not in the cache")

func newCachingReader(file disk.File, cache *Cache) *pageReader {
	tree := cache.newTree()
	return &pageReader{file: file, cache: cache, tree: tree, withoutDisk: &pageReader{cache: cache, tree: tree, cacheOnly: true}}
}

func pageOffset(page uint32) int64 { return int64(page) * PageSize }

// readAt fills buf with data from the file, starting at the given offset in bytes.
func (f *pageReader) readAt(buf []byte, offset int64) error {
	if f.cacheOnly {
		return ErrNotCached
	}
	n, err := f.file.ReadAt(buf, offset)
	if n == len(buf) {
		return nil
	}
	page := offset / PageSize
	if err == nil || errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: page %d is past the end of the file", ErrDamaged, page)
	}
	return fmt.Errorf("tree: cannot read page %d: %w", page, err)
}

// load returns the page that r points to, reading it into the cache if necessary. The caller must
// unpin the page.
func (f *pageReader) load(r ref, k kind, level int) (pin, error) {
	if p, ok := f.cached(r, k, level); ok {
		return p, nil
	}
	if f.cacheOnly {
		return pin{nil, -1}, ErrNotCached
	}
	slot := f.cache.lock(f.tree, r)
	if slot < 0 {
		buf := make([]byte, PageSize)
		return pin{buf, -1}, f.read(buf, r, k, level)
	}
	buf := f.cache.slotBytes(slot)
	if err := f.read(buf, r, k, level); err != nil {
		f.cache.drop(slot)
		return pin{nil, -1}, err
	}
	f.cache.publish(slot, f.tree, r, 1)
	return pin{buf, slot}, nil
}

// cached pins and returns the page if it is in the cache. It checks the kind and level again,
// because a malformed file could contain two pointers that refer to the same page with different
// types.
func (f *pageReader) cached(r ref, k kind, level int) (pin, bool) {
	p, ok := f.cache.get(f.tree, r)
	if ok && (kind(p.buf[0]) != k || int(p.buf[1]) != level) {
		f.cache.unpin(p)
		return pin{}, false
	}
	return p, ok
}

func (f *pageReader) unpin(p pin) { f.cache.unpin(p) }

// read reads the page that r points to from disk into buf and verifies it.
func (f *pageReader) read(buf []byte, r ref, k kind, level int) error {
	return f.readVerified(buf, r.page, func() error { return verifyPage(buf, r, k, level) })
}

// readVerified reads into buf and calls verify. It retries once after ErrDamaged, so that a single
// misdirected read does not make an intact file appear corrupt.
func (f *pageReader) readVerified(buf []byte, page uint32, verify func() error) error {
	return f.readVerifiedAt(buf, pageOffset(page), verify)
}

// readVerifiedAt is like readVerified, but takes an offset in bytes.
func (f *pageReader) readVerifiedAt(buf []byte, offset int64, verify func() error) (err error) {
	for range 2 {
		if err = f.readAt(buf, offset); err == nil {
			err = verify()
		}
		if !errors.Is(err, ErrDamaged) {
			break
		}
	}
	if IsUnreadable(err) {
		f.damage.CompareAndSwap(nil, new(err))
	}
	return err
}

// copyTo copies a page into buf without adding it to the cache, which suits callers that read each
// page only once. It reports whether the page was cached.
func (f *pageReader) copyTo(buf []byte, r ref, k kind, level int) (cached bool, err error) {
	if f.copyCached(buf, r, k, level) {
		return true, nil
	}
	return false, f.read(buf, r, k, level)
}

// copyCached copies a page from the cache into buf and reports whether the page was cached.
func (f *pageReader) copyCached(buf []byte, r ref, k kind, level int) bool {
	if f.cache == nil {
		return false
	}
	p, ok := f.cached(r, k, level)
	if ok {
		copy(buf, p.buf)
		f.cache.unpin(p)
	}
	return ok
}

func nodeKind(level int) kind {
	if level == 0 {
		return kindLeaf
	}
	return kindBranch
}
