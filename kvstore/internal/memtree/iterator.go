package memtree

// Iterator is a place in a Map, which must not be written while it is used. Each move reports whether there
// is an entry at the new place. Key, Value, Next and Prev may be called only if there is.
type Iterator[V any] struct {
	root *node[V]
	path []place[V] // the inner nodes above the leaf
	place[V]
}

// place is an entry of a leaf, or a child of an inner node.
type place[V any] struct {
	node  *node[V]
	index int
}

// usualHeight is how many levels of inner nodes some millions of entries have.
const usualHeight = 4

// Iterator returns an Iterator that is at no entry yet.
func (m *Map[V]) Iterator() Iterator[V] { return Iterator[V]{root: m.root} }

// Ascend calls fn with the entries whose keys are not below from, ascending, until it returns false.
func (m *Map[V]) Ascend(from string, fn func(key string, value V) bool) {
	it := m.Iterator()
	for ok := it.Seek(from); ok && fn(it.Key(), it.Value()); {
		ok = it.Next()
	}
}

// Key returns the key of the present entry.
func (it *Iterator[V]) Key() string { return it.node.keys.whole[it.index] }

// Value returns the value of the present entry.
func (it *Iterator[V]) Value() V { return it.node.values[it.index] }

// Seek goes to the first key that is not below key.
func (it *Iterator[V]) Seek(key string) bool {
	if it.root == nil {
		return false
	}
	it.path = it.path[:0]
	for it.node = it.root; !it.node.leaf(); {
		it.enter(it.node.childFor(key))
	}
	it.index, _ = it.node.keys.search(key)
	return it.index < it.node.size || it.leaveLeaf(up)
}

// Last goes to the last key.
func (it *Iterator[V]) Last() bool {
	if it.root == nil {
		return false
	}
	it.path = it.path[:0]
	it.node = it.root
	it.enterLeaf(down)
	return true
}

// Next goes to the next higher key.
func (it *Iterator[V]) Next() bool {
	it.index++
	return it.index < len(it.node.values) || it.leaveLeaf(up)
}

// Prev goes to the next lower key.
func (it *Iterator[V]) Prev() bool {
	it.index--
	return it.index >= 0 || it.leaveLeaf(down)
}

// The directions of a walk, as steps of an index.
const (
	up   = 1
	down = -1
)

// leaveLeaf goes to the nearest entry of the next leaf in a direction.
func (it *Iterator[V]) leaveLeaf(direction int) bool {
	for len(it.path) > 0 {
		it.place = it.path[len(it.path)-1]
		it.path = it.path[:len(it.path)-1]
		if i := it.index + direction; i >= 0 && i < len(it.node.children) {
			it.enter(i)
			it.enterLeaf(direction)
			return true
		}
	}
	return false
}

// enterLeaf goes to the entry below the present node at which a walk in that direction begins.
func (it *Iterator[V]) enterLeaf(direction int) {
	begin := func(length int) int {
		if direction == up {
			return 0
		}
		return length - 1
	}
	for !it.node.leaf() {
		it.enter(begin(len(it.node.children)))
	}
	it.index = begin(it.node.size)
}

// enter goes to a child of the present node.
func (it *Iterator[V]) enter(child int) {
	if it.path == nil {
		it.path = make([]place[V], 0, usualHeight)
	}
	it.path = append(it.path, place[V]{it.node, child})
	it.node = it.node.children[child]
}
