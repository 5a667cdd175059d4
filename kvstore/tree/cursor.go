package tree

// Cursor iterates over the entries of a Root in either direction. Every positioning method reports
// whether the cursor is at an entry afterwards. If it is not, Err returns the error that occurred,
// or nil if there are no more entries.
//
// A Cursor copies the pages on its path instead of pinning them in the cache, so it does not need
// to be closed.
type Cursor struct {
	r           *Root
	path        []pathElement // pages from the current leaf (index 0) up to the root
	valid       bool
	err         error
	key         []byte
	value       []byte
	valueLoaded bool // true once the current entry's value has been loaded
	uncached    bool // true if pages are not added to the cache

	leavesEntered int       // number of leaves entered by Next since the last seek
	leaves        pageBatch // leaves that were read ahead
}

// pathElement is a page on the cursor's path and the index of the current cell in that page.
type pathElement struct {
	buf []byte
	ref ref
	i   int
}

// Cursor returns a new, unpositioned cursor. The root must stay retained while the cursor is in
// use. The cursor is not safe for concurrent use and does not need to be closed.
func (r *Root) Cursor() *Cursor {
	return &Cursor{r: r, path: make([]pathElement, r.meta.height)}
}

// Scanner is like Cursor, but the result does not add pages to the cache. It suits a caller that
// reads many entries once.
func (r *Root) Scanner() *Cursor {
	c := r.Cursor()
	c.uncached = true
	return c
}

// open loads the page that ref points to into c.path[level], unless it is already loaded.
func (c *Cursor) open(ref ref, level int) bool {
	f := &c.path[level]
	if f.ref == ref && f.buf != nil {
		return true
	}
	if page := c.leaves.find(ref, level); page != nil {
		f.buf = append(f.buf[:0], page...)
		f.ref = ref
		if !c.uncached {
			c.r.f.cache.offer(c.r.f.tree, ref, page)
		}
		return true
	}
	if c.uncached {
		return c.openUncached(ref, level)
	}
	p, err := c.r.f.load(ref, nodeKind(level), level)
	if err != nil {
		c.err = err
		c.valid = false
		return false
	}
	f.buf = append(f.buf[:0], p.buf...)
	f.ref = ref
	c.r.f.unpin(p)
	return true
}

func (c *Cursor) openUncached(ref ref, level int) bool {
	f := &c.path[level]
	if f.buf == nil {
		f.buf = make([]byte, PageSize)
	}
	if _, err := c.r.f.copyTo(f.buf, ref, nodeKind(level), level); err != nil {
		*f = pathElement{}
		c.err = err
		c.valid = false
		return false
	}
	f.ref = ref
	return true
}

// descend follows the path from level down to a leaf. It selects the first cell of each page, or
// the last cell if last is set.
func (c *Cursor) descend(level int, last bool) bool {
	for ; level > 0; level-- {
		ptr := branchChild(c.path[level].buf, c.path[level].i).ptr
		if level == 1 && !last {
			c.readAhead(ptr.ref)
		}
		if !c.open(ptr.ref, level-1) {
			return false
		}
		f := &c.path[level-1]
		f.i = 0
		if last {
			f.i = pageCount(f.buf) - 1
		}
	}
	return c.loadEntry()
}

// maxLeavesAhead is the maximum number of leaves that a cursor reads in one batch.
const maxLeavesAhead = 64

// readAhead is called when the cursor moves forward to a leaf. If that leaf has to be read from the
// file, the next leaves are read together with it. Their number is at most that of the leaves that the
// cursor has passed, so a short scan reads at most twice what it needs.
func (c *Cursor) readAhead(leaf ref) {
	c.leavesEntered++
	f := c.r.f
	if c.leavesEntered < 2 || c.leaves.find(leaf, 0) != nil || f.cache != nil && f.cache.has(f.tree, leaf) {
		return
	}
	parent := &c.path[1]
	c.leaves.load(f, childRefs(parent.buf, parent.i, min(c.leavesEntered, maxLeavesAhead)), 0)
}

// loadEntry decodes the entry at the cursor's position. It does not read a value that is stored
// outside the leaf.
func (c *Cursor) loadEntry() bool {
	f := &c.path[0]
	b := f.buf[le.Uint16(f.buf[headerSize+2*f.i:]):]
	if b[0] == formInline {
		n, m := int(le.Uint16(b[1:])), int(le.Uint16(b[3:]))
		c.key = b[inlineHead : inlineHead+n : inlineHead+n]
		c.value = b[inlineHead+n : inlineHead+n+m : inlineHead+n+m]
		c.valid = true
		c.valueLoaded = true
		return true
	}
	c.valid = false
	c.valueLoaded = false
	c.value = nil
	e := leafEntry(f.buf, f.i)
	c.key, c.err = c.r.f.fullKey(e.key, e.keyLen, e.blob)
	if c.err != nil {
		return false
	}
	c.valid = true
	return true
}

