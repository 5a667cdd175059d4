package tree

import (
	"slices"
	"strings"
)

// The merge takes its edits in windows. Before it applies the edits of a window, it reads their
// leaves in parallel and writes their values to packs.
//
// A window also contains relocations, which are edits that copy an unchanged value to a new pack. A
// checkpoint with changes relocates the values of sparse packs that it finds in the leaves that it
// rewrites anyway. A maintenance checkpoint searches the leaves in key order, and also relocates
// values from the tail of the file.

// windowEdit is an edit whose value, if it belongs in a pack, has already been written.
type windowEdit struct {
	Edit
	slot       slot
	relocation bool
}

// pageEdits is the number of edits in a window, per page that a slice may write.
const pageEdits = 4

// relocation is a value that is to be copied to a new pack.
type relocation struct {
	key   string
	value Value
	below uint32 // see packItem
}

// nextEdit advances m.edit, and clears m.hasEdit after the last edit.
func (m *merge) nextEdit() error {
	m.windowNext++
	if m.windowNext >= len(m.window) {
		clear(m.window)
		m.window = m.window[:0]
		m.windowNext = 0
		if err := m.fillWindow(); err != nil {
			return err
		}
	}
	m.hasEdit = len(m.window) > 0
	if m.hasEdit {
		m.edit = m.window[m.windowNext]
	}
	return nil
}

func (m *merge) fillWindow() error {
	if m.mover != nil {
		return m.fillVacuumWindow()
	}
	after := m.lastKey
	keys := m.takeEdits()
	leaves := m.old.leavesOf(keys, &m.leaves)
	m.leaves.load(m.f, leaves, 0)
	var found []relocation
	if m.repack {
		found = m.sparseValues(leaves, keys, after)
	}
	return m.writeWindow(found)
}

// takeEdits moves the next edits to the window. It returns their keys.
func (m *merge) takeEdits() (keys []string) {
	packedBytes := 0
	for m.edits != nil && len(m.window) < pageEdits*m.slicePages && packedBytes < m.slicePages*PageSize {
		edit, more := m.edits.Next()
		if !more {
			m.edits = nil
			break
		}
		if m.tookEdit && edit.Key <= m.lastKey {
			assertf("edits are not in ascending key order: %q is followed by %q", m.lastKey, edit.Key)
		}
		m.tookEdit = true
		m.lastKey = edit.Key
		m.window = append(m.window, windowEdit{Edit: edit})
		keys = append(keys, edit.Key)
		if m.packs(edit) {
			packedBytes += len(edit.Value)
		}
	}
	return keys
}

// packs reports whether the edit has a value that belongs in a pack.
func (m *merge) packs(e Edit) bool {
	return m.builder.packed && !e.Deleted && e.Source == "" && isPackable(e.Key, e.Value)
}

// relocationBudget returns the number of bytes that the window may relocate. Each new packed value
// contributes its own length and half a page. The caller's estimate of the disk space for a checkpoint
// relies on this bound.
func (m *merge) relocationBudget() (bytes int) {
	for _, e := range m.window {
		if m.packs(e.Edit) {
			bytes += len(e.Value) + PageSize/2
		}
	}
	return bytes
}

// sparseValues returns the values in the given leaves that are in sparse packs and survive the
// checkpoint. The keys are those of the window's edits, and after is the last key of the previous
// window.
func (m *merge) sparseValues(leaves []ref, keys []string, after string) (found []relocation) {
	budget := m.relocationBudget()
	if m.freeList.packs.reclaimableUnits == 0 || budget == 0 {
		return nil
	}
	for _, leaf := range leaves {
		m.f.peek(&m.leaves, leaf, 0, func(page []byte) {
			for i := range pageCount(page) {
				if !inPack(page, i) {
					continue
				}
				e := leafEntry(page, i)
				if e.valueLen > budget || !m.freeList.packs.get(e.slot.page).sparse() {
					continue
				}
				key := string(e.key)
				_, edited := slices.BinarySearch(keys, key)
				// A key beyond the window may be changed by an edit that has not been taken yet.
				inWindow := key > after && (key < m.lastKey || m.edits == nil)
				if inWindow && !edited && !m.willClear(key) {
					found = append(found, relocation{key: key, value: m.f.lazyValue(&e)})
					budget -= e.valueLen
				}
			}
		})
	}
	return found
}

// willClear reports whether key is in one of the remaining ranges that the checkpoint deletes.
func (m *merge) willClear(key string) bool {
	i, found := slices.BinarySearchFunc(m.cleared, key, func(r Range, key string) int { return strings.Compare(r.Lo, key) })
	return found || i > 0 && m.cleared[i-1].Contains(key)
}

