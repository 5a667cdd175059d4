package tree

import "fmt"

// These thresholds, in bytes, determine when a new page is merged with its right neighbour. A page
// below minFill is always merged if it has such a neighbour. A leaf below halfFill is merged only
// if the neighbour is being rewritten anyway.
const (
	minFill  = pageCapacity / 4
	halfFill = pageCapacity / 2
)

// leafBuilder buffers the cells for new leaves. It holds up to two pages of cells, so that the last
// cells can be split evenly between two leaves.
type leafBuilder struct {
	sep   separator // separator that precedes the first cell
	data  []byte
	cells []leafCell
	sum   Digest // combined digest of all buffered cells
}

// leafCell describes a cell in leafBuilder.data.
type leafCell struct {
	offset, size int
	overflow     bool // whether the cell refers to a blob or a pack
	hasDigest    bool // whether the digest field is valid
	digest       Digest
	longKey      []byte // complete key if it is longer than maxInlineKey, otherwise nil
}

func (b *leafBuilder) size() int { return len(b.data) + 2*len(b.cells) }

// add records that b.data[from:] holds a new cell. The caller must update b.sum.
func (b *leafBuilder) add(from int, c leafCell) {
	c.offset = from
	c.size = len(b.data) - from
	b.cells = append(b.cells, c)
}

// addOld appends the cells [from, to) of an existing leaf. The cells must all be inline.
func (b *leafBuilder) addOld(page []byte, from, to int) {
	first := cellOffset(page, from)
	shift := len(b.data) - first
	b.data = append(b.data, page[first:cellOffset(page, to)]...)
	for i := from; i < to; i++ {
		at := cellOffset(page, i) + shift
		if i > from {
			last := &b.cells[len(b.cells)-1]
			last.size = at - last.offset
		}
		b.cells = append(b.cells, leafCell{offset: at, size: len(b.data) - at})
	}
}

// key returns the complete key of cell i.
func (b *leafBuilder) key(i int) []byte {
	c := &b.cells[i]
	if c.longKey != nil {
		return c.longKey
	}
	return inlineKey(b.data[c.offset:])
}

// cellsFitting returns the number of leading cells that fit in about target bytes.
func (b *leafBuilder) cellsFitting(target int) int {
	size := 0
	for i := range b.cells {
		size += b.cells[i].size + 2
		if i > 0 && size > target || size > pageCapacity {
			return i
		}
	}
	return len(b.cells)
}

// dropFirst removes the first n cells.
func (b *leafBuilder) dropFirst(n int) {
	if n == len(b.cells) {
		*b = leafBuilder{data: b.data[:0], cells: b.cells[:0]}
		return
	}
	cut := b.cells[n].offset
	b.data = b.data[:copy(b.data, b.data[cut:])]
	b.cells = b.cells[:copy(b.cells, b.cells[n:])]
	for i := range b.cells {
		b.cells[i].offset -= cut
	}
}

// branchBuilder buffers the cells for the new branch pages of one level.
type branchBuilder struct {
	cells []branchCell
	bytes int
}

func (b *branchBuilder) add(c branchCell) {
	b.cells = append(b.cells, c)
	b.bytes += c.size()
}

func (b *branchBuilder) cellsFitting(target int) int {
	size := 0
	for i := range b.cells {
		size += b.cells[i].size()
		if i > 1 && size > target || size > pageCapacity {
			return i
		}
	}
	return len(b.cells)
}

func (b *branchBuilder) dropFirst(n int) {
	for i := range n {
		b.bytes -= b.cells[i].size()
	}
	left := copy(b.cells, b.cells[n:])
	clear(b.cells[left:])
	b.cells = b.cells[:left]
}

// treeBuilder writes a tree bottom-up from entries and subtrees that are added in key order.
type treeBuilder struct {
	w           *writer
	leaf        leafBuilder
	branches    []branchBuilder // branches[k] builds the pages of level k+1
	scratch     []byte
	packed      bool        // see Meta.Packed
	inSecond    bool        // whether this is the second tree
	cacheLeaves bool        // whether to add written leaves to the cache
	blob        *blobWriter // non-nil while the blob of a new entry is being written
	stored      entry       // describes the large value that is being added
	added       Totals      // count and digest of the new entries
}

// underfull reports whether flushing the buffered cells up to the given level would write a page
// with fewer than minFill bytes.
func (b *treeBuilder) underfull(level int) bool {
	if n := b.leaf.size(); n > 0 && n < minFill {
		return true
	}
	for k := 0; k < level && k < len(b.branches); k++ {
		if n := b.branches[k].bytes; n > 0 && n < minFill {
			return true
		}
	}
	return false
}

// addChild adds a pointer to an existing subtree whose root is at the given level. It first flushes
// the buffered cells that precede the subtree.
func (b *treeBuilder) addChild(level int, c branchCell) error {
	if err := b.flush(level); err != nil {
		return err
	}
	return b.link(level, c)
}

