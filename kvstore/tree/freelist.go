package tree

import (
	"fmt"
	"math/bits"
)

// The free list says which pages are free, and which subtrees wait to be walked. A
// checkpoint writes a group of pages: either all there is to say (full), or what
// changed since the group before it. The first page of a group is the one that the
// meta points to; each page points to the next one, the last one of a group to the
// first of the group before; a full group ends the chain. Every cut of the file's end
// comes with a full group, so a chain never names pages behind the end.
//
//	+0 header (count: words here) | +16 next ref 16 | +32 flags u8 (1: full) | +40 words u64
//
// The highest byte of a word says what it is:
//
//	1  freed by this checkpoint, or by that of a word 4 before: page 32, count 24
//	2  allocated: page 32, count 24
//	3  followed by as many raw words: a bit per page that may be used (full groups only)
//	4  the checkpoint that freed what follows (full groups only); 0: it may be used
//	5  a subtree to be freed: bits 8.. overflow, 0..7 level; two words follow, page and
//	   checksum, checkpoint. Every group has the whole list of these.
//	6  what checkpoints through that one freed became available, before the words 2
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
)

// subtree is an unlinked page with all below it.
type subtree struct {
	ref
	level    int
	overflow bool // blobs hang below it
}

// freeList is the free list in memory: the result of replaying its groups.
type freeList struct {
	allocator allocator
	toFree    []subtree
	chain     []ref // pages of the groups, newest first
}

func (l *freeList) clone() freeList {
	return freeList{allocator: l.allocator.clone(), toFree: append([]subtree(nil), l.toFree...), chain: l.chain}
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

// changeWords encodes an incremental group: the pages that a checkpoint allocated and freed,
// after those freed up to checkpoint reusable had become available.
func (l *freeList) changeWords(reusable uint64, allocated, freed []extent) []uint64 {
	words := extentWords([]uint64{word(wordReusable, reusable)}, wordAllocated, allocated)
	return l.toFreeWords(extentWords(words, wordFreed, freed))
}

// fullWords encodes a full group; freed are the pages that checkpoint ckpt freed.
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
	return l.toFreeWords(extentWords(append(words, word(wordFreedBy, ckpt)), wordFreed, freed))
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

// readFreeList follows the chain from the newest group.
func (f *pageReader) readFreeList(m *metaPage) (*freeList, error) {
	l := &freeList{allocator: allocator{end: m.pages}}
	groups, err := f.readGroups(m, l)
	if err != nil {
		return nil, err
	}
	for k := len(groups) - 1; k >= 0; k-- {
		if reason := l.replay(groups[k], k == 0); reason != "" {
			return nil, fmt.Errorf("%w: lists of checkpoint %d: %s", ErrDamaged, groups[k].ckpt, reason)
		}
	}
	return l, nil
}

// group is the words that one checkpoint wrote.
type group struct {
	ckpt  uint64
	words []uint64
}

func (f *pageReader) readGroups(m *metaPage, l *freeList) ([]group, error) {
	var groups []group
	buf := make([]byte, PageSize)
	for r := m.freeList; r.page != 0; {
		if len(l.chain) >= int(m.pages) {
			return nil, fmt.Errorf("%w: the chain of lists is endless", ErrDamaged)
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
		if buf[32]&fullFlag != 0 && next.ckpt != r.ckpt { // the last page of a full group
			break
		}
		r = next
	}
	return groups, nil
}

// replay applies a group. Only the newest group's subtrees are kept. It returns the reason why
// the group is invalid, or "".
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
				return "free pages that can't be"
			}
			k += int(n)
		case wordReusable:
			if !l.allocator.releasePending(wordValue(w)) {
				return "a page is free twice"
			}
		case wordFreedBy:
			freedBy = wordValue(w)
		case wordToFree:
			if left < 2 {
				return "cut off"
			}
			if newest {
				l.toFree = append(l.toFree, subtree{ref: ref{page: uint32(g.words[k+1]), crc: uint32(g.words[k+1] >> 32),
					ckpt: g.words[k+2]}, level: int(w & 0xff), overflow: w>>8&1 != 0})
			}
			k += 2
		default:
			return "a word of an unknown kind"
		}
	}
	return ""
}

// replayExtent applies a word about neighbouring pages.
func (l *freeList) replayExtent(w, freedBy uint64) string {
	e := wordExtent(w)
	switch {
	case e.page < firstPage || e.n == 0 || uint64(e.page)+uint64(e.n) > uint64(l.allocator.end):
		return "pages that can't be"
	case w>>56 == wordAllocated && !l.allocator.markUsed(e):
		return "taken pages that were not free"
	case w>>56 == wordAllocated:
	case freedBy > 0:
		l.allocator.free(e, freedBy)
	default:
		for p := e.page; p < e.page+e.n; p++ {
			if !l.allocator.add(p) {
				return "a page is free twice"
			}
		}
	}
	return ""
}

// load sets the bitmap of available pages from a full group. It returns false if the bitmap is
// invalid.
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

// freeListWriter writes a group, a page at a time, from the last page: each points to
// the next one.
type freeListWriter struct {
	pages []uint32
	words []uint64
	full  bool
	next  ref
	chain []ref // written pages, last first
}

// composeFreeList chooses between a full and an incremental group, and encodes it. The group
// must record the allocation of its own pages, so those are allocated first, by an upper bound.
func (c *Checkpoint) composeFreeList() {
	w := &c.w
	l := &c.freeList
	w.allocated = coalesce(w.allocated)
	freed := coalesce(w.freed)
	c.trimmedPages = l.allocator.trimTail(c.t.vacuumPages / minTrimDivisor)
	change := len(w.allocated) + len(freed) + 3*len(l.toFree) + 1
	avail := len(l.allocator.avail) + 1
	if runs, few := l.allocator.runs(avail); few {
		avail = len(runs) + 1
	}
	all := avail + 2*len(l.allocator.pending) + 1 + len(freed) + 3*len(l.toFree)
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
		assertf("%d words of lists on %d pages", len(out.words), len(out.pages))
	}
}

// mustMoveFreeList reports whether a page of the free list lies in the tail that vacuum is
// emptying.
func (c *Checkpoint) mustMoveFreeList() bool {
	for _, r := range c.freeList.chain {
		if c.merge.mover != nil && r.page >= c.merge.mover.tailStart {
			return true
		}
	}
	return false
}

// listPages returns how many pages hold that many words, plus a word for each page's own
// allocation.
func listPages(words int) int { return 1 + (words+2)/(chainWords-1) }

// writeGroupPage writes the last page of the group that isn't written yet.
func (c *Checkpoint) writeGroupPage() error {
	g := &c.group
	i := len(g.pages) - 1
	part := g.words[min(i*chainWords, len(g.words)):]
	buf, err := c.w.buffer(g.pages[i], 1)
	if err != nil {
		return err
	}
	setHeader(buf, kindFree, 0, len(part), g.pages[i], c.meta.ckpt)
	g.next.put(buf[16:])
	if g.full {
		buf[32] = fullFlag
	}
	for k, word := range part {
		le.PutUint64(buf[listHead+8*k:], word)
	}
	g.next = ref{page: g.pages[i], crc: checksum(buf), ckpt: c.meta.ckpt}
	g.chain = append(g.chain, g.next)
	g.pages = g.pages[:i]
	g.words = g.words[:len(g.words)-len(part)]
	return nil
}
