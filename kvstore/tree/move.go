package tree

import "fmt"

// When an edit removes a large value from the second tree, the merge keeps the value in the file until
// the end of the checkpoint. A later edit whose Source is the removed key then takes over the value's
// blob or slot. Exactly one cell refers to the value before and after the checkpoint, so values need
// no reference counts.

// removedValues holds the large values that edits have removed and that no edit has taken over.
type removedValues struct {
	cells []byte         // the leaf cells of the values, without their keys
	byKey map[string]int // offsets in cells
	keys  []string       // keys that have been in byKey, in order
}

func (r *removedValues) add(key string, e *entry) {
	if r.byKey == nil {
		r.byKey = map[string]int{}
	}
	r.byKey[key] = len(r.cells)
	r.cells = appendLarge(r.cells, "", e)
	r.keys = append(r.keys, key)
}

// find returns the value that was removed from key.
func (r *removedValues) find(key string) (e entry, found bool) {
	offset, found := r.byKey[key]
	if !found {
		return entry{}, false
	}
	return decodeCell(r.cells[offset:]), true
}

// freeNextRemoved frees one removed value, unless an edit has taken it over.
func (m *merge) freeNextRemoved() error {
	e, found := m.removed.find(m.removed.keys[0])
	m.removed.keys = m.removed.keys[1:]
	if !found {
		return nil
	}
	return m.freeValue(&e)
}

// beginSourceEdit starts adding the entry for an edit that has a Source. It reports whether it has
// moved the value, which completes the entry. Otherwise it has read the value into m.edit.Value.
func (m *merge) beginSourceEdit() (moved bool, err error) {
	key := m.edit.Key
	old, found := m.removed.find(m.edit.Source)
	if found && len(key) <= maxInlineKey && len(key)+old.valueLen > maxInlineEntry {
		delete(m.removed.byKey, m.edit.Source)
		if old.head == nil {
			// The digest of an ordinary entry cannot be derived from its digest under another key.
			m.pagesRead++
			value, err := m.f.value(&old)
			if err != nil {
				return false, err
			}
			old.digest, m.builder.scratch = SecondEntryDigest(m.builder.scratch, key, value)
		}
		return true, m.builder.addStored(key, &old)
	}
	m.pagesRead++
	value, found, err := m.old.Get(m.edit.Source)
	if err == nil && !found {
		err = fmt.Errorf("%w: key %.40q, whose value moves to key %.40q, does not exist", ErrDamaged, m.edit.Source, key)
	}
	m.edit.Value = value
	return false, err
}
