package tree

import (
	"math/bits"
	"slices"
)

// extent is a run of neighbouring pages.
type extent struct{ page, n uint32 }

// pendingExtent is an extent that checkpoint freedBy has freed, and that may not be reused yet.
type pendingExtent struct {
	extent
	freedBy uint64
}

// allocator knows which pages of the file are free. A page freed by checkpoint m may
// be used again when both meta slots durably hold checkpoints from m on, and no
// root older than m is read.
type allocator struct {
	end           uint32          // pages of the file, the two metas included
	avail         []uint64        // one bit per page that may be used
	availPages    uint64          // number of bits set in avail
	firstWord     int             // all words of avail before this index are zero
	runSearchWord int             // where findRun resumes if the lowest words have no run
	pending       []pendingExtent // freed but not yet reusable, ascending by freedBy
	pendingPages  uint64          // number of pages in pending
}

func (s *allocator) isAvailable(page uint32) bool {
	w := int(page / 64)
	return w < len(s.avail) && s.avail[w]&(1<<(page%64)) != 0
}

// add makes a page available. It returns false if the page was available already.
func (s *allocator) add(page uint32) bool {
	w := int(page / 64)
	for w >= len(s.avail) {
		s.avail = append(s.avail, 0)
	}
	if s.avail[w]&(1<<(page%64)) != 0 {
		return false
	}
	s.avail[w] |= 1 << (page % 64)
	s.availPages++
	s.firstWord = min(s.firstWord, w)
	return true
}

// markUsed removes pages from the available ones. It returns false if one isn't available.
func (s *allocator) markUsed(e extent) bool {
	for p := e.page; p < e.page+e.n; p++ {
		if !s.isAvailable(p) {
			return false
		}
		s.avail[p/64] &^= 1 << (p % 64)
		s.availPages--
	}
	return true
}

// free records pages that checkpoint ckpt has freed as pending.
func (s *allocator) free(e extent, ckpt uint64) {
	s.pending = append(s.pending, pendingExtent{e, ckpt})
	s.pendingPages += uint64(e.n)
}

// releasePending makes the pages available that checkpoints up to ckpt have freed. It returns
// false if a page is free twice.
func (s *allocator) releasePending(ckpt uint64) bool {
	k := 0
	for ; k < len(s.pending) && s.pending[k].freedBy <= ckpt; k++ {
		e := s.pending[k].extent
		for p := e.page; p < e.page+e.n; p++ {
			if !s.add(p) {
				return false
			}
		}
		s.pendingPages -= uint64(e.n)
	}
	s.pending = slices.Delete(s.pending, 0, k)
	return true
}

// allocate returns the lowest available page. If there is none it extends the file, and fresh is
// true.
func (s *allocator) allocate() (page uint32, fresh bool) {
	for ; s.firstWord < len(s.avail); s.firstWord++ {
		if w := s.avail[s.firstWord]; w != 0 {
			page = uint32(s.firstWord*64 + bits.TrailingZeros64(w))
			s.avail[s.firstWord] &= w - 1
			s.availPages--
			return page, false
		}
	}
	s.end++
	return s.end - 1, true
}

// anyBelow reports whether a page with a lower number than page is available.
func (s *allocator) anyBelow(page uint32) bool {
	for ; s.firstWord < len(s.avail); s.firstWord++ {
		if w := s.avail[s.firstWord]; w != 0 {
			return s.firstWord*64+bits.TrailingZeros64(w) < int(page)
		}
	}
	return false
}

// maxRunSearch bounds the words that are looked at for a run at a time.
const maxRunSearch = 1024

// allocateRun returns n neighbouring pages.
func (s *allocator) allocateRun(n uint32) (e extent, fresh bool) {
	if n == 1 {
		page, fresh := s.allocate()
		return extent{page, 1}, fresh
	}
	if page, ok := s.findRun(n, s.end); ok {
		s.markUsed(extent{page, n})
		return extent{page, n}, false
	}
	e = extent{s.end, n}
	s.end += n
	return e, true
}

