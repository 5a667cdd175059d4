package tree

// DefaultVacuumPages is Options.VacuumPages where it isn't set.
const DefaultVacuumPages = 1024

// Limits of what one checkpoint does beside its changes, in pages.
const (
	moveBudget = 2048
	freeBudget = 16384
)

// minTrimDivisor sets the smallest trim of the file: Options.VacuumPages divided by it, 16 pages
// by default.
const minTrimDivisor = 64

// mover is the state of vacuum within one checkpoint. Vacuum moves pages from the tail of the
// file to lower free pages, so that the tail can be cut off.
type mover struct {
	tailStart uint32      // pages from here on are moved
	budget    int         // how many more pages may be moved
	startAt   vacuumPlace // earlier checkpoints have visited what lies before it
	resumeAt  vacuumPlace // the next checkpoint's startAt; zero after a complete pass
	ended     bool
	movedBlob bool // a blob lies further down now
}

// vacuumPlace is a place in a pass of vacuum, which walks the first tree and then the second.
type vacuumPlace struct {
	inSecond bool
	key      string
}

func (p vacuumPlace) before(q vacuumPlace) bool {
	if p.inSecond != q.inSecond {
		return q.inSecond
	}
	return p.key < q.key
}

// visited reports whether earlier checkpoints of this pass have seen all keys of a tree below hi.
func (v *mover) visited(inSecond bool, hi Bound) bool {
	if inSecond != v.startAt.inSecond {
		return v.startAt.inSecond
	}
	return hi.Some && hi.Key <= v.startAt.key
}

// mustMove reports whether vacuum needs the subtree to be rewritten. It ends this checkpoint's
// vacuum when the budget is spent, or when no page before the tail is available, since moving on
// would make the file longer.
func (m *merge) mustMove(ptr pointer, level int, sep separator, hi Bound) bool {
	v := m.mover
	if v == nil || v.ended || v.visited(m.inSecond, hi) {
		return false
	}
	if v.budget <= 0 || !m.w.allocator.anyBelow(v.tailStart) {
		v.resumeAt = vacuumPlace{m.inSecond, string(sep.key)}
		v.ended = true
		return false
	}
	if ptr.page >= v.tailStart {
		v.budget--
		return true
	}
	// Branches two levels up are few: it is not worth reading them twice.
	return level >= 2 || (level == 1 || ptr.overflow) && m.refersToTail(ptr, level)
}

// refersToTail reports whether a leaf, or a branch just above the leaves, refers to a page in
// the tail. It returns true after a read error, so that the merge opens the page and reports the
// error.
func (m *merge) refersToTail(ptr pointer, level int) bool {
	m.pagesRead++
	p, err := m.f.load(ptr.ref, nodeKind(level), level)
	if err != nil {
		return true
	}
	defer m.f.unpin(p)
	for i := range pageCount(p.buf) {
		var blob blobRef
		if level == 0 {
			blob = leafEntry(p.buf, i).blob
		} else {
			c := branchChild(p.buf, i)
			blob = c.blob
			if c.ptr.page >= m.mover.tailStart || c.ptr.overflow && m.refersToTail(c.ptr, 0) {
				return true
			}
		}
		if blob.valid() {
			if high, err := m.inTail(blob); high || err != nil {
				return true
			}
		}
	}
	return false
}

// lastRun returns the part of a blob that lies highest.
func (m *merge) lastRun(r blobRef) (last extent, err error) {
	err = m.f.runsOf(r, func(page uint32, n int) {
		if page > last.page {
			last = extent{page, uint32(n)}
		}
	})
	return last, err
}

// inTail reports whether a part of a blob lies in the tail.
func (m *merge) inTail(r blobRef) (bool, error) {
	last, err := m.lastRun(r)
	return last.page+last.n > m.mover.tailStart, err
}

// moveBlob rewrites an entry's blob that reaches into the tail, and adds the entry. It does so
// only if the whole blob fits before its present last run, so that no blob is moved for ever.
func (m *merge) moveBlob(e *entry, c leafCell) (moved bool, err error) {
	if m.mover == nil {
		return false, nil
	}
	last, err := m.lastRun(e.blob)
	if err != nil || last.page+last.n <= m.mover.tailStart || !m.w.allocator.fitsBelow(e.keyLen-len(e.key)+e.valueLen, last.page) {
		return false, err
	}
	rest := e.keyLen - len(e.key)
	data, err := m.f.readBlob(e.blob, rest+e.valueLen, true)
	if err != nil {
		return false, err
	}
	key := string(e.key) + string(data[:rest])
	ref, err := m.builder.writeBlob(key, data[rest:])
	if err != nil {
		return false, err
	}
	m.mover.budget -= 1 + len(data)/PageSize
	m.mover.movedBlob = true
	l := &m.builder.leaf
	from := len(l.data)
	l.data = appendLarge(l.data, key, e.valueLen, e.digest, ref)
	l.add(from, c)
	if err := m.freeBlob(e.blob); err != nil {
		return false, err
	}
	return true, m.builder.spill()
}

// moveSep rewrites a separator's blob that reaches into the tail, regardless of the budget.
func (m *merge) moveSep(s separator) (separator, error) {
	if m.mover == nil || !s.blob.valid() {
		return s, nil
	}
	high, err := m.inTail(s.blob)
	if !high || err != nil {
		return s, err
	}
	ref, err := m.builder.writeBlob(string(s.key), nil)
	if err != nil {
		return s, err
	}
	return separator{key: s.key, blob: ref}, m.freeBlob(s.blob)
}

// unlink takes a subtree out of the tree. It is walked later, unless freeing it
// needs no reading.
func (m *merge) unlink(ptr pointer, level int) {
	if level == 0 && !ptr.overflow {
		m.w.free(ptr.page, 1)
		return
	}
	m.freeList.toFree = append(m.freeList.toFree, subtree{ref: ptr.ref, level: level, overflow: ptr.overflow})
}

// freeNext frees the root of the last unlinked subtree and puts what hangs below it
// on the list. It returns how many pages that were.
func (m *merge) freeNext() (int, error) {
	l := m.freeList
	t := l.toFree[len(l.toFree)-1]
	l.toFree = l.toFree[:len(l.toFree)-1]
	m.pagesRead++
	if _, err := m.f.copyTo(m.page, t.ref, nodeKind(t.level), t.level); err != nil {
		return 0, err
	}
	before := len(m.w.freed)
	m.w.free(t.page, 1)
	for i := range pageCount(m.page) {
		var blob blobRef
		if t.level == 0 {
			blob = leafEntry(m.page, i).blob
		} else {
			c := branchChild(m.page, i)
			blob = c.blob
			m.unlink(c.ptr, t.level-1)
		}
		if blob.valid() {
			if err := m.freeBlob(blob); err != nil {
				return 0, err
			}
		}
	}
	return len(m.w.freed) - before, nil
}
