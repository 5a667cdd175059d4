package kvstore

import "strings"

// sortedMap is the read-only interface shared by entryMap and prefixMap.
type sortedMap[V any] interface {
	Len() int
	// GetAt requires that the map is not empty.
	GetAt(index int) (key string, value V, found bool)
	Ascend(from string, fn func(key string, value V) bool)
}

// memtable is a sorted set of writes that overlays an older, underlying state. A lookup checks the
// entries first, then the prefix tombstones in cleared, and then the underlying state.
//
// No prefix in cleared starts with another prefix in cleared. Therefore a key can only be covered
// by the greatest prefix that is less than or equal to it.
type memtable struct {
	entries entryMap
	values  valueBlocks // storage for the values of the entries
	cleared prefixMap
	// keyDelta is the number of keys that the memtable adds minus the number that it deletes. It
	// excludes entries for which it is not yet known whether they add or overwrite a key.
	keyDelta int
	// shadowing is the number of entries, including tombstones, that are known to override a key in
	// the older state underneath the memtable.
	shadowing int
	// tombstones is the number of entries that mark a deleted key.
	tombstones int
	// unresolved is the number of entries for which it is not yet known whether they add or
	// overwrite a key.
	unresolved int
	// blobs is the number of values written that are too large to be stored inline in the tree,
	// including values that have since been overwritten.
	blobs int
}

// lookup reports whether a key exists in the state underneath a memtable.
type lookup func(key string) (bool, error)

// empty reports whether the memtable has neither entries nor prefix tombstones.
func (m *memtable) empty() bool { return m.entries.Len() == 0 && m.cleared.Len() == 0 }

// maxTouchedPages returns an upper bound on the number of leaf pages that the writes in m modify
// directly: one per entry, and one at each end of every deleted prefix.
func (m *memtable) maxTouchedPages() int { return m.entries.Len() + 2*m.cleared.Len() }

// clone returns a copy-on-write copy of m in constant time. Later writes to m must copy the tree
// nodes that they modify.
func (m *memtable) clone() memtable {
	s := *m
	s.entries = entryMap{m.entries.Clone()}
	s.cleared = m.cleared.clone()
	return s
}

// covers reports whether a prefix tombstone hides key in the underlying state.
func (m *memtable) covers(key string) bool {
	_, ok := m.cleared.covering(key)
	return ok
}

// adjustCounts updates the memtable's counters for an entry that was added (by = 1) or removed (by
// = -1).
func (m *memtable) adjustCounts(e entry, by int) {
	switch {
	case e == 0:
	case e.deleted():
		m.keyDelta -= by
		m.shadowing += by
		m.tombstones += by
	case e.unresolved():
		m.unresolved += by
	case e.shadows():
		m.shadowing += by
	default:
		m.keyDelta += by
	}
}

// entryCounts holds the number of memtable entries of each kind under one prefix. The fields match
// the counters in memtable. In addition, foundBelow counts the entries that had to be looked up and
// turned out to overwrite a key.
type entryCounts struct{ entries, shadowing, tombstones, unresolved, foundBelow int }

// netKeys returns the net change in the key count: the number of keys added minus the number of
// keys deleted.
func (t entryCounts) netKeys() int { return t.resolvedNetKeys() + t.unresolved - t.foundBelow }

// resolvedNetKeys is like netKeys, but excludes the entries that needed a lookup in the underlying
// state.
func (t entryCounts) resolvedNetKeys() int {
	return t.entries - t.unresolved - t.shadowing - t.tombstones
}

// countEntries counts the entries with the given prefix, using the memtable's totals where
// possible. Keys that must be looked up in the underlying state are visited in order, so that each
// page is read only once.
func (m *memtable) countEntries(prefix string, below lookup) (t entryCounts, err error) {
	if m.unresolved == 0 {
		all := entryCounts{entries: m.entries.Len(), shadowing: m.shadowing, tombstones: m.tombstones}
		if allHavePrefix(&m.entries, prefix) {
			return all, nil
		}
		if m.shadowing == 0 || m.shadowing == all.entries && m.tombstones == 0 {
			ascendPrefix(&m.entries, prefix, func(string, entry) { t.entries++ })
			t.shadowing = min(t.entries, m.shadowing)
			return t, nil
		}
	}
	ascendPrefix(&m.entries, prefix, func(key string, e entry) {
		t.entries++
		if e.unresolved() && err == nil {
			t.unresolved++
			var met bool
			met, err = below(key)
			if met {
				t.foundBelow++
			}
		}
		if e.shadows() {
			t.shadowing++
		}
		if e.deleted() {
			t.tombstones++
		}
	})
	return t, err
}

// netKeys returns the net change in the key count relative to the underlying state.
func (m *memtable) netKeys(below lookup) (int, error) {
	if m.unresolved == 0 {
		return m.keyDelta, nil
	}
	t, err := m.countEntries("", below)
	return m.keyDelta + t.unresolved - t.foundBelow, err
}

// clearedBelow returns the number of keys hidden by the prefix tombstones that start with prefix.
func (m *memtable) clearedBelow(prefix string) int {
	sum := 0
	ascendPrefix(&m.cleared, prefix, func(_ string, c prefixTombstone) { sum += c.hiddenKeys })
	return sum
}

// countCleared returns the number of prefix tombstones whose prefix starts with prefix.
func (m *memtable) countCleared(prefix string) (n int) {
	ascendPrefix(&m.cleared, prefix, func(string, prefixTombstone) { n++ })
	return n
}

// unclearedBelow returns the number of keys with the given prefix that exist underneath the
// memtable and are not hidden by a prefix tombstone. The below argument is their number including
// the hidden ones.
func (m *memtable) unclearedBelow(prefix string, below int) int {
	if m.cleared.Len() == 0 {
		return below
	}
	if m.covers(prefix) {
		return 0
	}
	return below - m.clearedBelow(prefix)
}

// clear deletes all keys with the given prefix and returns how many were deleted. It removes the
// memtable's own entries, and hides the older keys underneath with a single prefix tombstone. The
// keys argument is the number of those older keys.
func (m *memtable) clear(prefix string, keys int, below lookup) (int, error) {
	left := m.unclearedBelow(prefix, keys)
	t, err := m.countEntries(prefix, below)
	if err != nil {
		return 0, err
	}
	// Add a tombstone if it hides more keys, or if it replaces several narrower tombstones that
	// later calls would otherwise have to visit.
	if n := m.countCleared(prefix); left > 0 || n > 1 {
		dropPrefix(&m.cleared, prefix, n)
		m.cleared.Set(prefix, prefixTombstone{hiddenKeys: keys})
	}
	m.entries.Remove(prefix, t.entries)
	m.keyDelta = m.keyDelta - left - t.resolvedNetKeys()
	m.shadowing -= t.shadowing
	m.tombstones -= t.tombstones
	m.unresolved -= t.unresolved
	return left + t.netKeys(), nil
}

// allHavePrefix reports whether all keys of m have the prefix.
func allHavePrefix(m *entryMap, prefix string) bool {
	first, _, some := m.GetAt(0)
	if !some {
		return true
	}
	last, _, _ := m.GetAt(m.Len() - 1)
	return strings.HasPrefix(first, prefix) && strings.HasPrefix(last, prefix)
}

// ascendPrefix calls fn, in ascending order, for each element of m whose key has the given prefix.
func ascendPrefix[V any](m sortedMap[V], prefix string, fn func(string, V)) {
	m.Ascend(prefix, func(key string, v V) bool {
		if !strings.HasPrefix(key, prefix) {
			return false
		}
		fn(key, v)
		return true
	})
}
