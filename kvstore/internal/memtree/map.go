package memtree

// Map is a sorted map from strings to 64-bit words. The zero Map is empty and ready to use. Concurrent
// reads are safe as long as no goroutine modifies or clones the Map. A Map that is copied by assignment
// shares its nodes with the original, so use Clone to obtain an independent copy.
//
// Map is not generic, because every package that uses a store would compile it again (see package sorted).
type Map struct {
	root  *node  // nil if the map is empty
	owner *owner // copy-on-write token, or nil if there has been no write since the last Clone
}

// Clone returns an independent copy of m in constant time.
func (m *Map) Clone() Map {
	m.owner = nil
	return *m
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
	if n == nil {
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
	m.ownRoot()
	if m.root.full() {
		m.root = newInner(m.owner, &keys{owner: m.owner}, []*node{m.root}, m.root.size)
		m.root.splitChild(0)
	}
	value, _ := m.root.slot(key, keep)
	return value
}

// Remove removes up to count consecutive entries, starting at the first key that is greater than or
// equal to from.
func (m *Map) Remove(from string, count int) {
	if m.root == nil || count <= 0 {
		return
	}
	m.ownRoot()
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
