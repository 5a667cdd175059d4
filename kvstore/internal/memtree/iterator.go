package memtree

// Iterator iterates over a Map in either direction. The Map must not be modified while the Iterator
// is in use. Each positioning method reports whether the Iterator is at an entry. Key, Value, Next
// and Prev may be called only if it is.
type Iterator struct {
	root *node
	path []position // inner nodes from the root to the current leaf
	position
}

// position identifies an entry of a leaf, or a child of an inner node.
type position struct {
	node  *node
	index int
}

// usualHeight is the number of levels of inner nodes in a tree with a few million entries.
const usualHeight = 4

// Iterator returns an unpositioned Iterator over m.
func (m *Map) Iterator() Iterator { return Iterator{root: m.root} }

// Ascend calls fn, in ascending order, for each entry whose key is greater than or equal to from.
// It stops early if fn returns false.
func (m *Map) Ascend(from string, fn func(key string, value uint64) bool) {
	it := m.Iterator()
	for ok := it.Seek(from); ok && fn(it.Key(), it.Value()); {
		ok = it.Next()
	}
}

// Key returns the key of the current entry.
func (it *Iterator) Key() string { return it.node.keys.whole[it.index] }

// Value returns the value of the current entry.
func (it *Iterator) Value() uint64 { return it.node.values[it.index] }

// Seek moves to the first key that is greater than or equal to key.
func (it *Iterator) Seek(key string) bool {
	if it.root == nil {
		return false
	}
	it.path = it.path[:0]
	for it.node = it.root; !it.node.leaf(); {
		it.enter(it.node.childFor(key))
	}
	it.index, _ = it.node.keys.search(key)
	return it.index < len(it.node.values) || it.leaveLeaf(up)
}

// Last moves to the last key.
func (it *Iterator) Last() bool {
	if it.root == nil {
		return false
	}
	it.path = it.path[:0]
	it.node = it.root
	it.enterLeaf(down)
	return true
}

// Next moves to the next key.
func (it *Iterator) Next() bool {
	it.index++
	return it.index < len(it.node.values) || it.leaveLeaf(up)
}

// Prev moves to the previous key.
func (it *Iterator) Prev() bool {
	it.index--
	return it.index >= 0 || it.leaveLeaf(down)
}

// up and down are the directions of iteration, expressed as index increments.
const (
	up   = 1
	down = -1
)

// leaveLeaf moves to the nearest entry of the adjacent leaf in the given direction. It returns
// false if there is no such leaf.
func (it *Iterator) leaveLeaf(direction int) bool {
	for len(it.path) > 0 {
		it.position = it.path[len(it.path)-1]
		it.path = it.path[:len(it.path)-1]
		if i := it.index + direction; i >= 0 && i < len(it.node.children) {
			it.enter(i)
			it.enterLeaf(direction)
			return true
		}
	}
	return false
}

// enterLeaf descends from the current node to the first entry of its subtree, or to the last entry
// if direction is down.
func (it *Iterator) enterLeaf(direction int) {
	begin := func(length int) int {
		if direction == up {
			return 0
		}
		return length - 1
	}
	for !it.node.leaf() {
		it.enter(begin(len(it.node.children)))
	}
	it.index = begin(len(it.node.values))
}

// enter descends to the given child of the current node.
func (it *Iterator) enter(child int) {
	if it.path == nil {
		it.path = make([]position, 0, usualHeight)
	}
	it.path = append(it.path, position{it.node, child})
	it.node = it.node.children[child]
}
