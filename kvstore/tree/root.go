package tree

import (
	"bytes"
	"sync/atomic"
)

// Root is an immutable, reference-counted view of one checkpoint. It is safe for concurrent use
// while it is retained. Its pages are not reused until the last reference is released.
type Root struct {
	f      *pageReader
	meta   metaPage
	refs   *atomic.Int64
	second *Root // root of the second tree, or nil if this is the second tree
}

func newRoot(f *pageReader, m metaPage) *Root {
	r := &Root{f: f, meta: m, refs: new(atomic.Int64)}
	r.refs.Store(1)
	m.rootInfo = m.second
	r.second = &Root{f: f, meta: m, refs: r.refs}
	return r
}

// Retain adds a reference. It returns false, and the root must not be read, if the last
// reference has already been released.
func (r *Root) Retain() bool {
	for {
		n := r.refs.Load()
		if n == 0 {
			return false
		}
		if r.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// Release drops a reference.
func (r *Root) Release() {
	if r.refs.Add(-1) < 0 {
		assertf("Root released more often than it was retained")
	}
}

// Meta returns the metadata of the checkpoint.
func (r *Root) Meta() Meta { return r.meta.Meta }

// Keys returns the number of entries.
func (r *Root) Keys() uint64 { return r.meta.root.keys }

// FileBytes returns the size of the file as of this checkpoint, including free pages.
func (r *Root) FileBytes() int64 { return int64(r.meta.pages) * PageSize }

// Sum returns the content digest of all entries.
func (r *Root) Sum() Digest { return r.meta.root.sum }

// compare compares key with a stored key of length keyLen. The have argument holds the inline part
// of the stored key. If the stored key is longer than maxInlineKey, the rest is read from blob.
func (f *pageReader) compare(key string, have []byte, keyLen int, blob blobRef) (int, error) {
	if keyLen <= maxInlineKey || len(key) < maxInlineKey {
		return compareBytes(key, have), nil
	}
	if c := compareBytes(key[:maxInlineKey], have); c != 0 {
		return c, nil
	}
	// One byte beyond the length of key is enough to determine the order.
	tail, err := f.readBlobPrefix(blob, min(keyLen, len(key)+1)-maxInlineKey)
	if err != nil {
		return 0, err
	}
	return compareBytes(key[maxInlineKey:], tail), nil
}

// compareBytes is like bytes.Compare, but avoids copying the string.
func compareBytes(a string, b []byte) int {
	switch {
	case a < string(b):
		return -1
	case a == string(b):
		return 0
	default:
		return 1
	}
}

// childAt returns the index of the last child of a branch whose separator is less than or equal to
// key.
func (f *pageReader) childAt(page []byte, key string) (int, error) {
	lo, hi := 0, pageCount(page)-1 // the result is always in [lo, hi]
	for lo < hi {
		mid := (lo + hi + 1) / 2
		b := page[le.Uint16(page[headerSize+2*mid:]):]
		above := false
		if n := int(le.Uint16(b[1:])); b[0] == formInline {
			above = key < string(b[branchHead:branchHead+n])
		} else {
			c := branchChild(page, mid)
			order, err := f.compare(key, c.key, c.keyLen, c.blob)
			if err != nil {
				return 0, err
			}
			above = order < 0
		}
		if above {
			hi = mid - 1
		} else {
			lo = mid
		}
	}
	return lo, nil
}

// entryAt returns the index of the first entry of a leaf that is greater than or equal to key, and
// reports whether it is equal.
func (f *pageReader) entryAt(page []byte, key string) (i int, found bool, err error) {
	return f.entryFrom(page, 0, key)
}

// entryFrom is like entryAt, but starts the search at index from. All earlier entries must be less
// than key.
func (f *pageReader) entryFrom(page []byte, from int, key string) (i int, found bool, err error) {
	lo, hi := from, pageCount(page)
	for lo < hi {
		mid := (lo + hi) / 2
		b := page[le.Uint16(page[headerSize+2*mid:]):]
		order := 0
		if b[0] != formLong {
			order = compareBytes(key, inlineKey(b))
		} else {
			e := leafEntry(page, mid)
			if order, err = f.compare(key, e.key, e.keyLen, e.blob); err != nil {
				return 0, false, err
			}
		}
		switch {
		case order == 0:
			return mid, true, nil
		case order < 0:
			hi = mid
		default:
			lo = mid + 1
		}
	}
	return lo, false, nil
}

// leaf pins and returns the leaf that would contain key. The tree must not be empty.
func (r *Root) leaf(key string) (pin, error) {
	leaf, err := r.leafRef(key)
	if err != nil {
		return pin{}, err
	}
	return r.f.load(leaf, kindLeaf, 0)
}

// leafRef is like leaf, but does not load the leaf.
func (r *Root) leafRef(key string) (ref, error) {
	next := r.meta.root.ref
	for level := r.meta.height - 1; level > 0; level-- {
		p, err := r.f.load(next, kindBranch, level)
		if err != nil {
			return ref{}, err
		}
		i, err := r.f.childAt(p.buf, key)
		if err == nil {
			next = getRef(p.buf[int(le.Uint16(p.buf[headerSize+2*i:]))+3:])
		}
		r.f.unpin(p)
		if err != nil {
			return ref{}, err
		}
	}
	return next, nil
}

// Get returns a copy of the value of key. It returns ErrDamaged if it reads a corrupt page.
func (r *Root) Get(key string) (value []byte, found bool, err error) {
	v, found, err := r.Find(key)
	if !found || err != nil {
		return nil, false, err
	}
	value, err = v.Read()
	return value, err == nil, err
}

// Find returns a handle to the value of key, without reading a large value from the file. It
// returns ErrDamaged if it reads a corrupt page.
func (r *Root) Find(key string) (v Value, found bool, err error) {
	if r.meta.height == 0 {
		return Value{}, false, nil
	}
	p, err := r.leaf(key)
	if err != nil {
		return Value{}, false, err
	}
	i, found, err := r.f.entryAt(p.buf, key)
	if err == nil && found {
		e := leafEntry(p.buf, i)
		v = r.f.lazyValue(&e)
	}
	r.f.unpin(p)
	return v, found && err == nil, err
}

// FindCached is like Find, but never reads from disk. It returns ErrNotCached if a required page is
// not in the cache, or if the value is stored outside its leaf.
func (r *Root) FindCached(key string) (v Value, found bool, err error) {
	cached := *r
	cached.f = r.f.withoutDisk
	v, found, err = cached.Find(key)
	if v.InFile() {
		return Value{}, false, ErrNotCached
	}
	return v, found, err
}

// Has reports whether key exists, without reading its value.
func (r *Root) Has(key string) (bool, error) {
	if r.meta.height == 0 {
		return false, nil
	}
	p, err := r.leaf(key)
	if err != nil {
		return false, err
	}
	_, found, err := r.f.entryAt(p.buf, key)
	r.f.unpin(p)
	return found, err
}

// fullKey returns a complete key by joining its inline part with the remainder that is stored in
// blob. The result may alias the inline part.
func (f *pageReader) fullKey(have []byte, keyLen int, blob blobRef) ([]byte, error) {
	if keyLen <= maxInlineKey {
		return have, nil
	}
	tail, err := f.readBlob(blob, keyLen-maxInlineKey, false)
	if err != nil {
		return nil, err
	}
	return append(bytes.Clone(have), tail...), nil
}

// rank returns the number of keys that are less than key.
func (r *Root) rank(key string) (uint64, error) {
	if r.meta.height == 0 {
		return 0, nil
	}
	below := uint64(0)
	ref := r.meta.root.ref
	for level := r.meta.height - 1; ; level-- {
		p, err := r.f.load(ref, nodeKind(level), level)
		if err != nil {
			return 0, err
		}
		if level == 0 {
			i, _, err := r.f.entryAt(p.buf, key)
			r.f.unpin(p)
			return below + uint64(i), err
		}
		i, err := r.f.childAt(p.buf, key)
		if err != nil {
			r.f.unpin(p)
			return 0, err
		}
		for k := range i {
			below += branchChild(p.buf, k).ptr.keys
		}
		ref = branchChild(p.buf, i).ptr.ref
		r.f.unpin(p)
	}
}

// Count returns the number of keys in [lo, hi). It reads at most two root-to-leaf paths.
func (r *Root) Count(lo string, hi Bound) (keys uint64, err error) {
	if hi.Some && hi.Key <= lo {
		return 0, nil
	}
	first, err := r.rank(lo)
	if err != nil {
		return 0, err
	}
	last := r.Keys()
	if hi.Some {
		if last, err = r.rank(hi.Key); err != nil {
			return 0, err
		}
	}
	return last - first, nil
}