// fitsBelow reports whether a blob of size bytes could be allocated before page below. It leaves
// all pages available.
func (s *allocator) fitsBelow(size int, below uint32) bool {
	var runs []extent
	for size > 0 {
		n := runPages(size)
		page, ok := s.findRun(uint32(n), below)
		if !ok {
			break
		}
		size -= runCapacity(n)
		runs = append(runs, extent{page, uint32(n)})
		s.markUsed(runs[len(runs)-1])
	}
	for _, e := range runs {
		for p := e.page; p < e.page+e.n; p++ {
			s.add(p)
		}
	}
	return size <= 0
}

// findRun looks for n consecutive available pages before page below: first among the lowest,
// then from where the last search stopped. So each search is bounded, yet small holes can't hide
// a large one for long.
func (s *allocator) findRun(n, below uint32) (uint32, bool) {
	if page, ok := s.runFrom(s.firstWord, n, below); ok {
		return page, true
	}
	const step = maxRunSearch - 1 // a run may begin in the last word
	if low := s.firstWord + step; s.runSearchWord < low || s.runSearchWord > int(below/64) {
		s.runSearchWord = low
	}
	page, ok := s.runFrom(s.runSearchWord, n, below)
	if !ok {
		s.runSearchWord += step
	}
	return page, ok
}

// runFrom looks for a run in the words from one on.
func (s *allocator) runFrom(from int, n, below uint32) (uint32, bool) {
	run := uint32(0)
	last := min(len(s.avail), from+maxRunSearch)
	for w := from; w < last; w++ {
		if s.avail[w] == 0 {
			run = 0
			continue
		}
		for p := uint32(w * 64); p < uint32(w*64+64); p++ {
			run++
			if !s.isAvailable(p) {
				run = 0
			}
			if run == n {
				return p + 1 - n, p < below
			}
		}
	}
	return 0, false
}

// tail returns how many available pages lie at the end of the file.
func (s *allocator) tail() uint32 {
	n := uint32(0)
	for n < s.end-firstPage && s.isAvailable(s.end-1-n) {
		n++
	}
	return n
}

// trimTail drops the available pages at the end of the file and returns their number, provided
// that they are at least minPages and a sixteenth of the file.
func (s *allocator) trimTail(minPages uint64) uint32 {
	n := s.tail()
	if n == 0 || uint64(n) < minPages || n < s.end/16 {
		return 0
	}
	s.markUsed(extent{s.end - n, n})
	s.end -= n
	s.avail = s.avail[:min(len(s.avail), int(s.end/64)+1)]
	return n
}

// runs returns the available pages as extents; false if there are more than limit.
func (s *allocator) runs(limit int) (out []extent, ok bool) {
	for w := s.firstWord; w < len(s.avail); w++ {
		for rest := s.avail[w]; rest != 0; {
			low := bits.TrailingZeros64(rest)
			n := bits.TrailingZeros64(^(rest >> low))
			rest &^= (1<<n - 1) << low
			page := uint32(w*64 + low)
			if k := len(out) - 1; k >= 0 && out[k].page+out[k].n == page && out[k].n < maxExtent-64 {
				out[k].n += uint32(n)
				continue
			}
			out = append(out, extent{page, uint32(n)})
			if len(out) > limit {
				return nil, false
			}
		}
	}
	return out, true
}

// maxExtent is one more than the longest extent that a word of the free list holds.
const maxExtent = 1 << 24

// clone copies what a checkpoint may change, so that it can be abandoned.
func (s *allocator) clone() allocator {
	c := *s
	c.avail = slices.Clone(s.avail)
	c.pending = slices.Clone(s.pending)
	return c
}

// coalesce sorts pages and joins neighbours.
func coalesce(all []extent) []extent {
	slices.SortFunc(all, func(a, b extent) int { return int(int64(a.page) - int64(b.page)) })
	out := all[:0]
	for _, e := range all {
		if k := len(out) - 1; k >= 0 && out[k].page+out[k].n == e.page && out[k].n+e.n < maxExtent {
			out[k].n += e.n
			continue
		}
		out = append(out, e)
	}
	return out
}
