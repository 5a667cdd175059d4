package memtree

import "strings"

// Map is a sorted map from strings to 64-bit words. The zero Map is empty and ready to use. Concurrent
// reads are safe as long as no goroutine modifies or clones the Map. A Map that is copied by assignment
// shares its nodes with the original, so use Clone to obtain an independent copy.
//
// Map is not generic, because every package that uses a store would compile it again (see package sorted).
type Map struct {
	root   *node   // nil if the map is empty
	owner  *owner  // copy-on-write token, or nil if there has been no write since the last Clone
	filter *filter // includes all keys of m, or is nil while m is small

	// path holds the nodes from the root to the leaf of the previous Slot, all of which m owns. It lets a run
	// of nearby keys skip the search of the inner nodes. Remove and Clone empty it.
	path []*node
	// pathEnd is the exclusive upper bound of the keys that belong in that leaf, or nil if there is none.
	pathEnd *string
	run     int // number of consecutive calls of Slot that have reused the path
}

// Clone returns an independent copy of m in constant time.
func (m *Map) Clone() Map {
	m.owner = nil
	m.path = m.path[:0]
	return Map{root: m.root, filter: m.filter}
}

// Len returns the number of entries.
func (m *Map) Len() int {
	if m.root == nil {
		return 0
	}
	return int(m.root.size)
}

// Get returns the value for key, and reports whether the key exists.
func (m *Map) Get(key string) (value uint64, found bool) {
	n := m.root
	if n == nil || m.filter.excludes(key) {
		return value, false
	}
	for !n.leaf() {
		n = n.children[n.childFor(key)]
	}
	i, found := n.keys.search(key)
	if found {
		value = n.values[i]
	}
	return value, found
}

// GetAt returns the entry at the given zero-based index in key order. found is false if the index
// is out of range.
func (m *Map) GetAt(index int) (key string, value uint64, found bool) {
	if index < 0 || index >= m.Len() {
		return key, value, false
	}
	n := m.root
	for !n.leaf() {
		i := 0
		for ; index >= int(n.children[i].size); i++ {
			index -= int(n.children[i].size)
		}
		n = n.children[i]
	}
	return n.keys.whole[index], n.values[index], true
}

// Set stores value under key.
func (m *Map) Set(key string, value uint64) {
	*m.Slot(key, func(key string) string { return key }) = value
}

// Slot returns a pointer to the value for key. The pointer is valid until the next method call on
// m. If the key does not exist, it is added with the zero value. In that case the Map calls keep to
// obtain the copy of key that it stores, which lets the caller control the allocation.
func (m *Map) Slot(key string, keep func(string) string) *uint64 {
	if m.pathLeadsTo(key) {
		m.run++
	} else {
		m.descend(key)
		m.run = 0
	}
	value, added := m.path[len(m.path)-1].slot(key, keep)
	for _, n := range m.path {
		n.forgetSum()
		if added {
			n.size++
		}
	}
	if added {
		m.addToFilter(key)
	}
	return value
}

// pathLeadsTo reports whether key belongs in the leaf at the end of m.path, and fits there. Outside a run,
// the test of the prefix rejects most other keys without a cache miss.
func (m *Map) pathLeadsTo(key string) bool {
	if len(m.path) == 0 {
		return false
	}
	leaf := m.path[len(m.path)-1]
	return !leaf.full() && (m.run > 0 || strings.HasPrefix(key, leaf.keys.prefix)) &&
		key >= leaf.keys.whole[0] && (m.pathEnd == nil || key < *m.pathEnd)
}

// descend makes m.path lead to the leaf for key. It splits full nodes on the way down, so that a split never
// has to propagate upwards.
func (m *Map) descend(key string) {
	m.ownRoot()
	if m.root.full() {
		m.root = newInner(m.owner, &keys{owner: m.owner}, []*node{m.root}, m.root.size)
		m.root.splitChild(0, maxKeys/2)
	}
	n := m.root
	m.path = append(m.path[:0], n)
	m.pathEnd = nil
	for !n.leaf() {
		i := n.childFor(key)
		if n.ownChild(i).full() {
			n.splitChild(i, m.splitPoint(n.children[i], key))
			i = n.childFor(key)
		}
		if i < n.keys.count {
			m.pathEnd = &n.keys.whole[i]
		}
		n = n.children[i]
		m.path = append(m.path, n)
	}
}

// longRun is the length from which a run is expected to continue.
const longRun = maxKeys / 3

// splitPoint returns the number of keys that the full node n keeps when it is split to add key. A long run of
// ascending keys never returns to a leaf, so an even split would leave half of each leaf unused.
func (m *Map) splitPoint(n *node, key string) int {
	if m.run < longRun || !n.leaf() {
		return maxKeys / 2
	}
	i, _ := n.keys.search(key)
	return min(max(i, maxKeys/2), maxKeys-1)
}

// Remove removes up to count consecutive entries, starting at the first key that is greater than or
// equal to from.
func (m *Map) Remove(from string, count int) {
	if m.root == nil || count <= 0 {
		return
	}
	m.ownRoot()
	m.path = m.path[:0]
	m.root.remove(from, count)
	for len(m.root.children) == 1 {
		m.root = m.root.children[0]
	}
	if m.root.size == 0 {
		m.root = nil
	}
}

// ownRoot ensures that m has a root node that it can modify in place.
func (m *Map) ownRoot() {
	if m.owner == nil {
		m.owner = new(owner)
	}
	if m.root == nil {
		m.root = newLeaf(m.owner, &keys{owner: m.owner}, nil)
	}
	m.root = m.root.ownedBy(m.owner)
}
