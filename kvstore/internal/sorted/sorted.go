// Package sorted declares the interfaces through which the store holds the B-trees of tidwall/btree.
//
// The interfaces exist only to shorten builds. The compiler instantiates every generic type that it can
// reach from the types that a package uses, even through private fields and the signatures of private
// methods. With B-trees in the fields of kvstore.Store, each package that used a Store took about three
// seconds longer to compile. TestImportersDoNotCompileTheBTrees keeps that from returning.
//
// A function that creates a B-tree must not be inlined into other packages, for the same reason.
package sorted

// Map is a sorted map, and is implemented by *btree.Map. Each function that visits entries stops when
// visit returns false.
type Map[K, V any] interface {
	Len() int
	Get(key K) (value V, found bool)
	// GetAt returns the entry at the given position in ascending order, counting from 0.
	GetAt(index int) (key K, value V, found bool)
	Set(key K, value V) (previous V, replaced bool)
	Delete(key K) (previous V, found bool)
	// Ascend visits the keys that are not less than from, in ascending order.
	Ascend(from K, visit func(key K, value V) bool)
	// Descend visits the keys that are not greater than from, in descending order.
	Descend(from K, visit func(key K, value V) bool)
}

// Set is a sorted set of integers, and is implemented by *btree.Set.
type Set interface {
	Len() int
	Insert(key int64)
	Delete(key int64)
	Clear()
	// Scan visits all keys in ascending order, until visit returns false.
	Scan(visit func(key int64) bool)
}

// Items is a set with a custom order, and is implemented by *btree.BTreeG.
type Items[T any] interface {
	Len() int
	Min() (item T, found bool)
	Max() (item T, found bool)
	Set(item T) (previous T, replaced bool)
	Delete(item T) (previous T, found bool)
	Clear()
}