// begin resets the cursor and loads the root page. It returns false if the tree is empty or the
// read fails.
func (c *Cursor) begin() bool {
	c.valid = false
	c.err = nil
	c.leavesEntered = 0
	if len(c.path) == 0 {
		return false
	}
	return c.open(c.r.meta.root.ref, len(c.path)-1)
}

// First moves the cursor to the smallest key.
func (c *Cursor) First() bool {
	if !c.begin() {
		return false
	}
	c.path[len(c.path)-1].i = 0
	return c.descend(len(c.path)-1, false)
}

// Last moves the cursor to the largest key.
func (c *Cursor) Last() bool {
	if !c.begin() {
		return false
	}
	top := &c.path[len(c.path)-1]
	top.i = pageCount(top.buf) - 1
	return c.descend(len(c.path)-1, true)
}

// seek loads the path to the leaf that would contain key, and returns the index of the first entry
// in that leaf that is greater than or equal to key.
func (c *Cursor) seek(key string) (i int, ok bool) {
	if !c.begin() {
		return 0, false
	}
	for level := len(c.path) - 1; level > 0; level-- {
		f := &c.path[level]
		f.i, c.err = c.r.f.childAt(f.buf, key)
		if c.err != nil {
			return 0, false
		}
		if !c.open(branchChild(f.buf, f.i).ptr.ref, level-1) {
			return 0, false
		}
	}
	i, _, c.err = c.r.f.entryAt(c.path[0].buf, key)
	return i, c.err == nil
}

// SeekGE moves the cursor to the smallest key that is greater than or equal to key.
func (c *Cursor) SeekGE(key string) bool {
	i, ok := c.seek(key)
	if !ok {
		return false
	}
	c.path[0].i = i - 1
	return c.stepForward()
}

// SeekLT moves the cursor to the largest key that is less than key.
func (c *Cursor) SeekLT(key string) bool {
	i, ok := c.seek(key)
	if !ok {
		return false
	}
	c.path[0].i = i
	return c.stepBack()
}

// Next moves the cursor to the next key.
func (c *Cursor) Next() bool { return c.valid && c.stepForward() }

// Prev moves the cursor to the previous key.
func (c *Cursor) Prev() bool { return c.valid && c.stepBack() }

func (c *Cursor) stepForward() bool {
	for level := range c.path {
		if f := &c.path[level]; f.i+1 < pageCount(f.buf) {
			f.i++
			if level == 0 {
				return c.loadEntry()
			}
			return c.descend(level, false)
		}
	}
	c.valid = false
	return false
}

func (c *Cursor) stepBack() bool {
	for level := range c.path {
		if f := &c.path[level]; f.i > 0 {
			f.i--
			return c.descend(level, true)
		}
	}
	c.valid = false
	return false
}

// Valid reports whether the cursor is at an entry.
func (c *Cursor) Valid() bool { return c.valid }

// Err returns the error that stopped the iteration, if any.
func (c *Cursor) Err() error { return c.err }

// Key returns the current key. The cursor must be at an entry. The result is valid until the cursor
// moves.
func (c *Cursor) Key() []byte { return c.key }

// Value returns the current value, reading it from the file if necessary. The cursor must be at an
// entry. The result is valid until the cursor moves. If the read fails, Value returns nil and Err
// returns the error.
func (c *Cursor) Value() []byte {
	if c.valueLoaded || !c.valid {
		return c.value
	}
	c.valueLoaded = true
	e := leafEntry(c.path[0].buf, c.path[0].i)
	c.value = e.value
	if e.form != formInline {
		c.value, c.err = c.r.f.value(&e)
		if c.err != nil {
			c.valid = false
			c.value = nil
		}
	}
	return c.value
}

// Find returns a handle to the current value without reading a large value from the file. The
// cursor must be at an entry. The bytes of a small value are valid until the cursor moves.
func (c *Cursor) Find() Value {
	if c.valueLoaded {
		return ValueOf(c.value)
	}
	e := leafEntry(c.path[0].buf, c.path[0].i)
	return c.r.f.lazyValue(&e)
}

// ValueLen returns the length of the current value in bytes, without reading the file.
func (c *Cursor) ValueLen() int { return leafEntry(c.path[0].buf, c.path[0].i).valueLen }
