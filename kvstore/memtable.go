package kvstore

import (
	"strings"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/kvstore/internal/memtree"
)

// clearedDegree is the degree of the tree of prefix tombstones. Every write after a published view
// copies its path, so small nodes win.
const clearedDegree = 16

// prefixTombstone hides all keys with a prefix in the state below its memtable.
type prefixTombstone struct {
	hiddenKeys int // how many keys with the prefix are visible below
}

type (
	entryMap  = memtree.Map[entry]
	prefixMap = btree.Map[string, prefixTombstone]
)

// sortedMap is what entryMap and prefixMap have in common.
type sortedMap[V any] interface {
	Len() int
	GetAt(index int) (key string, value V, found bool)
	Ascend(from string, fn func(key string, value V) bool)
}

// memtable is a sorted set of writes over an older state, which is said to lie below it. A
// lookup tries the entries first, then the prefix tombstones (cleared), then the state below.
//
// No cleared prefix begins with another. So only the greatest one that is not above a key can
// cover that key.
type memtable struct {
	entries    entryMap
	values     valueBlocks // the blocks that the entries point into
	cleared    prefixMap
	keyDelta   int // keys visible here minus keys visible below, without unresolved entries
	shadowing  int // entries whose key is known to be visible below, tombstones among them
	tombstones int // entries of deleted keys
	unresolved int // entries whose key may or may not be visible below
	blobs      int // sets that need a blob in the tree, overwritten ones included
}

// lookup says whether a key is visible below a memtable.
type lookup func(key string) (bool, error)

func newMemtable() memtable {
	return memtable{cleared: *btree.NewMap[string, prefixTombstone](clearedDegree)}
}

// empty reports whether the memtable has neither entries nor prefix tombstones.
func (m *memtable) empty() bool { return m.entries.Len() == 0 && m.cleared.Len() == 0 }

// maxTouchedPages bounds how many pages of the tree hold what the memtable changes: one for each entry,
// and two for each cleared prefix, at its ends.
func (m *memtable) maxTouchedPages() int { return m.entries.Len() + 2*m.cleared.Len() }

// clone returns a copy-on-write copy. It takes constant time, but each later write to the
// original copies one path.
func (m *memtable) clone() memtable {
	s := *m
	s.entries = m.entries.Clone()
	s.cleared = prefixMap{}
	if m.cleared.Len() > 0 {
		s.cleared = *m.cleared.Copy()
	}
	return s
}

// covers reports whether a prefix tombstone hides key in the state below.
func (m *memtable) covers(key string) bool {
	if m.cleared.Len() == 0 {
		return false
	}
	_, ok := m.covering(key)
	return ok
}

// covering returns the cleared prefix that key has.
func (m *memtable) covering(key string) (prefix string, ok bool) {
	m.cleared.Descend(key, func(p string, _ prefixTombstone) bool {
		prefix, ok = p, strings.HasPrefix(key, p)
		return false
	})
	return prefix, ok
}

// adjustCounts counts an entry that was added (by = 1) or removed (by = -1).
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

// entryCounts classifies the entries under a prefix as the fields of memtable do. foundBelow
// counts the unresolved entries whose key a lookup found below.
type entryCounts struct{ entries, shadowing, tombstones, unresolved, foundBelow int }

// netKeys is by how much the entries change the number of keys that are visible: those
// that are new, less those removed.
func (t entryCounts) netKeys() int { return t.resolvedNetKeys() + t.unresolved - t.foundBelow }

// resolvedNetKeys is netKeys without the unresolved entries.
func (t entryCounts) resolvedNetKeys() int {
	return t.entries - t.unresolved - t.shadowing - t.tombstones
}

// countEntries counts the entries with the prefix, from the memtable's totals where those
// suffice. It looks up unresolved entries in key order, so that each page is read once.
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
			if met, err = below(key); met {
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

// netKeys returns the number of keys visible here minus the number visible below.
func (m *memtable) netKeys(below lookup) (int, error) {
	if m.unresolved == 0 {
		return m.keyDelta, nil
	}
	t, err := m.countEntries("", below)
	return m.keyDelta + t.unresolved - t.foundBelow, err
}

// clearedBelow counts the keys below that the memtable has cleared under prefix.
func (m *memtable) clearedBelow(prefix string) int {
	sum := 0
	ascendPrefix(&m.cleared, prefix, func(_ string, c prefixTombstone) { sum += c.hiddenKeys })
	return sum
}

// countCleared returns how many cleared prefixes begin with prefix.
func (m *memtable) countCleared(prefix string) (n int) {
	ascendPrefix(&m.cleared, prefix, func(string, prefixTombstone) { n++ })
	return n
}

// unclearedBelow returns how many keys with the prefix in the state below are not hidden by a
// prefix tombstone, given their total.
func (m *memtable) unclearedBelow(prefix string, below int) int {
	if m.cleared.Len() == 0 {
		return below
	}
	if m.covers(prefix) {
		return 0
	}
	return below - m.clearedBelow(prefix)
}

// clear removes all keys with the prefix and returns their number. keys is how many of them the
// state below has. One prefix tombstone hides those; the memtable's own entries are dropped.
func (m *memtable) clear(prefix string, keys int, below lookup) (int, error) {
	left := m.unclearedBelow(prefix, keys)
	t, err := m.countEntries(prefix, below)
	if err != nil {
		return 0, err
	}
	if n := m.countCleared(prefix); left > 0 || n > 1 { // one tombstone replaces many, which later calls need not visit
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

// ascendPrefix calls fn with what m holds for keys with the prefix.
func ascendPrefix[V any](m sortedMap[V], prefix string, fn func(string, V)) {
	m.Ascend(prefix, func(key string, v V) bool {
		if !strings.HasPrefix(key, prefix) {
			return false
		}
		fn(key, v)
		return true
	})
}

// dropPrefix removes the n keys with the prefix, one by one if they are few, else
// by making the map anew without them: it loads keys in order ten times as fast
// as it removes them.
func dropPrefix(m *prefixMap, prefix string, n int) {
	if n < 100 || n < m.Len()/10 {
		keys := make([]string, 0, n)
		ascendPrefix(m, prefix, func(key string, _ prefixTombstone) { keys = append(keys, key) })
		for _, key := range keys {
			m.Delete(key)
		}
		return
	}
	rest := btree.NewMap[string, prefixTombstone](clearedDegree)
	load := func(key string, v prefixTombstone) bool {
		rest.Load(key, v)
		return true
	}
	m.Scan(func(key string, v prefixTombstone) bool { return key < prefix && load(key, v) })
	if end, some := prefixEnd(prefix); some {
		m.Ascend(end, load)
	}
	*m = *rest
}
