package tree

import (
	"fmt"
	"slices"
)

// A pack is a range of up to maxPackPages contiguous pages that several values share. It has no
// header. Each value occupies a slot, whose position and checksum are in the value's leaf cell.
//
// A pack is written once and never modified, because a torn write would otherwise damage values that
// a durable checkpoint refers to. Its pages are freed when its last value is released. To keep one
// surviving value from holding on to a whole pack, checkpoints relocate the values of sparse packs
// (see window.go).
const (
	maxPackPages = 8
	// maxPackedValue is the length of the largest value that is stored in a pack. A larger value
	// wastes less space in the last page of a blob than it would in a pack that has lost values.
	maxPackedValue = 2 * PageSize
	// packUnit is the alignment of the slots, in bytes.
	packUnit  = 16
	pageUnits = PageSize / packUnit
	// sparsePercent is the utilization at or below which a pack that has lost values is sparse. A
	// higher threshold makes the file smaller and the checkpoints write more.
	sparsePercent = 70
)

// slot is the location of a value in a pack. The zero value refers to no pack.
type slot struct {
	page   uint32 // first page of the pack
	offset uint16 // in bytes, from the start of the pack
	crc    uint32 // checksum of the value
}

const slotSize = 10

func (s slot) valid() bool { return s.page != 0 }

func (s slot) fileOffset() int64 { return pageOffset(s.page) + int64(s.offset) }

func (s slot) put(b []byte) {
	le.PutUint32(b, s.page)
	le.PutUint16(b[4:], s.offset)
	le.PutUint32(b[6:], s.crc)
}

func getSlot(b []byte) slot {
	return slot{page: le.Uint32(b), offset: le.Uint16(b[4:]), crc: le.Uint32(b[6:])}
}

func (s slot) verify(value []byte) error {
	if checksum(value) != s.crc {
		return fmt.Errorf("%w: page %d (pack): checksum mismatch in the value at offset %d", ErrDamaged, s.page, s.offset)
	}
	return nil
}

// isPackable reports whether a file with Meta.Packed stores the value of an entry in a pack.
func isPackable(key string, value []byte) bool {
	return !isInline(key, value) && len(key) <= maxInlineKey && len(value) <= maxPackedValue
}

// unitsOf returns the size of the slot for a value of the given length, in units of packUnit.
func unitsOf(length int) int { return (length + packUnit - 1) / packUnit }

// packState describes a pack, or is zero if there is none. Bits 0 to 11 hold the units that are in
// use, bits 12 to 14 the number of pages minus 1, and bit 15 is set once a value has been released.
type packState uint16

const (
	packUnitsMask = 1<<12 - 1
	packThinned   = 1 << 15
)

func newPackState(pages, units int) packState { return packState((pages-1)<<12 | units) }

func (s packState) units() int { return int(s & packUnitsMask) }

func (s packState) pages() int {
	if s == 0 {
		return 0
	}
	return int(s>>12&(maxPackPages-1)) + 1
}

func (s packState) valid() bool { return s == 0 || s.units() > 0 && s.units() <= s.pages()*pageUnits }

// sparse reports whether the values of the pack should be relocated. A pack that has lost no value is
// never sparse, even if it is poorly filled. Otherwise its values could be relocated for ever.
func (s packState) sparse() bool {
	return s&packThinned != 0 && s.units()*100 <= s.pages()*pageUnits*sparsePercent
}

// reclaimableUnits returns the space that relocating the values of a sparse pack would gain.
func (s packState) reclaimableUnits() int64 {
	if !s.sparse() {
		return 0
	}
	return int64(s.pages()*pageUnits - s.units())
}

// packTable holds the state of every pack. It is part of the free list.
//
// The table takes two bytes per page of the file, which is too much to copy for each checkpoint. A
// checkpoint therefore shares the states with the tree, collects its changes separately, and commits
// them once it is durable. Only the running checkpoint accesses the states.
type packTable struct {
	states       []packState // indexed by the first page of a pack
	changes      map[uint32]packState
	changedPages []uint32 // the keys of changes

	packs            int   // number of packs, including the changes
	reclaimableUnits int64 // sum over all packs, including the changes
}

func (t *packTable) get(page uint32) packState {
	if state, changed := t.changes[page]; changed {
		return state
	}
	if int(page) < len(t.states) {
		return t.states[page]
	}
	return 0
}

func (t *packTable) set(page uint32, state packState) {
	t.updateTotals(t.get(page), state)
	if t.changes == nil {
		t.changes = map[uint32]packState{}
	}
	if _, changed := t.changes[page]; !changed {
		t.changedPages = append(t.changedPages, page)
	}
	t.changes[page] = state
}

func (t *packTable) updateTotals(old, state packState) {
	if old != 0 {
		t.packs--
	}
	if state != 0 {
		t.packs++
	}
	t.reclaimableUnits += state.reclaimableUnits() - old.reclaimableUnits()
}

// commit applies the changes to the shared states.
func (t *packTable) commit() {
	for _, page := range t.changedPages {
		t.store(page, t.changes[page])
	}
	t.changes = nil
	t.changedPages = nil
}