// link adds c, which points to a page at the given level, to the parent level. It writes a branch
// page if more than two pages of cells are buffered.
func (b *treeBuilder) link(level int, c branchCell) error {
	for len(b.branches) <= level {
		b.branches = append(b.branches, branchBuilder{})
	}
	up := &b.branches[level]
	up.add(c)
	if up.bytes > 2*pageCapacity {
		return b.writeBranch(level, up.cellsFitting(pageCapacity))
	}
	return nil
}

// flush writes the buffered cells of all levels up to and including level.
func (b *treeBuilder) flush(level int) error {
	if err := b.flushLeaf(false); err != nil {
		return err
	}
	for k := 0; k < level && k < len(b.branches); k++ {
		for len(b.branches[k].cells) > 0 {
			if err := b.writeBranch(k, b.branches[k].cellsFitting(evenFill(b.branches[k].bytes))); err != nil {
				return err
			}
		}
	}
	return nil
}

// flushLeaf writes the buffered leaf cells, spread evenly over the pages. If last is set, it fills
// the pages from left to right instead, because new keys are often appended at the end of the tree.
func (b *treeBuilder) flushLeaf(last bool) error {
	for len(b.leaf.cells) > 0 {
		target := pageCapacity
		if !last {
			target = evenFill(b.leaf.size())
		}
		if err := b.writeLeaf(b.leaf.cellsFitting(target)); err != nil {
			return err
		}
	}
	return nil
}

// endLeaf is called after the last entry of an old leaf has been processed. It flushes the buffered
// cells if they fill at least half a page, because keeping the old page boundaries avoids rehashing
// unchanged entries. The last argument is true for the rightmost leaf.
func (b *treeBuilder) endLeaf(last bool) error {
	switch size := b.leaf.size(); {
	case size == 0 && b.leaf.sum != Digest{}:
		return fmt.Errorf("%w: the content digest in a leaf pointer does not match the entries of the leaf", ErrDamaged)
	case size >= halfFill:
		return b.flushLeaf(last)
	}
	return nil
}

// evenFill returns the number of bytes per page when size bytes are spread evenly over as few pages
// as possible.
func evenFill(size int) int {
	pages := (size + pageCapacity - 1) / pageCapacity
	return (size + pages - 1) / pages
}

// writeLeaf writes the first n buffered cells to a new leaf page.
func (b *treeBuilder) writeLeaf(n int) error {
	l := &b.leaf
	page := b.w.allocate()
	buf, err := b.w.buffer(page, 1)
	if err != nil {
		return err
	}
	ptr := pointer{keys: uint64(n)}
	setHeader(buf, kindLeaf, 0, n, page, b.w.ckpt)
	at := headerSize + 2*n
	for i := range n {
		c := &l.cells[i]
		le.PutUint16(buf[headerSize+2*i:], uint16(at))
		at += copy(buf[at:], l.data[c.offset:c.offset+c.size])
		ptr.overflow = ptr.overflow || c.overflow
	}
	ptr.sum = b.sumOf(n)
	l.sum = l.sum.Sub(ptr.sum)
	ptr.ref = ref{page: page, crc: checksum(buf), ckpt: b.w.ckpt}
	if b.cacheLeaves {
		b.cache(ptr.ref, buf)
	}
	cell := branchCell{ptr: ptr, sep: l.sep}
	if n < len(l.cells) {
		if l.sep, err = b.separate(l.key(n-1), l.key(n)); err != nil {
			return err
		}
		l.dropFirst(n)
	} else {
		l.dropFirst(n)
		l.sep = separator{}
	}
	return b.link(0, cell)
}

// sumOf returns the combined digest of the first n buffered cells. It hashes only the cells whose
// digest is not known, and does no hashing if n covers all cells.
func (b *treeBuilder) sumOf(n int) Digest {
	if n == len(b.leaf.cells) {
		return b.leaf.sum
	}
	var sum Digest
	for i := range n {
		c := &b.leaf.cells[i]
		if !c.hasDigest {
			e := decodeCell(b.leaf.data[c.offset:])
			c.digest, b.scratch = e.entryDigest(b.scratch)
		}
		sum = sum.Add(c.digest)
	}
	return sum
}

// separate returns the shortest separator between two adjacent keys, writing a blob for it if
// necessary.
func (b *treeBuilder) separate(left, right []byte) (separator, error) {
	s := separator{key: append([]byte(nil), shortestSeparator(left, right)...)}
	if len(s.key) <= maxInlineKey {
		return s, nil
	}
	var err error
	s.blob, err = b.writeBlob(string(s.key), nil)
	return s, err
}

// writeBlob writes the blob of a long key or a large value.
func (b *treeBuilder) writeBlob(key string, value []byte) (blobRef, error) {
	blob := newBlob(key, value)
	for !blob.done() {
		if err := blob.next(b.w); err != nil {
			return blobRef{}, err
		}
	}
	return blob.ref, nil
}

