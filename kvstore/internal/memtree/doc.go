// Package memtree is the map that holds a memtable's entries: a copy-on-write B+tree in memory, with strings
// as keys.
//
//	node ──> keys     prefix "/pods/web-" | heads "1", "17/stat", "2" | the whole keys
//	  └────> values, or children
//
// A search in an ordinary tree of strings misses the processor's cache at each key that it compares. Here a
// node has the prefix that its keys share, and each key's head: the first bytes behind that prefix, as a
// number. A search compares numbers, and reads whole keys only where heads are equal.
//
// A clone shares all nodes, and a write copies those on its path. The copy of a node still shares its keys,
// which are two thirds of it, until one is added or removed.
//
// Nodes are never merged; one is dropped when it is empty. So memory and height are bounded by the number of
// keys that were ever added, which suits a memtable: its writes are counted, and it is dropped as a whole.
//
// # Reading order
//
//	keys.go      the keys of one node, and the search among them
//	node.go      nodes, their copies and their splits
//	map.go       reads and writes
//	iterator.go  walks in both directions
package memtree
