package tree

import (
	"fmt"
	"math/bits"
)

// The free list records the free pages and the unlinked subtrees whose pages are still to be freed.
// On disk, it is a linked list of pages that contain 64-bit words. Each checkpoint prepends a group
// of pages that holds either the complete state (a full group) or the changes since the previous
// group (an incremental group). The meta page points to the newest group, and a full group ends the
// list. A checkpoint that lowers the page count of the file always writes a full group, so the list
// never refers to pages past the end of the file.
//
//	+0 header (count = number of words) | +16 next ref 16 | +32 flags u8 (1: full) | +40 words u64
//
// The most significant byte of a word is its tag:
//
//	1  Freed extent (page 32, count 24). It was freed by the group's checkpoint, unless
//	   a word with tag 4 precedes it.
//	2  Allocated extent (page 32, count 24).
//	3  Number of raw words that follow and hold the bitmap of reusable pages (full groups only).
//	4  Checkpoint that freed the following extents, or 0 if they are reusable (full groups only).
//	5  Subtree to be freed (bit 8: overflow, bits 0-7: level). The next two words hold its page
//	   number and checksum, and its checkpoint. Every group lists all such subtrees.
//	6  Checkpoint up to which freed pages became reusable. It precedes the words with tag 2.
//	7  State of a pack (first page 32, packState 16). A state of 0 means that the pack is gone.
const (
	listHead   = 40
	chainWords = (PageSize - listHead) / 8
	fullFlag   = 1

	wordFreed     = 1
	wordAllocated = 2
	wordBits      = 3
	wordFreedBy   = 4
	wordToFree    = 5
	wordReusable  = 6
	wordPack      = 7
)

// subtree is the root of a deleted subtree whose pages have not been freed yet.
type subtree struct {
	ref
	level    int
	overflow bool // set if the subtree references a blob
}

// freeList is the in-memory form of the free list. It is built by replaying the on-disk records.
type freeList struct {
	allocator allocator
	packs     packTable
	toFree    []subtree
	chain     []ref // pages that store the free list, newest first
}

func (l *freeList) clone() freeList {
	return freeList{allocator: l.allocator.clone(), packs: l.packs, toFree: append([]subtree(nil), l.toFree...), chain: l.chain}
}

func word(tag, value uint64) uint64 { return tag<<56 | value }

func wordValue(w uint64) uint64 { return w & (1<<56 - 1) }

func extentWord(tag uint64, e extent) uint64 { return word(tag, uint64(e.n)<<32|uint64(e.page)) }

func wordExtent(w uint64) extent { return extent{page: uint32(w), n: uint32(w >> 32 & 0xffffff)} }

func extentWords(words []uint64, tag uint64, all []extent) []uint64 {
	for _, e := range all {
		words = append(words, extentWord(tag, e))
	}
	return words
}

// changeWords encodes an incremental update of the free list. The reusable argument is the latest
// checkpoint whose freed pages have become available. It is encoded first, followed by the
// allocated and freed extents.
func (l *freeList) changeWords(reusable uint64, allocated, freed []extent) []uint64 {
	words := extentWords([]uint64{word(wordReusable, reusable)}, wordAllocated, allocated)
	return l.packs.changeWords(l.toFreeWords(extentWords(words, wordFreed, freed)))
}

// fullWords encodes the complete state of the free list. It adds the given extents as freed by
// checkpoint ckpt.
func (l *freeList) fullWords(ckpt uint64, freed []extent) []uint64 {
	var words []uint64
	if runs, few := l.allocator.runs(len(l.allocator.avail)); few {
		words = extentWords([]uint64{word(wordFreedBy, 0)}, wordFreed, runs)
	} else {
		words = append([]uint64{word(wordBits, uint64(len(l.allocator.avail)))}, l.allocator.avail...)
	}
	freedBy := uint64(0)
	for _, p := range l.allocator.pending {
		if p.freedBy != freedBy {
			freedBy = p.freedBy
			words = append(words, word(wordFreedBy, freedBy))
		}
		words = append(words, extentWord(wordFreed, p.extent))
	}
	words = extentWords(append(words, word(wordFreedBy, ckpt)), wordFreed, freed)
	return l.packs.fullWords(l.toFreeWords(words))
}