// writeWindow writes the values of the window and the relocated values to packs, and adds the
// relocations to the window.
//
// A value that cannot be read is not relocated. It stays where it is until a reader or the scrub
// finds the damage, so that a checkpoint does not fail because of a value that it does not need.
func (m *merge) writeWindow(found []relocation) error {
	values := make([]Value, len(found))
	for i := range found {
		values[i] = found[i].value
	}
	new(ValueReader).loadInParallel(values)
	m.pagesRead += len(values)
	slots := make([]slot, len(found))
	var items []packItem
	for i := range m.window {
		if e := &m.window[i]; m.packs(e.Edit) {
			items = append(items, packItem{value: e.Value, slot: &e.slot})
		}
	}
	for i := range found {
		if !values[i].InFile() {
			items = append(items, packItem{value: values[i].bytes, slot: &slots[i], below: found[i].below})
		}
	}
	if err := m.w.writePacks(items); err != nil {
		return err
	}
	for i := range found {
		if slots[i].valid() {
			m.window = append(m.window, windowEdit{Edit: Edit{Key: found[i].key}, slot: slots[i], relocation: true})
		}
	}
	if len(found) > 0 {
		slices.SortFunc(m.window, func(a, b windowEdit) int { return strings.Compare(a.Key, b.Key) })
	}
	return nil
}

// relocate points entry i of the current leaf to the new slot of its value.
func (m *merge) relocate(i int) error {
	e := leafEntry(m.leaf.buf, i)
	m.edit.slot.put(m.leaf.buf[cellOffset(m.leaf.buf, i)+packedSlot:])
	if err := m.w.release(e.slot, e.valueLen); err != nil {
		return err
	}
	return m.copyEntries(i + 1)
}

// fillVacuumWindow searches the leaves for packed values that vacuum has to relocate, until it has
// relocated some or the search ends.
func (m *merge) fillVacuumWindow() error {
	v := m.mover
	if m.freeList.packs.packs == 0 || m.old.meta.height == 0 || v.startAt.inSecond && !m.inSecond {
		return nil
	}
	for len(m.window) == 0 && !m.searched && !v.ended && !v.searchStopped {
		if v.searchBudget <= 0 {
			v.searchStopped = true
			v.searchStoppedAt = vacuumPosition{m.inSecond, m.searchFrom}
			break
		}
		found, err := m.searchLeaves()
		if err == nil {
			err = m.writeWindow(found)
		}
		if err != nil {
			return err
		}
	}
	v.movedValue = v.movedValue || len(m.window) > 0
	return nil
}

// searchLeaves examines the leaves from m.searchFrom to the end of their parent, or until it has
// found a window's worth of values. It advances m.searchFrom.
func (m *merge) searchLeaves() (found []relocation, err error) {
	v := m.mover
	leaves, end, err := m.old.leavesFrom(m.searchFrom)
	if err != nil {
		return nil, err
	}
	m.leaves.load(m.f, leaves, 0)
	page := make([]byte, PageSize)
	bytes := 0
	for _, leaf := range leaves {
		if _, err := m.leaves.copyTo(m.f, page, leaf, 0); err != nil {
			return nil, err
		}
		m.pagesRead++
		v.searchBudget--
		for i := range pageCount(page) {
			e := leafEntry(page, i)
			state := m.freeList.packs.get(e.slot.page)
			inTail := e.slot.page+uint32(state.pages()) > v.tailStart
			if !e.slot.valid() || string(e.key) < m.searchFrom || !state.sparse() && !inTail {
				continue
			}
			if bytes >= m.slicePages*PageSize {
				m.searchFrom = string(e.key)
				return found, nil
			}
			r := relocation{key: string(e.key), value: m.f.lazyValue(&e)}
			if !state.sparse() {
				r.below = e.slot.page // moving to lower pages guarantees progress
			}
			found = append(found, r)
			bytes += e.valueLen
			v.searchBudget--
		}
	}
	m.searchFrom = end.Key
	m.searched = !end.Some
	return found, nil
}

// leavesFrom returns the leaf that would contain key and the later leaves of the same parent,
// omitting those that refer to no pack or blob. It also returns the upper bound of the parent's keys.
// The tree must not be empty.
func (r *Root) leavesFrom(key string) (leaves []ref, end Bound, err error) {
	if r.meta.height == 1 {
		return []ref{r.meta.root.ref}, Bound{}, nil
	}
	page := make([]byte, PageSize)
	at := r.meta.root
	for level := r.meta.height - 1; at.overflow; level-- {
		if _, err := r.f.copyTo(page, at.ref, kindBranch, level); err != nil {
			return nil, Bound{}, err
		}
		i, err := r.f.childAt(page, key)
		if err != nil {
			return nil, Bound{}, err
		}
		if level == 1 {
			for ; i < pageCount(page); i++ {
				if leaf := branchChild(page, i).ptr; leaf.overflow {
					leaves = append(leaves, leaf.ref)
				}
			}
			break
		}
		if i+1 < pageCount(page) {
			next := branchChild(page, i+1)
			separator, err := r.f.fullKey(next.key, next.keyLen, next.blob)
			if err != nil {
				return nil, Bound{}, err
			}
			end = Below(string(separator))
		}
		at = branchChild(page, i).ptr
	}
	return leaves, end, nil
}
