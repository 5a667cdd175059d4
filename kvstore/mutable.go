package kvstore

import (
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// mutableMemtable is the memtable that updates write to. It lies over the base and belongs to
// the apply job. It counts writes by a rule that is the same on every node, since freeze points
// depend on the counts.
type mutableMemtable struct {
	memtable
	base       *base       // retained while Apply runs, nil otherwise
	published  *memtable   // the clone that views share; nil after each write
	arena      arena       // holds the keys and values
	knownEmpty emptyRanges // ranges without a visible key, here or in the base
	err        error       // the first failed read of the base; the state is invalid after it

	changes *changefeed.Recorder // is told of each write that has an effect; nil in the second map

	writtenEntries, writtenBytes int // written by the instance that is being applied
}

func newMutableMemtable(changes *changefeed.Recorder) mutableMemtable {
	return mutableMemtable{memtable: newMemtable(), changes: changes}
}

// reset begins an empty memtable. It reuses no memory: the old memtable lives on as the
// immutable one.
func (m *mutableMemtable) reset() {
	m.memtable = newMemtable()
	m.published = nil
	m.arena = arena{}
}

// fail records a failed read of the base. Apply returns the first such error.
func (m *mutableMemtable) fail(err error) {
	if m.err == nil {
		m.err = err
	}
}

// countWrite counts an entry, and the bytes of its key and value.
func (m *mutableMemtable) countWrite(bytes int) {
	m.writtenEntries++
	m.writtenBytes += bytes
}

func (m *mutableMemtable) tellWatchers(kind watch.Kind, key string, value []byte) {
	if m.changes != nil {
		m.changes.Note(kind, key, value)
	}
}

// find returns the value of a key.
func (m *mutableMemtable) find(key string) (v tree.Value, found bool) {
	if e, ok := m.entries.Get(key); ok {
		return tree.ValueOf(m.values.of(e)), !e.deleted()
	}
	if m.covers(key) {
		return tree.Value{}, false
	}
	v, found, err := m.base.find(key)
	if err != nil {
		m.fail(err)
	}
	return v, found && err == nil
}

// read returns a value that was found. Nobody may change it.
func (m *mutableMemtable) read(v *tree.Value) []byte {
	b, err := v.Read()
	if err != nil {
		m.fail(err)
	}
	return b
}

// has reports whether the key is visible.
func (m *mutableMemtable) has(key string) bool {
	if e, ok := m.entries.Get(key); ok {
		return !e.deleted()
	}
	return m.hasBelow(key)
}

// hasBelow reports whether the base has the key and no prefix tombstone hides it.
func (m *mutableMemtable) hasBelow(key string) bool {
	if m.covers(key) {
		return false
	}
	found, err := m.base.has(key)
	if err != nil {
		m.fail(err)
	}
	return found
}

// set stores a value. It copies key and value, which would otherwise keep a large batch alive.
// It doesn't read the base: whether the key exists there too stays unresolved.
func (m *mutableMemtable) set(key string, value []byte) {
	m.published = nil
	m.countWrite(len(key) + len(value))
	m.tellWatchers(watch.Set, key, value)
	m.knownEmpty.splitAt(key)
	if tree.NeedsBlob(key, value) {
		m.blobs++
	}
	slot := m.slot(key)
	e := m.copyValue(value)
	switch before := *slot; {
	case before != 0:
		e |= before & (entryShadows | entryUnresolved)
	case !m.covers(key) && !m.base.empty():
		e |= entryUnresolved
	}
	m.replace(slot, e)
}

// slot returns the place of a key's entry. That of a new key is zero, and must be replaced.
func (m *mutableMemtable) slot(key string) *entry {
	return m.entries.Slot(key, m.arena.keys.copyString)
}

// replace puts an entry into a slot.
func (m *mutableMemtable) replace(slot *entry, e entry) {
	m.adjustCounts(*slot, -1)
	m.adjustCounts(e, 1)
	*slot = e
}

// copyValue copies a value into the memtable's memory.
func (m *mutableMemtable) copyValue(value []byte) entry {
	e := m.arena.store(value)
	m.values = m.arena.values
	return e
}

// remove removes a key, and reports whether it was visible: if not, nothing was written.
func (m *mutableMemtable) remove(key string) (visible bool) {
	before, here := m.entries.Get(key)
	below := before.shadows()
	if !here || before.unresolved() {
		below = m.hasBelow(key)
	}
	visible = here && !before.deleted() || !here && below
	if !visible {
		return false
	}
	m.published = nil
	m.countWrite(len(key))
	m.tellWatchers(watch.Delete, key, nil)
	if below {
		m.replace(m.slot(key), tombstone)
	} else {
		m.entries.Remove(key, 1)
		m.adjustCounts(before, -1)
	}
	return true
}

// clearPrefix removes all keys with the prefix and returns their number.
func (m *mutableMemtable) clearPrefix(prefix string) int {
	below := 0
	if !m.covers(prefix) {
		var err error
		if below, err = m.base.count(prefix); err != nil {
			m.fail(err)
		}
	}
	m.published = nil
	m.countWrite(len(prefix))
	count, err := m.clear(prefix, below, m.base.ascendingLookup())
	if err != nil {
		m.fail(err)
	}
	if count > 0 {
		m.tellWatchers(watch.DeletePrefix, prefix, nil)
	}
	return count
}

// publish returns a clone of the memtable for views. The clone never changes.
func (m *mutableMemtable) publish() *memtable {
	if m.published == nil {
		s := m.clone()
		m.published = &s
	}
	return m.published
}
