package kvstore

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

// mutableMemtable is the memtable that updates write to. It is not safe for concurrent use. It must
// count writes identically on every node, because the counts determine the instances at which all
// nodes checkpoint.
type mutableMemtable struct {
	memtable
	base       *base           // older state underneath the memtable, non-nil only while Apply runs
	published  *memtable       // read-only clone shared by views, reset to nil by every write
	arena      arena           // storage for keys and values
	knownEmpty emptyRanges     // cache of key ranges that contain no live keys
	preloaded  preloadedValues // see Store.ReadAhead
	// err is the first error from reading the store file. Once it is set, the memtable is invalid.
	err error

	// changes records each effective write for watchers. It is nil for the memtable of the MVCC
	// store.
	changes *changefeed.Recorder
	tap     tap // see Store.Observe

	writtenEntries, writtenBytes int // entries and bytes written by the instance that is being applied
	work                         *workCounter
}

func newMutableMemtable(changes *changefeed.Recorder, opts *Options, work *workCounter) mutableMemtable {
	knownEmpty := emptyRanges{usedAfter: cmp.Or(opts.SkipsBeforeCaching, skipsBeforeCaching)}
	return mutableMemtable{changes: changes, knownEmpty: knownEmpty, work: work}
}

// reset starts an empty memtable. It does not reuse memory, because the previous memtable remains
// in use as the immutable memtable.
func (m *mutableMemtable) reset() {
	m.memtable = memtable{}
	m.published = nil
	m.arena = arena{}
}

// fail records an error from reading the store file, and does nothing if err is nil. Apply returns
// the first such error.
func (m *mutableMemtable) fail(err error) {
	if m.err == nil {
		m.err = err
	}
}

// countWrite counts one written entry with the given total size of key and value.
func (m *mutableMemtable) countWrite(bytes int) {
	m.writtenEntries++
	m.writtenBytes += bytes
	m.work.add(entryWork + int64(bytes))
}

// recordChange must be called before a key is set or removed, because an observer reads the previous
// value.
func (m *mutableMemtable) recordChange(kind watch.Kind, key string, value []byte) {
	if m.changes != nil {
		m.changes.Note(kind, key, value)
	}
	if m.tap.observation != nil && kind != watch.DeletePrefix {
		m.observeWrite(key, value, kind == watch.Delete)
	}
}

// find looks up key in the memtable and then in the base. A read error is recorded in m.err.
func (m *mutableMemtable) find(key string) (v tree.Value, found bool) {
	m.work.add(entryWork)
	v, found, err := m.findOver(m.base, key)
	m.fail(err)
	m.preloaded.substitute(m.base, key, &v)
	return v, found && err == nil
}

// read returns the bytes of v, recording any read error in m.err. The caller must not modify them.
func (m *mutableMemtable) read(v *tree.Value) []byte {
	m.preloaded.needed = m.preloaded.needed || v.InFile()
	b, err := v.Read()
	m.work.add(int64(len(b)))
	m.fail(err)
	return b
}

// has reports whether key exists in the memtable or the base.
func (m *mutableMemtable) has(key string) bool {
	if e, ok := m.entries.Get(key); ok {
		return !e.deleted()
	}
	return m.hasBelow(key)
}

// hasBelow reports whether key exists in the older state underneath the memtable and is not hidden
// by a prefix tombstone.
func (m *mutableMemtable) hasBelow(key string) bool {
	if m.covers(key) {
		return false
	}
	found, err := m.base.has(key)
	m.fail(err)
	return found
}

// set stores a copy of key and value. Referencing the originals would keep their whole batch in
// memory. To avoid a disk read, set does not check whether the key already exists underneath the
// memtable. If it might, the new entry is marked entryUnresolved.
func (m *mutableMemtable) set(key string, value []byte) {
	var below entry
	if !m.covers(key) && !m.base.empty() {
		below = entryUnresolved
	}
	m.setOver(key, value, below)
}

// setKnown is like set for a caller that knows whether key exists.
func (m *mutableMemtable) setKnown(key string, value []byte, exists bool) {
	var below entry
	if exists {
		below = entryShadows
	}
	m.setOver(key, value, below)
}

// setOver implements set. The below argument is as in store.
func (m *mutableMemtable) setOver(key string, value []byte, below entry) {
	m.countWrite(len(key) + len(value))
	m.recordChange(watch.Set, key, value)
	if tree.NeedsBlob(key, value) {
		m.blobs++
	}
	m.store(key, m.copyValue(value), below)
}

// store makes e the entry for key. If the memtable has no entry for key yet, below describes the key in
// the older state: it is entryShadows, entryUnresolved, or 0 if the key does not exist there.
func (m *mutableMemtable) store(key string, e, below entry) {
	m.published = nil
	m.knownEmpty.splitAt(key)
	slot := m.slot(key)
	if before := *slot; before != 0 {
		below = before & (entryShadows | entryUnresolved)
	}
	m.replace(slot, e|below)
}

// setFrom gives key, which must not exist, the present value of source, without reading or copying it.
// The caller counts the write. It is not reported to watchers or observers.
func (m *mutableMemtable) setFrom(key, source string) {
	e, here := m.entries.Get(source)
	if !here {
		e = m.copyValue([]byte(source)) | entryLink
	}
	m.store(key, e&^(entryShadows|entryUnresolved), 0)
}

// slot returns a pointer to the entry for key. For a new key the entry is zero, and the caller must
// overwrite it.
func (m *mutableMemtable) slot(key string) *entry {
	return (*entry)(m.entries.Slot(key, m.arena.keys.copyString))
}

// replace stores e in slot and updates the memtable's counters.
func (m *mutableMemtable) replace(slot *entry, e entry) {
	m.adjustCounts(*slot, -1)
	m.adjustCounts(e, 1)
	*slot = e
}

// copyValue copies value into the arena and returns an entry that refers to the copy.
func (m *mutableMemtable) copyValue(value []byte) entry {
	e := m.arena.store(value)
	m.values = m.arena.values
	return e
}

// remove deletes key and reports whether it existed. If it did not exist, nothing is written.
func (m *mutableMemtable) remove(key string) (visible bool) {
	visible = m.has(key)
	if visible {
		m.removeKnown(key)
	}
	return visible
}

// removeKnown deletes key, which must exist. If the memtable has no entry for key, the key must therefore
// be in the older state, and is not looked up there.
func (m *mutableMemtable) removeKnown(key string) {
	m.published = nil
	m.countWrite(len(key))
	m.recordChange(watch.Delete, key, nil)
	slot := m.slot(key)
	if before := *slot; before == 0 || before.shadows() || before.unresolved() && m.hasBelow(key) {
		m.replace(slot, tombstone)
	} else {
		m.entries.Remove(key, 1)
		m.adjustCounts(before, -1)
	}
}

// clearPrefix deletes all keys with the given prefix and returns how many were deleted.
func (m *mutableMemtable) clearPrefix(prefix string) int {
	if m.tap.observation != nil {
		m.observeClear(prefix)
	}
	below := 0
	if !m.covers(prefix) {
		var err error
		below, err = m.base.count(prefix)
		m.fail(err)
	}
	m.published = nil
	m.countWrite(len(prefix))
	count, err := m.clear(prefix, below, m.base.ascendingLookup())
	m.fail(err)
	m.work.add(entryWork * int64(count))
	if count > 0 {
		m.recordChange(watch.DeletePrefix, prefix, nil)
	}
	return count
}

// publish returns an immutable clone of the memtable for use by views.
func (m *mutableMemtable) publish() *memtable {
	if m.published == nil {
		s := m.clone()
		m.published = &s
	}
	return m.published
}
