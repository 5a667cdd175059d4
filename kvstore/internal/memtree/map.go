package memtree

// Map is a map that is sorted by its keys. The zero Map is empty and ready. Any number of goroutines may read
// one that nobody writes or clones. Assignment moves a Map: only Clone gives one that is independent.
type Map[V any] struct {
	root  *node[V] // nil: empty
	owner *owner   // nil: nothing was written since the last Clone
}

// Clone returns an independent copy, in constant time.
func (m *Map[V]) Clone() Map[V] {
	m.owner = nil
	return *m
}

// Len returns the number of entries.
func (m *Map[V]) Len() int {
	if m.root == nil {
		return 0
	}
	return m.root.size
}

// Get returns the value of a key.
func (m *Map[V]) Get(key string) (value V, found bool) {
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

// GetAt returns the entry that has index entries before it, if there is one.
func (m *Map[V]) GetAt(index int) (key string, value V, found bool) {
	if index < 0 || index >= m.Len() {
		return key, value, false
	}
	n := m.root
	for !n.leaf() {
		i := 0
		for ; index >= n.children[i].size; i++ {
			index -= n.children[i].size
		}
		n = n.children[i]
	}
	return n.keys.whole[index], n.values[index], true
}

// Set gives a key a value.
func (m *Map[V]) Set(key string, value V) {
	*m.Slot(key, func(key string) string { return key }) = value
}

// Slot returns the place of a key's value, to be read and written before the next call of any method. A
// missing key is added with the zero value; the Map then holds keep(key), which must be equal to key.
func (m *Map[V]) Slot(key string, keep func(string) string) *V {
	m.ownRoot()
	if m.root.full() {
		m.root = newInner(m.owner, &keys{owner: m.owner}, []*node[V]{m.root}, m.root.size)
		m.root.splitChild(0)
	}
	value, _ := m.root.slot(key, keep)
	return value
}

// Remove removes the first count entries whose keys are not below from, or as many as there are.
func (m *Map[V]) Remove(from string, count int) {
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

// ownRoot makes sure that there is a root, ready to be changed.
func (m *Map[V]) ownRoot() {
	if m.owner == nil {
		m.owner = new(owner)
	}
	if m.root == nil {
		m.root = newLeaf[V](m.owner, &keys{owner: m.owner}, nil)
	}
	m.root = m.root.ownedBy(m.owner)
}
