package tree

// merge traverses the old tree in key order and applies the changes of a checkpoint. An unchanged
// subtree is reused by copying its pointer. It is rewritten only if vacuum must move it, or if an
// underfull neighbour must be merged into it. The only state between steps is one root-to-leaf
// path, so a checkpoint can pause after any step.
type merge struct {
	f        *pageReader
	w        *writer
	builder  treeBuilder
	freeList *freeList
	stack    []oldBranch // branches on the current path, root first
	leaf     oldLeaf

	old *Root // the tree before the checkpoint

	cleared    []Range
	edits      Edits        // the edits after the window, or nil if there are none
	tookEdit   bool         // whether any edit has entered a window
	lastKey    string       // key of the last edit that has entered a window
	window     []windowEdit // see window.go
	windowNext int          // index of edit in window
	edit       windowEdit
	hasEdit    bool // true if the edit field holds an edit that has not been applied yet
	editsDone  uint64
	removed    removedValues

	started    bool
	inSecond   bool // set while merging the second tree
	repack     bool // whether windows may relocate the values of sparse packs
	slicePages int
	pagesRead  int // pages read in the current call to Checkpoint.Run

	page   []byte    // buffer for one page
	leaves pageBatch // the leaves of the window

	mover      *mover // vacuum state, or nil if the checkpoint does not vacuum
	searchFrom string // first key that the vacuum has not searched for packed values
	searched   bool   // true once that search has reached the end of the tree
}

// oldBranch is a branch page whose children are being visited.
type oldBranch struct {
	buf   []byte
	level int
	i     int
	lo    separator // inclusive lower bound of the page's keys
	hi    Bound     // exclusive upper bound of the page's keys
}

// oldLeaf is the existing leaf that edits are being merged into. It can also represent a key range
// without entries, such as the range of a deleted subtree.
type oldLeaf struct {
	merging bool // true while a leaf is being merged
	ptr     pointer
	buf     []byte
	n, i    int       // number of entries, and index of the next entry
	sep     separator // separator key that precedes the leaf
	hi      Bound
	// rewriting is set once the old page has been freed and its entries are being copied to the
	// builder.
	rewriting bool
}

func (c *Checkpoint) newMerge(inSecond bool) merge {
	t := c.t
	old := t.current.Load() // stays retained until the checkpoint is finished
	if inSecond {
		old = old.Second()
	}
	return merge{f: t.f, w: &c.w, builder: treeBuilder{w: &c.w, packed: c.meta.Packed, inSecond: inSecond}, freeList: &c.freeList,
		old: old, inSecond: inSecond, repack: c.repack, slicePages: t.slicePages, page: make([]byte, PageSize)}
}

// setChanges sets the changes to apply, which may be nil.
func (m *merge) setChanges(changes Changes) {
	if changes != nil {
		m.cleared = changes.Cleared()
		m.edits = changes.Edits()
	}
}

// finishedEdit advances to the next edit.
func (m *merge) finishedEdit() error {
	if !m.edit.relocation {
		m.editsDone++
	}
	return m.nextEdit()
}

// begin starts the merge at the root of the old tree. If the old tree is empty, all edits are
// inserted into new leaves.
func (m *merge) begin() error {
	m.started = true
	if m.mover != nil && m.mover.startAt.inSecond == m.inSecond {
		m.searchFrom = m.mover.startAt.key
	}
	if err := m.nextEdit(); err != nil {
		return err
	}
	height := m.old.meta.height
	if height == 0 {
		m.insertHere(separator{}, Bound{})
		return nil
	}
	return m.visit(m.old.meta.root, height-1, separator{}, Bound{})
}

// step performs a bounded amount of work. It returns false when the merge is complete.
func (m *merge) step() (bool, error) {
	switch {
	case m.leaf.merging:
		return true, m.stepLeaf()
	case len(m.stack) == 0 && len(m.removed.keys) > 0:
		return true, m.freeNextRemoved()
	case len(m.stack) == 0:
		if m.hasEdit {
			assertf("merge finished with unapplied edits, starting at key %q", m.edit.Key)
		}
		return false, nil
	}
	s := &m.stack[len(m.stack)-1]
	if s.i == pageCount(s.buf) {
		m.stack = m.stack[:len(m.stack)-1]
		return true, nil
	}
	c := branchChild(s.buf, s.i)
	sep := s.lo
	hi := s.hi
	if s.i > 0 {
		key, err := m.f.fullKey(c.key, c.keyLen, c.blob)
		if err != nil {
			return false, err
		}
		if sep, err = m.moveSep(separator{key: key, blob: c.blob}); err != nil {
			return false, err
		}
	}
	s.i++
	if s.i < pageCount(s.buf) {
		next := branchChild(s.buf, s.i)
		key, err := m.f.fullKey(next.key, next.keyLen, next.blob)
		if err != nil {
			return false, err
		}
		hi = Below(string(key))
	}
	return true, m.visit(c.ptr, s.level-1, sep, hi)
}