func (t *packTable) store(page uint32, state packState) {
	if missing := int(page) + 1 - len(t.states); missing > 0 {
		t.states = append(t.states, make([]packState, missing)...)
	}
	t.states[page] = state
}

// load sets the state of a pack while the free list is being read.
func (t *packTable) load(page uint32, state packState) {
	t.updateTotals(t.get(page), state)
	t.store(page, state)
}

func packWord(page uint32, state packState) uint64 {
	return word(wordPack, uint64(state)<<32|uint64(page))
}

// changeWords appends the free list words for the packs that have changed.
func (t *packTable) changeWords(words []uint64) []uint64 {
	for _, page := range t.changedPages {
		words = append(words, packWord(page, t.changes[page]))
	}
	return words
}

// fullWords appends one free list word for each pack.
func (t *packTable) fullWords(words []uint64) []uint64 {
	words = slices.Grow(words, t.packs)
	for page, state := range t.states {
		if state == 0 {
			continue
		}
		if _, changed := t.changes[uint32(page)]; !changed {
			words = append(words, packWord(uint32(page), state))
		}
	}
	for _, page := range t.changedPages {
		if state := t.changes[page]; state != 0 {
			words = append(words, packWord(page, state))
		}
	}
	return words
}

// release records that the value of the given length in slot s is no longer used. It frees the pack
// if that was its last value.
func (w *writer) release(s slot, length int) error {
	state := w.packs.get(s.page)
	left := state.units() - unitsOf(length)
	switch {
	case left < 0:
		return fmt.Errorf("%w: page %d (pack): a value of %d bytes is missing from the free list's record of the pack", ErrDamaged, s.page, length)
	case left == 0:
		w.free(s.page, state.pages())
		w.packs.set(s.page, 0)
	default:
		w.packs.set(s.page, newPackState(state.pages(), left)|packThinned)
	}
	return nil
}

// packItem is a value that is to be stored in a pack.
type packItem struct {
	value []byte
	slot  *slot // receives the location
	// below is the page before which the pack must end, or 0 if the pack may be anywhere.
	below uint32
}

func (i packItem) units() int { return unitsOf(len(i.value)) }

func pagesFor(units int) int { return (units + pageUnits - 1) / pageUnits }

// writePacks stores the values in new packs. An item with an upper bound on its location is skipped,
// and its slot remains zero, if there is no space below that bound.
func (w *writer) writePacks(items []packItem) error {
	for _, group := range groupItems(items) {
		written, err := w.writePack(group)
		// If there is no gap for the whole group, smaller gaps may still hold single values.
		for i := 0; !written && err == nil && i < len(group); i++ {
			_, err = w.writePack(group[i : i+1])
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// writePack writes one pack. It returns false if there is no space below the bounds of the items.
func (w *writer) writePack(group []packItem) (written bool, err error) {
	units := 0
	below := uint32(0)
	for _, item := range group {
		units += item.units()
		if below == 0 || item.below != 0 && item.below < below {
			below = item.below
		}
	}
	pages := pagesFor(units)
	page, found := w.allocatePack(pages, below)
	if !found {
		return false, nil
	}
	buf, err := w.buffer(page, pages)
	if err != nil {
		return false, err
	}
	offset := 0
	for _, item := range group {
		copy(buf[offset:], item.value)
		*item.slot = slot{page: page, offset: uint16(offset), crc: checksum(item.value)}
		offset += item.units() * packUnit
	}
	w.packs.set(page, newPackState(pages, units))
	return true, nil
}

// groupItems divides the items into groups that each fill a few pages well. It prefers small groups,
// because a pack of fewer values is more likely to become empty without a relocation.
//
// A group takes items in their given order, until some remaining item would complete its last page.
// The waste that is tolerated grows by 1% of the pack per item, so that groups stay small even if
// no sizes fit together.
func groupItems(items []packItem) (groups [][]packItem) {
	rest := slices.Clone(items)
	for len(rest) > 0 {
		var group []packItem
		units := 0
		for complete := false; !complete && len(rest) > 0; {
			next, found := bestFit(rest[:min(len(rest), fillerCandidates)], units)
			if !found {
				break
			}
			total := units + rest[next].units()
			capacity := pagesFor(total) * pageUnits
			complete = (capacity-total)*100 <= capacity*(len(group)+1) || pagesFor(units+rest[0].units()) >= maxPackPages
			if !complete {
				next = 0
			}
			group = append(group, rest[next])
			units += rest[next].units()
			copy(rest[1:], rest[:next])
			rest = rest[1:]
		}
		groups = append(groups, group)
	}
	return groups
}

// fillerCandidates is the number of items from which groupItems chooses the one that completes a pack.
// The items are in key order. A distant item would fit slightly better, but a scan would then need a
// separate read for that item and for each of the gaps that such items leave.
const fillerCandidates = 12

// bestFit returns the index of the item that leaves the least space in the last page of a pack that
// already holds the given number of units. It returns false if no item fits in the pack.
func bestFit(items []packItem, units int) (index int, found bool) {
	leastWaste := pageUnits
	for i, item := range items {
		total := units + item.units()
		if waste := pagesFor(total)*pageUnits - total; pagesFor(total) <= maxPackPages && waste < leastWaste {
			index = i
			leastWaste = waste
			found = true
		}
	}
	return index, found
}
