package tree

import (
	"math/bits"
	"slices"
)

// extent is a range of n contiguous pages.
type extent struct{ page, n uint32 }

// pendingExtent is a range of pages that a checkpoint has freed, but that cannot be reused yet.
type pendingExtent struct {
	extent
	freedBy uint64
}

// allocator tracks the free pages of the file. A freed page becomes reusable once no older
// checkpoint can be read any more. Both meta slots must durably hold the checkpoint that freed the
// page, or a later one, and no reader may retain an older root.
type allocator struct {
	end           uint32          // total number of pages, including the file header
	avail         []uint64        // bitmap of reusable pages
	availPages    uint64          // number of bits set in avail
	firstWord     int             // index of the first word of the avail bitmap that may be non-zero
	runSearchWord int             // bitmap word at which the search for contiguous pages resumes
	pending       []pendingExtent // freed pages that are not yet reusable, oldest first
	pendingPages  uint64          // number of pages in pending
}

func (s *allocator) isAvailable(page uint32) bool {
	w := int(page / 64)
	return w < len(s.avail) && s.avail[w]&(1<<(page%64)) != 0
}

// add marks a page as available. It returns false if the page was already available.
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

// markUsed marks the pages of e as allocated. It returns false if any of them is not available.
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

// free records that checkpoint ckpt freed e. The pages cannot be reused until releasePending
// releases them.
func (s *allocator) free(e extent, ckpt uint64) {
	s.pending = append(s.pending, pendingExtent{e, ckpt})
	s.pendingPages += uint64(e.n)
}

// releasePending makes the pages freed by checkpoints up to and including ckpt available for reuse.
// It returns false if a page was freed twice.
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

// allocate allocates the lowest available page. If no page is available, it extends the file and
// returns fresh = true.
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

// anyBelow reports whether any page with a number less than page is available.
func (s *allocator) anyBelow(page uint32) bool {
	for ; s.firstWord < len(s.avail); s.firstWord++ {
		if w := s.avail[s.firstWord]; w != 0 {
			return s.firstWord*64+bits.TrailingZeros64(w) < int(page)
		}
	}
	return false
}

// maxRunSearch is the maximum number of bitmap words that one call to runFrom examines when it
// searches for contiguous pages.
const maxRunSearch = 1024

// allocateRun allocates n contiguous pages. It returns fresh = true if it had to extend the file.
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

// fitsBelow reports whether a blob of size bytes would fit in the free pages before the given page
// number. It does not allocate any pages.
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

// findRun searches for n contiguous available pages that precede the page number in the below
// argument. It makes two bounded searches, one from the lowest available page and one from where
// the previous search stopped. Repeated calls therefore find a large gap even if many small ones
// precede it.
func (s *allocator) findRun(n, below uint32) (uint32, bool) {
	if page, ok := s.runFrom(s.firstWord, n, below); ok {
		return page, true
	}
	const step = maxRunSearch - 1 // consecutive searches overlap because contiguous pages can span two bitmap words
	if low := s.firstWord + step; s.runSearchWord < low || s.runSearchWord > int(below/64) {
		s.runSearchWord = low
	}
	page, ok := s.runFrom(s.runSearchWord, n, below)
	if !ok {
		s.runSearchWord += step
	}
	return page, ok
}

// runFrom searches part of the bitmap for n contiguous available pages that precede the page number
// in the below argument. It examines at most maxRunSearch words, starting at the given index.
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

// nextGap returns the first page, not before from, at which n contiguous pages are available. If
// there is none, it returns the end of the bitmap and false. n must be at most 64.
func (s *allocator) nextGap(from, n uint32) (page uint32, found bool) {
	for w := max(int(from/64), s.firstWord); w < len(s.avail); w++ {
		var next uint64
		if w+1 < len(s.avail) {
			next = s.avail[w+1]
		}
		starts := s.avail[w]
		for k := uint32(1); k < n && starts != 0; k++ {
			starts &= s.avail[w]>>k | next<<(64-k)
		}
		if starts != 0 {
			return uint32(w*64 + bits.TrailingZeros64(starts)), true
		}
	}
	return uint32(len(s.avail) * 64), false
}

// tail returns the number of contiguous available pages at the end of the file.
func (s *allocator) tail() uint32 {
	n := uint32(0)
	for n < s.end-firstPage && s.isAvailable(s.end-1-n) {
		n++
	}
	return n
}

// trimTail removes the available pages at the end of the file from the allocator and returns their
// number. It does nothing if there are fewer than minPages of them, or if they make up less than a
// sixteenth of the file.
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

// runs returns the available pages as extents. It returns false if there are more than limit
// extents.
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

// maxExtent is the exclusive upper bound on the length of an extent, which the free list encodes in
// 24 bits.
const maxExtent = 1 << 24

// clone returns a deep copy of the allocator. A checkpoint modifies a copy so that it can be
// abandoned.
func (s *allocator) clone() allocator {
	c := *s
	c.avail = slices.Clone(s.avail)
	c.pending = slices.Clone(s.pending)
	return c
}

// coalesce sorts extents by page number and merges adjacent ones, in place.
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