func (l *freeList) toFreeWords(words []uint64) []uint64 {
	for _, t := range l.toFree {
		v := uint64(t.level)
		if t.overflow {
			v |= 1 << 8
		}
		words = append(words, word(wordToFree, v), uint64(t.crc)<<32|uint64(t.page), t.ckpt)
	}
	return words
}

// readFreeList reads the free list that m points to and replays its records from oldest to newest.
func (f *pageReader) readFreeList(m *metaPage) (*freeList, error) {
	l := &freeList{allocator: allocator{end: m.pages}}
	groups, err := f.readGroups(m, l)
	if err != nil {
		return nil, err
	}
	for k := len(groups) - 1; k >= 0; k-- {
		if reason := l.replay(groups[k], k == 0); reason != "" {
			return nil, fmt.Errorf("%w: free list of checkpoint %d: %s", ErrDamaged, groups[k].ckpt, reason)
		}
	}
	return l, nil
}

// group holds the free list words that were written by one checkpoint.
type group struct {
	ckpt  uint64
	words []uint64
}

func (f *pageReader) readGroups(m *metaPage, l *freeList) ([]group, error) {
	var groups []group
	buf := make([]byte, PageSize)
	for r := m.freeList; r.page != 0; {
		if len(l.chain) >= int(m.pages) {
			return nil, fmt.Errorf("%w: the free list contains a cycle", ErrDamaged)
		}
		if err := f.read(buf, r, kindFree, 0); err != nil {
			return nil, err
		}
		l.chain = append(l.chain, r)
		if k := len(groups); k == 0 || groups[k-1].ckpt != r.ckpt {
			groups = append(groups, group{ckpt: r.ckpt})
		}
		g := &groups[len(groups)-1]
		for i := range pageCount(buf) {
			g.words = append(g.words, le.Uint64(buf[listHead+8*i:]))
		}
		next := getRef(buf[16:])
		// Stop after the last page of a full copy of the free list, because it supersedes all older
		// records.
		if buf[32]&fullFlag != 0 && next.ckpt != r.ckpt {
			break
		}
		r = next
	}
	return groups, nil
}

// replay applies the records that one checkpoint wrote to the free list. The list of subtrees to be
// freed is read only if newest is true, because every checkpoint records it in full. It returns a
// description of the problem if g is invalid, and "" otherwise.
func (l *freeList) replay(g group, newest bool) string {
	freedBy := g.ckpt
	for k := 0; k < len(g.words); k++ {
		w := g.words[k]
		switch left := len(g.words) - k - 1; w >> 56 {
		case wordFreed, wordAllocated:
			if reason := l.replayExtent(w, freedBy); reason != "" {
				return reason
			}
		case wordBits:
			n := wordValue(w)
			if n > uint64(left) || !l.allocator.load(g.words[k+1:k+1+int(n)]) {
				return "invalid free page bitmap"
			}
			k += int(n)
		case wordReusable:
			if !l.allocator.releasePending(wordValue(w)) {
				return "page freed twice"
			}
		case wordFreedBy:
			freedBy = wordValue(w)
		case wordPack:
			page := uint32(w)
			state := packState(w >> 32)
			if page < firstPage || !state.valid() || uint64(page)+uint64(max(state.pages(), 1)) > uint64(l.allocator.end) {
				return "invalid pack"
			}
			l.packs.load(page, state)
		case wordToFree:
			if left < 2 {
				return "truncated subtree record"
			}
			if newest {
				l.toFree = append(l.toFree, subtree{ref: ref{page: uint32(g.words[k+1]), crc: uint32(g.words[k+1] >> 32),
					ckpt: g.words[k+2]}, level: int(w & 0xff), overflow: w>>8&1 != 0})
			}
			k += 2
		default:
			return "unknown record type"
		}
	}
	return ""
}

// replayExtent applies a word that records a freed or allocated extent. It returns a description of
// the problem if the word is invalid, and "" otherwise.
func (l *freeList) replayExtent(w, freedBy uint64) string {
	e := wordExtent(w)
	switch {
	case e.page < firstPage || e.n == 0 || uint64(e.page)+uint64(e.n) > uint64(l.allocator.end):
		return "page range out of bounds"
	case w>>56 == wordAllocated && !l.allocator.markUsed(e):
		return "allocated pages were not free"
	case w>>56 == wordAllocated:
	case freedBy > 0:
		l.allocator.free(e, freedBy)
	default:
		for p := e.page; p < e.page+e.n; p++ {
			if !l.allocator.add(p) {
				return "page freed twice"
			}
		}
	}
	return ""
}

