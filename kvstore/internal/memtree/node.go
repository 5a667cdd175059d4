package memtree

import (
	"slices"
	"sync/atomic"
)

// owner is the copy-on-write token of a Map, and is replaced after each Clone. A node that carries
// the Map's current owner is not shared, so the Map may modify it in place. The byte field gives
// each owner a distinct address.
type owner struct{ _ byte }

// node is either a leaf, with one value per key, or an inner node, with one more child than it has
// keys. In an inner node, key i is greater than all keys under child i, and less than or equal to
// all keys under child i+1. No node in a tree is empty.
type node struct {
	keys     *keys
	children []*node // nil in a leaf
	values   []uint64
	size     int32 // number of entries in the subtree
	// cachedSum is twice the total weight of the subtree plus one, or 0 if it is unknown (see Map.Sum).
	cachedSum atomic.Int32
	owner     *owner
}

// newLeaf returns a leaf that holds a copy of values. The node and its value array share a single
// allocation.
func newLeaf(o *owner, k *keys, values []uint64) *node {
	n := new(struct {
		node
		array [maxKeys]uint64
	})
	n.keys = k
	n.values = append(n.array[:0], values...)
	n.size = int32(len(values))
	n.owner = o
	return &n.node
}

// newInner is like newLeaf, but returns an inner node.
func newInner(o *owner, k *keys, children []*node, size int32) *node {
	n := new(struct {
		node
		array [maxKeys + 1]*node
	})
	n.keys = k
	n.children = append(n.array[:0], children...)
	n.size = size
	n.owner = o
	return &n.node
}

func (n *node) leaf() bool { return n.children == nil }
func (n *node) full() bool { return n.keys.count == maxKeys }

// childFor returns the index of the child whose subtree covers key.
func (n *node) childFor(key string) int {
	i, found := n.keys.search(key)
	if found {
		i++
	}
	return i
}

// ownedBy returns n if it is owned by o, and otherwise a copy of n that is owned by o.
func (n *node) ownedBy(o *owner) *node {
	switch {
	case n.owner == o:
		return n
	case n.leaf():
		return newLeaf(o, n.keys, n.values)
	default:
		return newInner(o, n.keys, n.children, n.size)
	}
}

// The following methods modify their receiver, so they must be called only on a node returned by
// ownedBy.

// ownChild returns child i for modification, copying it first if it is shared.
func (n *node) ownChild(i int) *node {
	if n.children[i].owner != n.owner {
		n.children[i] = n.children[i].ownedBy(n.owner)
	}
	return n.children[i]
}

// ownKeys returns the node's keys for modification, copying them first if they are shared.
func (n *node) ownKeys() *keys {
	if n.keys.owner != n.owner {
		n.keys = new(*n.keys)
		n.keys.owner = n.owner
	}
	return n.keys
}

// slot implements Map.Slot for a leaf that is not full. The caller updates the sizes and sums.
func (n *node) slot(key string, keep func(string) string) (value *uint64, added bool) {
	i, found := n.keys.search(key)
	if !found {
		var zero uint64
		n.ownKeys().insert(i, keep(key))
		n.values = slices.Insert(n.values, i, zero)
	}
	return &n.values[i], !found
}

// splitChild splits child i. The argument kept is the number of keys that stay, and the other keys move to a
// new child at index i+1.
func (n *node) splitChild(i, kept int) {
	left := n.ownChild(i)
	left.forgetSum()
	upper := new(*left.ownKeys())
	n.ownKeys().insert(i, upper.whole[kept])
	left.keys.keepOnly(0, kept)
	var right *node
	if left.leaf() {
		upper.keepOnly(kept, maxKeys)
		right = newLeaf(n.owner, upper, left.values[kept:])
		left.values = slices.Delete(left.values, kept, maxKeys)
	} else {
		upper.keepOnly(kept+1, maxKeys)
		right = newInner(n.owner, upper, left.children[kept+1:], sizeOf(left.children[kept+1:]))
		left.children = slices.Delete(left.children, kept+1, maxKeys+1)
	}
	left.size -= right.size
	n.children = slices.Insert(n.children, i+1, right)
}

func sizeOf(nodes []*node) (size int32) {
	for _, n := range nodes {
		size += n.size
	}
	return size
}

// remove implements Map.Remove for the subtree of n. It returns the number of entries removed.
func (n *node) remove(from string, count int) (removed int) {
	n.forgetSum()
	if n.leaf() {
		i, _ := n.keys.search(from)
		removed = min(count, len(n.values)-i)
		n.ownKeys().remove(i, i+removed)
		n.values = slices.Delete(n.values, i, i+removed)
	} else {
		removed = n.removeFromChildren(from, count)
	}
	n.size -= int32(removed)
	return removed
}

func (n *node) removeFromChildren(from string, count int) (removed int) {
	for i := n.childFor(from); i < len(n.children) && removed < count; {
		removed += n.ownChild(i).remove(from, count-removed)
		if n.children[i].size > 0 {
			i++
			continue
		}
		n.children = slices.Delete(n.children, i, i+1)
		if len(n.children) > 0 {
			separator := max(i-1, 0)
			n.ownKeys().remove(separator, separator+1)
		}
	}
	return removed
}
