package kvstore

import (
	"strings"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/kvstore/internal/sorted"
)

// clearedDegree is the degree of the B-tree that holds prefix tombstones. Small nodes perform
// better, because a write after a view is published must copy every node on its path.
const clearedDegree = 16

// prefixTombstone marks all keys with a given prefix as deleted in the state underneath its
// memtable.
type prefixTombstone struct {
	hiddenKeys int // number of keys with the prefix in the underlying state
}

// prefixMap holds the prefix tombstones of a memtable, sorted by prefix. The zero value is empty. Most
// memtables have no such tombstone, so the B-tree is created only for the first one.
type prefixMap struct {
	// Map is a *prefixTree, or nil. The methods that prefixMap does not override require that it is not empty.
	sorted.Map[string, prefixTombstone]
}

type prefixTree = btree.Map[string, prefixTombstone]

// Len implements sortedMap.
func (m *prefixMap) Len() int {
	if m.Map == nil {
		return 0
	}
	return m.Map.Len()
}

// Ascend implements sortedMap.
func (m *prefixMap) Ascend(from string, fn func(string, prefixTombstone) bool) {
	if m.Map != nil {
		m.Map.(*prefixTree).Ascend(from, fn) // a call through the interface would move fn to the heap
	}
}

// covering returns the prefix of the tombstone that covers key, if there is one.
func (m *prefixMap) covering(key string) (prefix string, found bool) {
	if m.Map != nil {
		m.Map.(*prefixTree).Descend(key, func(p string, _ prefixTombstone) bool {
			prefix = p
			found = strings.HasPrefix(key, p)
			return false
		})
	}
	return prefix, found
}

// Set adds or replaces the tombstone for a prefix.
func (m *prefixMap) Set(prefix string, t prefixTombstone) {
	if m.Map == nil {
		m.Map = btree.NewMap[string, prefixTombstone](clearedDegree)
	}
	m.Map.Set(prefix, t)
}

// clone returns a copy-on-write copy of m in constant time.
func (m *prefixMap) clone() prefixMap {
	if m.Len() == 0 {
		return prefixMap{}
	}
	return prefixMap{m.Map.(*prefixTree).Copy()}
}

// dropPrefix removes the n keys with the given prefix from m. A few keys are deleted one by one.
// Otherwise the map is rebuilt without them, because bulk loading sorted keys is ten times faster
// than deleting them.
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
	m.Ascend("", func(key string, v prefixTombstone) bool { return key < prefix && load(key, v) })
	if end, some := prefixEnd(prefix); some {
		m.Ascend(end, load)
	}
	m.Map = rest
}