// load replaces the bitmap of available pages with words. It returns false if the bitmap marks a
// meta page or a page past the end of the file as available.
func (s *allocator) load(words []uint64) bool {
	if len(words) > int(s.end/64)+1 {
		return false
	}
	s.avail = append(s.avail[:0], words...)
	s.availPages = 0
	s.firstWord = 0
	for _, w := range words {
		s.availPages += uint64(bits.OnesCount64(w))
	}
	for p := s.end; int(p/64) < len(words); p++ {
		if s.isAvailable(p) {
			return false
		}
	}
	return !s.isAvailable(0) && !s.isAvailable(1)
}

// freeListWriter holds the state for writing the free list pages of one checkpoint. The pages are
// written in reverse order, because each page contains the checksum of its successor.
type freeListWriter struct {
	pages []uint32
	words []uint64
	full  bool
	next  ref
	chain []ref // pages written so far, in reverse list order
}

// composeFreeList decides whether to write the full free list or an incremental update, and encodes
// it. The encoding must record the allocation of its own pages, so those pages are allocated first,
// using an upper bound on the size.
func (c *Checkpoint) composeFreeList() {
	w := &c.w
	l := &c.freeList
	w.allocated = coalesce(w.allocated)
	freed := coalesce(w.freed)
	c.trimmedPages = l.allocator.trimTail(c.t.vacuumPages / minTrimDivisor)
	change := len(w.allocated) + len(freed) + 3*len(l.toFree) + 1 + len(l.packs.changedPages)
	avail := len(l.allocator.avail) + 1
	if runs, few := l.allocator.runs(avail); few {
		avail = len(runs) + 1
	}
	all := avail + 2*len(l.allocator.pending) + 1 + len(freed) + 3*len(l.toFree) + l.packs.packs
	fullPages := listPages(all)
	out := &c.group
	out.full = c.trimmedPages > 0 || len(l.chain) == 0 || fullPages <= listPages(change) || len(l.chain) > 4+2*fullPages || c.mustMoveFreeList()
	need := change
	if out.full {
		for _, r := range l.chain {
			freed = append(freed, extent{r.page, 1})
		}
		need = all + len(l.chain)
		freed = coalesce(freed)
		l.chain = nil
	} else if len(l.chain) > 0 {
		out.next = l.chain[0]
	}
	for range listPages(need) {
		out.pages = append(out.pages, w.allocate())
	}
	w.allocated = coalesce(w.allocated)
	w.freed = freed
	if out.full {
		out.words = l.fullWords(c.meta.ckpt, freed)
	} else {
		out.words = l.changeWords(c.reusableThrough, w.allocated, freed)
	}
	if len(out.words) > len(out.pages)*chainWords {
		assertf("%d free list words do not fit in %d pages", len(out.words), len(out.pages))
	}
}

// mustMoveFreeList reports whether the free list occupies a page in the part of the file that
// vacuum is trying to truncate.
func (c *Checkpoint) mustMoveFreeList() bool {
	for _, r := range c.freeList.chain {
		if c.merge.mover != nil && r.page >= c.merge.mover.tailStart {
			return true
		}
	}
	return false
}

// listPages returns the number of pages needed to store the given number of 64-bit free list words.
// It reserves one extra word per page to record the allocation of that page.
func listPages(words int) int { return 1 + (words+2)/(chainWords-1) }

// writePage writes one page of the group. Successive calls write the pages from last to first.
func (g *freeListWriter) writePage(w *writer) error {
	i := len(g.pages) - 1
	part := g.words[min(i*chainWords, len(g.words)):]
	buf, err := w.buffer(g.pages[i], 1)
	if err != nil {
		return err
	}
	setHeader(buf, kindFree, 0, len(part), g.pages[i], w.ckpt)
	g.next.put(buf[16:])
	if g.full {
		buf[32] = fullFlag
	}
	for k, word := range part {
		le.PutUint64(buf[listHead+8*k:], word)
	}
	g.next = ref{page: g.pages[i], crc: checksum(buf), ckpt: w.ckpt}
	g.chain = append(g.chain, g.next)
	g.pages = g.pages[:i]
	g.words = g.words[:len(g.words)-len(part)]
	return nil
}
