package tree

// DefaultVacuumPages is the default value of Options.VacuumPages.
const DefaultVacuumPages = 1024

// These constants bound the maintenance work in one checkpoint. Vacuum moves about moveBudget pages
// at most, and about freeBudget page ranges of deleted subtrees are freed at most. The search
// for packed values ends when it has read searchBudget leaves and values.
const (
	moveBudget   = 2048
	searchBudget = 4096
	freeBudget   = 16384
)

// minTrimDivisor sets the smallest worthwhile truncation of the file, which is Options.VacuumPages
// / minTrimDivisor pages (16 pages by default).
const minTrimDivisor = 64

// mover holds the vacuum state of one checkpoint. Vacuum moves pages from the tail of the file to
// free pages with lower numbers, so that the file can be truncated.
type mover struct {
	tailStart  uint32         // first page of the region that vacuum is emptying
	budget     int            // remaining number of pages that may be moved
	startAt    vacuumPosition // position at which the previous checkpoint stopped
	resumeAt   vacuumPosition // position for the next checkpoint, or zero after a complete pass
	ended      bool
	movedValue bool // set if a blob or a packed value was moved

	// The search for packed values (see window.go) runs ahead of the traversal that moves pages. The
	// next checkpoint resumes at the earlier of their two positions.
	searchBudget    int
	searchStopped   bool
	searchStoppedAt vacuumPosition
}

// vacuumPosition is a position in a vacuum pass, which traverses the first tree and then the
// second.
type vacuumPosition struct {
	inSecond bool
	key      string
}

func (p vacuumPosition) before(q vacuumPosition) bool {
	if p.inSecond != q.inSecond {
		return q.inSecond
	}
	return p.key < q.key
}

// visited reports whether the current vacuum pass has already processed all keys below hi, in an
// earlier checkpoint. The inSecond argument selects the tree.
func (v *mover) visited(inSecond bool, hi Bound) bool {
	if inSecond != v.startAt.inSecond {
		return v.startAt.inSecond
	}
	return hi.Some && hi.Key <= v.startAt.key
}

// mustMove reports whether vacuum needs the subtree to be rewritten. As a side effect, it suspends
// the vacuum until the next checkpoint if the budget is exhausted. It also does so if no free page
// precedes the tail of the file, because moving more pages would then grow the file.
func (m *merge) mustMove(ptr pointer, level int, sep separator, hi Bound) bool {
	v := m.mover
	if v == nil || v.ended || v.visited(m.inSecond, hi) {
		return false
	}
	at := vacuumPosition{m.inSecond, string(sep.key)}
	if v.budget <= 0 || !m.w.allocator.anyBelow(v.tailStart) || v.searchStopped && !at.before(v.searchStoppedAt) {
		v.resumeAt = at
		v.ended = true
		return false
	}
	if ptr.page >= v.tailStart {
		v.budget--
		return true
	}
	// Always rewrite branches at level 2 and above. There are so few of them that it is not worth
	// reading them twice to check whether they need to move.
	return level >= 2 || (level == 1 || ptr.overflow) && m.refersToTail(ptr, level)
}

// refersToTail reports whether a leaf or a level 1 branch refers to a page in the tail of the file,
// which vacuum is emptying. It returns true after a read error, so that the merge opens the page
// and reports the error.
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

// lastRun returns the range of contiguous pages of a blob that is closest to the end of the file.
func (m *merge) lastRun(r blobRef) (last extent, err error) {
	err = m.f.runsOf(r, func(page uint32, n int) {
		if page > last.page {
			last = extent{page, uint32(n)}
		}
	})
	return last, err
}

// inTail reports whether any part of a blob is in the tail of the file, which vacuum is emptying.
func (m *merge) inTail(r blobRef) (bool, error) {
	last, err := m.lastRun(r)
	return last.page+last.n > m.mover.tailStart, err
}

// moveBlob relocates an entry's blob if it extends into the tail of the file, and then adds the
// entry to the builder. To guarantee progress, it moves the blob only if the whole blob fits in
// free pages before its current last range of pages.
func (m *merge) moveBlob(e *entry, c leafCell) (moved bool, err error) {
	if m.mover == nil || !e.blob.valid() {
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
	m.mover.movedValue = true
	l := &m.builder.leaf
	from := len(l.data)
	relocated := *e
	relocated.blob = ref
	l.data = appendLarge(l.data, key, &relocated)
	l.add(from, c)
	if err := m.freeBlob(e.blob); err != nil {
		return false, err
	}
	return true, m.builder.spill()
}

// moveSep relocates a separator's blob if it extends into the tail of the file. The move is not
// charged to the vacuum budget.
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

// unlink removes a subtree from the tree. A leaf without blobs is freed immediately. Any other
// subtree must be read to find its pages, so it is queued to be freed later.
func (m *merge) unlink(ptr pointer, level int) {
	if level == 0 && !ptr.overflow {
		m.w.free(ptr.page, 1)
		return
	}
	m.freeList.toFree = append(m.freeList.toFree, subtree{ref: ptr.ref, level: level, overflow: ptr.overflow})
}

// freeNext frees the root page and values of the most recently unlinked subtree, and unlinks its
// children. It returns the number of extents and slots freed.
func (m *merge) freeNext() (int, error) {
	l := m.freeList
	t := l.toFree[len(l.toFree)-1]
	l.toFree = l.toFree[:len(l.toFree)-1]
	m.pagesRead++
	if _, err := m.leaves.copyTo(m.f, m.page, t.ref, t.level); err != nil {
		return 0, err
	}
	before := len(m.w.freed)
	slots := 0
	m.w.free(t.page, 1)
	var leaves []ref
	for i := range pageCount(m.page) {
		var e entry
		if t.level == 0 {
			e = leafEntry(m.page, i)
		} else {
			c := branchChild(m.page, i)
			e.blob = c.blob
			m.unlink(c.ptr, t.level-1)
			if t.level == 1 && c.ptr.overflow {
				leaves = append(leaves, c.ptr.ref)
			}
		}
		if e.slot.valid() {
			slots++
		}
		if err := m.freeValue(&e); err != nil {
			return 0, err
		}
	}
	if len(leaves) > 0 {
		m.leaves.load(m.f, leaves, 0)
	}
	return len(m.w.freed) - before + slots, nil
}
