// Package memtree implements the sorted map that holds the entries of a memtable. It is an
// in-memory copy-on-write B+tree with string keys.
//
//	node ──> keys     prefix "/pods/web-" | heads "1", "17/stat", "2" | the whole keys
//	  └────> values, or children
//
// A search in an ordinary tree of strings incurs a CPU cache miss for each key that it compares. To
// avoid this, each node stores the common prefix of its keys and, for each key, a head: the first
// bytes after that prefix, packed into an integer. A search compares these integers, and reads the
// full keys only when the heads are equal.
//
// A clone shares all nodes with the original, and a write copies the nodes on its path. A copied
// node continues to share its keys, which make up two thirds of its size, until a key is added or
// removed.
//
// A write remembers its path. If the next key belongs in the same leaf, no inner node is searched. A
// long run of such writes splits a leaf at its own position instead of in the middle.
//
// Nodes are never merged, but a node is dropped when it becomes empty. Memory use and tree height
// are therefore bounded by the number of keys ever added. This suits a memtable, which accepts a
// limited number of writes and is then discarded as a whole.
//
// # Reading order
//
//	keys.go      the keys of one node, and searching them
//	node.go      nodes, copy-on-write and splits
//	map.go       reads and writes
//	filter.go    rejecting missing keys without a search
//	iterator.go  iteration in both directions
//	sum.go       sums over key ranges
package memtree
