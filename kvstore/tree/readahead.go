package tree

import (
	"cmp"
	"slices"
	"sort"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// Reading ahead is only an optimization. A read of a batch that fails, or whose data does not pass
// verification, is dropped without an error. If the data is needed after all, the ordinary read
// path reads it again and reports the damage.

// maxReadBytes is the size up to which adjacent reads of a batch are combined.
const maxReadBytes = 64 * PageSize

// fileRange is a part of the file that is read as part of a batch.
type fileRange struct {
	offset int64
	length int
	index  int    // identifies the range to the caller
	data   []byte // the bytes that were read, or nil if the read failed
}

// readRanges sorts the ranges by offset and reads them in parallel. Ranges that are at most maxGap
// bytes apart share one read. The data is stored in buf, which is replaced if it is too small, and
// returned.
func (f *pageReader) readRanges(ranges []fileRange, maxGap int64, buf []byte) []byte {
	if f.cacheOnly || len(ranges) == 0 {
		return buf
	}
	slices.SortFunc(ranges, func(a, b fileRange) int { return cmp.Compare(a.offset, b.offset) })
	var reads []disk.Read
	var lengths []int
	readOf := make([]int, len(ranges))
	for i, r := range ranges {
		end := r.offset + int64(r.length)
		last := len(reads) - 1
		if last >= 0 && r.offset <= reads[last].Offset+int64(lengths[last])+maxGap && end-reads[last].Offset <= maxReadBytes {
			lengths[last] = max(lengths[last], int(end-reads[last].Offset))
		} else {
			reads = append(reads, disk.Read{Offset: r.offset})
			lengths = append(lengths, r.length)
		}
		readOf[i] = len(reads) - 1
	}
	total := 0
	for _, n := range lengths {
		total += n
	}
	if cap(buf) < total {
		buf = make([]byte, total)
	}
	rest := buf[:total]
	for i, n := range lengths {
		reads[i].Data = rest[:n]
		rest = rest[n:]
	}
	disk.ReadBatch(f.file, reads)
	for i := range ranges {
		r := &ranges[i]
		read := &reads[readOf[i]]
		start := int(r.offset - read.Offset)
		if end := start + r.length; end <= read.N {
			r.data = read.Data[start:end:end]
		}
	}
	return buf
}

// pageBatch holds leaves or branches that were read in parallel. The zero value is an empty batch.
type pageBatch struct {
	refs  []ref
	pages []fileRange // sorted by offset; index refers to refs
	buf   []byte
	level int
}

// load replaces the contents of b with those of the given pages that are not in the cache.
func (b *pageBatch) load(f *pageReader, refs []ref, level int) {
	b.refs = append(b.refs[:0], refs...)
	b.pages = b.pages[:0]
	b.level = level
	for i, r := range refs {
		if f.cache == nil || !f.cache.has(f.tree, r) {
			b.pages = append(b.pages, fileRange{offset: pageOffset(r.page), length: PageSize, index: i})
		}
	}
	b.buf = f.readRanges(b.pages, 0, b.buf)
	for i := range b.pages {
		p := &b.pages[i]
		if p.data != nil && verifyPage(p.data, refs[p.index], nodeKind(level), level) != nil {
			p.data = nil
		}
	}
}

// find returns the verified page that r points to, or nil if it is not in the batch.
func (b *pageBatch) find(r ref, level int) []byte {
	i, found := slices.BinarySearchFunc(b.pages, pageOffset(r.page), func(p fileRange, offset int64) int {
		return cmp.Compare(p.offset, offset)
	})
	if !found || level != b.level || b.refs[b.pages[i].index] != r {
		return nil
	}
	return b.pages[i].data
}

// copyTo is like pageReader.copyTo, but takes the page from the batch if it is there.
func (b *pageBatch) copyTo(f *pageReader, buf []byte, r ref, level int) (cached bool, err error) {
	if page := b.find(r, level); page != nil {
		copy(buf, page)
		return false, nil
	}
	return f.copyTo(buf, r, nodeKind(level), level)
}

// addToCache adds the pages of the batch to the cache.
func (b *pageBatch) addToCache(f *pageReader) {
	for _, p := range b.pages {
		if p.data != nil {
			f.cache.offer(f.tree, b.refs[p.index], p.data)
		}
	}
}

// childRefs returns the refs of at most limit children of a branch, starting at the given index.
func childRefs(branch []byte, from, limit int) []ref {
	var refs []ref
	for i := from; i < pageCount(branch) && len(refs) < limit; i++ {
		refs = append(refs, branchChild(branch, i).ptr.ref)
	}
	return refs
}

// keysPerBatch is the number of keys whose leaves are read together. Small batches keep the buffer
// small, and do not evict their own pages from a small cache.
const keysPerBatch = 256

// Prefetch loads the leaves that hold the given keys into the cache, with parallel reads. The keys
// must be sorted. Prefetch ignores errors, which the lookups themselves will report.
func (r *Root) Prefetch(keys []string) {
	var batch pageBatch
	for part := range slices.Chunk(keys, keysPerBatch) {
		batch.load(r.f, r.leavesOf(part, &batch), 0)
		batch.addToCache(r.f)
	}
}

// FindAll is like Find for many keys in any order. The Value of a missing key reads as nil. FindAll
// reads the leaves in parallel and does not add them to the cache, so it suits a caller that reads
// many entries once.
func (r *Root) FindAll(keys []string) ([]Value, error) {
	values := make([]Value, len(keys))
	if r.meta.height == 0 {
		return values, nil
	}
	positions := make([]int, len(keys))
	for k := range positions {
		positions[k] = k
	}
	slices.SortFunc(positions, func(a, b int) int { return cmp.Compare(keys[a], keys[b]) })

	var batch pageBatch
	var sorted []string
	page := make([]byte, PageSize)
	for part := range slices.Chunk(positions, keysPerBatch) {
		sorted = sorted[:0]
		for _, k := range part {
			sorted = append(sorted, keys[k])
		}
		batch.load(r.f, r.leavesOf(sorted, &batch), 0)
		for _, k := range part {
			var err error
			if values[k], err = r.findUncached(keys[k], &batch, page); err != nil {
				return nil, err
			}
		}
	}
	return values, nil
}

// findUncached copies the leaf of key into page, preferably from batch, and returns the value of key.
func (r *Root) findUncached(key string, batch *pageBatch, page []byte) (Value, error) {
	leaf, err := r.leafRef(key)
	if err != nil {
		return Value{}, err
	}
	if _, err := batch.copyTo(r.f, page, leaf, 0); err != nil {
		return Value{}, err
	}
	i, found, err := r.f.entryAt(page, key)
	if err != nil || !found {
		return Value{}, err
	}
	e := leafEntry(page, i)
	return r.f.lazyValue(&e), nil
}

// leavesOf returns the leaves that would contain the sorted keys, in key order. It reads the branches
// one level at a time, using batch, and adds them to the cache. It omits leaves that it cannot reach.
func (r *Root) leavesOf(keys []string, batch *pageBatch) []ref {
	if r.meta.height == 0 || len(keys) == 0 {
		return nil
	}
	refs := []ref{r.meta.root.ref}
	groups := [][]string{keys} // groups[i] holds the keys below refs[i]
	for level := r.meta.height - 1; level > 0; level-- {
		batch.load(r.f, refs, level)
		batch.addToCache(r.f)
		var children []ref
		var childGroups [][]string
		for i, branch := range refs {
			r.f.peek(batch, branch, level, func(page []byte) {
				for rest := groups[i]; len(rest) > 0; {
					child, n := r.f.childOfFirst(page, rest)
					children = append(children, child)
					childGroups = append(childGroups, rest[:n])
					rest = rest[n:]
				}
			})
		}
		refs = slices.Clip(children)
		groups = childGroups
	}
	return slices.Compact(refs)
}

// childOfFirst returns the child of a branch that covers the first of the sorted keys, and the number
// of keys that the child is known to cover, which is at least 1.
func (f *pageReader) childOfFirst(page []byte, keys []string) (child ref, covered int) {
	i, err := f.childAt(page, keys[0])
	child = branchChild(page, i).ptr.ref
	if err != nil || i+1 == pageCount(page) {
		return child, len(keys)
	}
	next := branchChild(page, i+1).key // may be truncated, which only lowers the count
	return child, max(1, sort.Search(len(keys), func(k int) bool { return keys[k] >= string(next) }))
}

// peek calls fn with a page if it is in the batch or in the cache. The page is valid only during
// the call.
func (f *pageReader) peek(batch *pageBatch, r ref, level int, fn func(page []byte)) {
	if page := batch.find(r, level); page != nil {
		fn(page)
	} else if p, ok := f.cached(r, nodeKind(level), level); ok {
		fn(p.buf)
		f.unpin(p)
	}
}