// visit decides whether to delete, rewrite or reuse the subtree that covers the key range [sep,
// hi).
func (m *merge) visit(ptr pointer, level int, sep separator, hi Bound) error {
	for len(m.cleared) > 0 && m.cleared[0].Hi.Some && m.cleared[0].Hi.Key <= string(sep.key) {
		m.cleared = m.cleared[1:]
	}
	edited := m.hasEdit && hi.contains(m.edit.Key)
	cleared := len(m.cleared) > 0 && hi.contains(m.cleared[0].Lo)
	switch {
	case cleared && m.cleared[0].Lo <= string(sep.key) && covers(m.cleared[0].Hi, hi):
		m.unlink(ptr, level)
		m.insertHere(sep, hi)
		return nil
	case m.builder.underfull(level) || m.mustMove(ptr, level, sep, hi):
		return m.open(ptr, level, sep, hi, true)
	case edited || cleared:
		return m.open(ptr, level, sep, hi, false)
	default:
		return m.builder.addChild(level, branchCell{ptr: ptr, sep: sep})
	}
}

// covers reports whether the upper bound end is greater than or equal to hi.
func covers(end, hi Bound) bool { return !end.Some || hi.Some && hi.Key <= end.Key }

// open descends into a page of the old tree. A branch is always rewritten. A leaf is rewritten only
// if one of its entries changes or the must argument is true.
func (m *merge) open(ptr pointer, level int, sep separator, hi Bound, must bool) error {
	m.pagesRead++
	if level == 0 {
		return m.openLeaf(ptr, sep, hi, must)
	}
	buf := make([]byte, PageSize) // allocate a new buffer, because separator keys point into it
	if _, err := m.f.copyTo(buf, ptr.ref, kindBranch, level); err != nil {
		return err
	}
	m.w.free(ptr.page, 1)
	m.stack = append(m.stack, oldBranch{buf: buf, level: level, lo: sep, hi: hi})
	return nil
}

func (m *merge) openLeaf(ptr pointer, sep separator, hi Bound, must bool) error {
	cached, err := m.leaves.copyTo(m.f, m.page, ptr.ref, 0)
	if err != nil {
		return err
	}
	m.builder.cacheLeaves = cached // cache the new leaf only if the old one was cached
	m.leaf = oldLeaf{merging: true, ptr: ptr, buf: m.page, n: pageCount(m.page), sep: sep, hi: hi}
	if must {
		return m.beginLeaf()
	}
	return nil
}

// insertHere starts an empty leaf that receives the edits for the key range [sep, hi), which has no
// existing entries.
func (m *merge) insertHere(sep separator, hi Bound) {
	m.leaf = oldLeaf{merging: true, sep: sep, hi: hi}
}

// beginLeaf starts rewriting the current leaf and frees its old page. It does nothing if the
// rewrite has already started.
func (m *merge) beginLeaf() error {
	l := &m.leaf
	if l.rewriting {
		return nil
	}
	l.rewriting = true
	if l.ptr.page != 0 {
		m.w.free(l.ptr.page, 1)
		m.builder.leaf.sum = m.builder.leaf.sum.Add(l.ptr.sum)
	}
	// Keep the old leaf's separator only if the builder is empty. Otherwise the entries are
	// appended to the buffered ones, and the separator is no longer needed.
	drop := l.sep
	if len(m.builder.leaf.cells) == 0 {
		drop = m.builder.leaf.sep
		m.builder.leaf.sep = l.sep
	}
	return m.dropSep(drop)
}

// stepLeaf applies the next edit to the current leaf. An edit with a large value takes several
// calls.
func (m *merge) stepLeaf() error {
	l := &m.leaf
	if m.builder.blob != nil {
		return m.continueEdit()
	}
	if !m.hasEdit || !l.hi.contains(m.edit.Key) {
		return m.endLeaf()
	}
	to := l.i
	equal := false
	if l.i < l.n {
		var err error
		if to, equal, err = m.f.entryFrom(l.buf, l.i, m.edit.Key); err != nil {
			return err
		}
	}
	if m.edit.Deleted && !equal {
		return m.finishedEdit() // the key to delete does not exist
	}
	if err := m.clearTo(to); err != nil {
		return err
	}
	if err := m.copyEntries(to); err != nil {
		return err
	}
	if m.edit.relocation {
		if !equal {
			assertf("key %q is relocated, but is not in its leaf", m.edit.Key)
		}
		if err := m.relocate(to); err != nil {
			return err
		}
		return m.finishedEdit()
	}
	if equal {
		if err := m.remove(true); err != nil {
			return err
		}
	}
	if m.edit.Deleted {
		return m.finishedEdit()
	}
	return m.insert()
}

// insert starts adding the entry of the current edit.
func (m *merge) insert() error {
	if err := m.beginLeaf(); err != nil {
		return err
	}
	if m.edit.Source != "" {
		moved, err := m.beginSourceEdit()
		if err != nil {
			return err
		}
		if moved {
			return m.finishedEdit()
		}
	}
	m.builder.beginEntry(m.edit.Key, m.edit.Value, m.edit.slot)
	return m.continueEdit()
}