// writeBranch writes the first n buffered cells of level k+1 to a new branch page.
func (b *treeBuilder) writeBranch(k, n int) error {
	cells := b.branches[k].cells[:n]
	page := b.w.allocate()
	buf, err := b.w.buffer(page, 1)
	if err != nil {
		return err
	}
	var ptr pointer
	setHeader(buf, kindBranch, k+1, n, page, b.w.ckpt)
	at := headerSize + 2*n
	for i := range cells {
		le.PutUint16(buf[headerSize+2*i:], uint16(at))
		b.scratch = appendBranch(b.scratch[:0], &cells[i], i == 0)
		at += copy(buf[at:], b.scratch)
		ptr.keys += cells[i].ptr.keys
		ptr.sum = ptr.sum.Add(cells[i].ptr.sum)
		ptr.overflow = ptr.overflow || cells[i].ptr.overflow || i > 0 && len(cells[i].sep.key) > maxInlineKey
	}
	ptr.ref = ref{page: page, crc: checksum(buf), ckpt: b.w.ckpt}
	b.cache(ptr.ref, buf)
	cell := branchCell{ptr: ptr, sep: cells[0].sep}
	b.branches[k].dropFirst(n)
	return b.link(k+1, cell)
}

// cache adds a newly written page to the page cache, because it is likely to be read soon.
func (b *treeBuilder) cache(r ref, buf []byte) {
	if b.w.f.cache != nil {
		b.w.f.cache.offer(b.w.f.tree, r, buf)
	}
}

// finish writes all buffered cells and returns the pointer to the root and the height of the tree.
func (b *treeBuilder) finish() (branchCell, int, error) {
	if err := b.flushLeaf(true); err != nil {
		return branchCell{}, 0, err
	}
	for k := 0; k < len(b.branches); k++ {
		up := &b.branches[k]
		if len(up.cells) == 1 && b.empty(k+1) {
			return up.cells[0], k + 1, nil
		}
		for len(up.cells) > 0 {
			if err := b.writeBranch(k, up.cellsFitting(pageCapacity)); err != nil {
				return branchCell{}, 0, err
			}
			up = &b.branches[k] // writeBranch may have reallocated b.branches
		}
	}
	return branchCell{}, 0, nil
}

// empty reports whether no cells are buffered in branches[k:].
func (b *treeBuilder) empty(k int) bool {
	for ; k < len(b.branches); k++ {
		if len(b.branches[k].cells) > 0 {
			return false
		}
	}
	return true
}

// addEntry adds an entry and writes its entire blob, if it has one.
func (b *treeBuilder) addEntry(key string, value []byte, s slot) error {
	b.beginEntry(key, value, s)
	for {
		if done, err := b.continueEntry(key, value); done || err != nil {
			return err
		}
	}
}

// beginEntry starts adding an entry. If s is valid, the value has already been written to that slot.
// The caller must then call continueEntry until it returns true.
func (b *treeBuilder) beginEntry(key string, value []byte, s slot) {
	if len(key)+len(value) > maxEntry {
		assertf("entry of %d bytes exceeds the maximum size", len(key)+len(value))
	}
	e := &b.stored
	*e = entry{valueLen: len(value), slot: s}
	if b.inSecond && b.packed && len(key) <= maxInlineKey && isSplit(value) {
		e.head = value[:headLen(value)]
		e.digest = valueHash(value)
	} else {
		e.digest, b.scratch = digestFunc(b.inSecond)(b.scratch, key, value)
	}
	if !isInline(key, value) && !s.valid() {
		b.blob = newBlob(key, value)
	}
}

// continueEntry continues adding an entry and reports whether the entry is complete. Each call
// writes at most one range of contiguous blob pages, so that a checkpoint can pause in the middle
// of a large value.
func (b *treeBuilder) continueEntry(key string, value []byte) (bool, error) {
	if isInline(key, value) {
		from := len(b.leaf.data)
		b.leaf.data = appendInline(b.leaf.data, key, value)
		return true, b.addCell(from, leafCell{digest: b.stored.digest})
	}
	if b.blob != nil {
		if err := b.blob.next(b.w); err != nil || !b.blob.done() {
			return false, err
		}
		b.stored.blob = b.blob.ref
		b.blob = nil
	}
	return true, b.addStored(key, &b.stored)
}

// addStored adds an entry whose value is already in a blob or a pack (see appendLarge).
func (b *treeBuilder) addStored(key string, e *entry) error {
	c := leafCell{overflow: true, digest: e.digest}
	if e.head != nil {
		c.digest, b.scratch = splitDigest(b.scratch, key, e.digest)
	}
	if len(key) > maxInlineKey {
		c.longKey = []byte(key)
	}
	from := len(b.leaf.data)
	b.leaf.data = appendLarge(b.leaf.data, key, e)
	return b.addCell(from, c)
}

// addCell records that b.leaf.data[from:] holds the cell of a new entry, whose digest is in c.
func (b *treeBuilder) addCell(from int, c leafCell) error {
	c.hasDigest = true
	b.leaf.sum = b.leaf.sum.Add(c.digest)
	b.added = Totals{b.added.Keys + 1, b.added.Sum.Add(c.digest)}
	b.leaf.add(from, c)
	return b.spill()
}

// spill writes a leaf page if more than two pages of cells are buffered.
func (b *treeBuilder) spill() error {
	if b.leaf.size() > 2*pageCapacity {
		return b.writeLeaf(b.leaf.cellsFitting(pageCapacity))
	}
	return nil
}
