package tree

import (
	"errors"
	"fmt"
	"io"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// pageReader reads the pages of one file, and checks each against the pointer to it
// when it comes from disk. Any goroutine may use it.
type pageReader struct {
	file  disk.File
	cache *Cache // nil: every page is read from disk, by copyTo only
	tree  uint64

	cacheOnly   bool        // what would be read from disk is ErrNotCached
	withoutDisk *pageReader // the same with cacheOnly; only that of a Tree has it
}

// ErrNotCached is the error of Root.FindCached where it would have to read from disk.
var ErrNotCached = errors.New("tree: the page is not in the cache")

func newCachingReader(file disk.File, cache *Cache) *pageReader {
	tree := cache.newTree()
	return &pageReader{file: file, cache: cache, tree: tree, withoutDisk: &pageReader{cache: cache, tree: tree, cacheOnly: true}}
}

// readAt fills buf with what lies in the file from a page on.
func (f *pageReader) readAt(buf []byte, page uint32) error {
	if f.cacheOnly {
		return ErrNotCached
	}
	n, err := f.file.ReadAt(buf, int64(page)*PageSize)
	if n == len(buf) {
		return nil
	}
	if err == nil || errors.Is(err, io.EOF) {
		return fmt.Errorf("%w: page %d lies behind the end of the file", ErrDamaged, page)
	}
	return fmt.Errorf("tree: page %d can't be read: %w", page, err)
}

// load returns the page that r points to, from the cache or from disk into it. The
// caller unpins it.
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

// cached pins the page if the cache has it. Kind and level are compared again: two
// pointers of a file that isn't ours may disagree about what a page is.
func (f *pageReader) cached(r ref, k kind, level int) (pin, bool) {
	p, ok := f.cache.get(f.tree, r)
	if ok && (kind(p.buf[0]) != k || int(p.buf[1]) != level) {
		f.cache.unpin(p)
		return pin{}, false
	}
	return p, ok
}

func (f *pageReader) unpin(p pin) { f.cache.unpin(p) }

// read fills buf with the page that r points to, from disk.
func (f *pageReader) read(buf []byte, r ref, k kind, level int) error {
	return f.readVerified(buf, r.page, func() error { return verifyPage(buf, r, k, level) })
}

// readVerified reads and verifies, and tries once more after ErrDamaged: a single misdirected
// read must not make a sound store look damaged.
func (f *pageReader) readVerified(buf []byte, page uint32, verify func() error) (err error) {
	for range 2 {
		if err = f.readAt(buf, page); err == nil {
			err = verify()
		}
		if !errors.Is(err, ErrDamaged) {
			return err
		}
	}
	return err
}

// copyTo fills buf with the page, leaving the cache as it is: for callers that
// read everything once. It reports whether the cache had it.
func (f *pageReader) copyTo(buf []byte, r ref, k kind, level int) (cached bool, err error) {
	if f.copyCached(buf, r, k, level) {
		return true, nil
	}
	return false, f.read(buf, r, k, level)
}

// copyCached fills buf with the page if the cache has it.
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