// continueEdit writes the next part of a new entry, and advances to the next edit once the entry is
// complete.
func (m *merge) continueEdit() error {
	done, err := m.builder.continueEntry(m.edit.Key, m.edit.Value)
	if err != nil || !done {
		return err
	}
	return m.finishedEdit()
}

// endLeaf finishes the current leaf. The old page is reused unless it had to be rewritten, for
// example because an entry changed.
func (m *merge) endLeaf() error {
	l := &m.leaf
	if err := m.clearTo(l.n); err != nil {
		return err
	}
	l.merging = false
	if l.rewriting {
		if err := m.copyEntries(l.n); err != nil {
			return err
		}
		return m.builder.endLeaf(!l.hi.Some)
	}
	if l.n > 0 {
		return m.builder.addChild(0, branchCell{ptr: l.ptr, sep: l.sep})
	}
	return m.dropSep(l.sep)
}

// clearTo applies the range deletions to the current leaf, up to but excluding the given index.
// Surviving entries that precede a deleted one are copied to the builder.
func (m *merge) clearTo(to int) error {
	l := &m.leaf
	if l.i == to || len(m.cleared) == 0 || !l.hi.contains(m.cleared[0].Lo) {
		return nil
	}
	for i := l.i; i < to; i++ {
		e := leafEntry(l.buf, i)
		key, err := m.f.fullKey(e.key, e.keyLen, e.blob)
		if err != nil {
			return err
		}
		if !m.clears(key) {
			continue
		}
		if err := m.copyEntries(i); err != nil {
			return err
		}
		if err := m.remove(false); err != nil {
			return err
		}
	}
	return nil
}

// clears reports whether key is in one of the ranges that the checkpoint deletes.
func (m *merge) clears(key []byte) bool {
	for len(m.cleared) > 0 && m.cleared[0].Hi.Some && m.cleared[0].Hi.Key <= string(key) {
		m.cleared = m.cleared[1:]
	}
	return len(m.cleared) > 0 && m.cleared[0].Lo <= string(key)
}

// remove deletes the next entry of the current leaf and frees its value. The edited argument is true
// if the current edit, rather than a range deletion, removes the entry.
func (m *merge) remove(edited bool) error {
	if err := m.beginLeaf(); err != nil {
		return err
	}
	l := &m.leaf
	e := leafEntry(l.buf, l.i)
	l.i++
	var digest Digest
	digest, m.builder.scratch = e.entryDigest(m.builder.scratch)
	m.builder.leaf.sum = m.builder.leaf.sum.Sub(digest)
	if edited && m.inSecond && m.builder.packed && e.form != formInline && e.form != formLong {
		m.removed.add(m.edit.Key, &e)
		return nil
	}
	return m.freeValue(&e)
}

// copyEntries copies the old leaf's entries into the builder, up to but excluding the given index.
func (m *merge) copyEntries(to int) error {
	l := &m.leaf
	if l.i == to {
		return nil
	}
	if err := m.beginLeaf(); err != nil {
		return err
	}
	for ; l.ptr.overflow && l.i < to; l.i++ {
		if err := m.copyEntry(); err != nil {
			return err
		}
	}
	if l.i < to {
		m.builder.leaf.addOld(l.buf, l.i, to)
		l.i = to
	}
	return m.builder.spill()
}

// copyEntry copies one entry to the builder. During a vacuum, it may also relocate the entry's
// blob.
func (m *merge) copyEntry() error {
	page := m.leaf.buf
	i := m.leaf.i
	e := leafEntry(page, i)
	l := &m.builder.leaf
	if e.form == formInline {
		l.addOld(page, i, i+1)
		return m.builder.spill()
	}
	c := leafCell{overflow: true}
	if e.form == formLong {
		key, err := m.f.fullKey(e.key, e.keyLen, e.blob)
		if err != nil {
			return err
		}
		c.longKey = key
	}
	if moved, err := m.moveBlob(&e, c); moved || err != nil {
		return err
	}
	from := len(l.data)
	l.data = append(l.data, page[cellOffset(page, i):cellOffset(page, i+1)]...)
	l.add(from, c)
	return m.builder.spill()
}

// dropSep frees the blob of a separator, if it has one.
func (m *merge) dropSep(s separator) error {
	if !s.blob.valid() {
		return nil
	}
	return m.freeBlob(s.blob)
}

// freeValue frees the blob or the slot of an entry, if it has one.
func (m *merge) freeValue(e *entry) error {
	switch {
	case e.slot.valid():
		return m.w.release(e.slot, e.valueLen)
	case e.blob.valid():
		return m.freeBlob(e.blob)
	default:
		return nil
	}
}

func (m *merge) freeBlob(r blobRef) error {
	return m.f.runsOf(r, func(page uint32, pages int) { m.w.free(page, pages) })
}
