package kvstore

import (
	"cmp"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// base is what lies below the mutable memtable: the immutable memtable, if there is one,
// over the tree of the newest checkpoint. It never changes; when a checkpoint is
// done, a base with the same content takes its place.
type base struct {
	immutable *immutableMemtable // nil: none
	root      *tree.Root         // nil: a store in memory only
	file      *file
}

// immutableMemtable is a memtable that is waiting for its checkpoint or being written by it,
// together with the rest of the state after instance applied.
type immutableMemtable struct {
	memtable
	applied core.Instance
	meta    meta
	policy  *auth.Policy
	// revised is that of the second map, with none of the state and the figures; nil while the feature is off.
	revised *immutableMemtable

	writtenEntries, writtenBytes uint64 // entries and bytes written to it

	netKeySums    rangeSums[entry]           // sums of entry.netKeys; only the apply job uses them
	hiddenKeySums rangeSums[prefixTombstone] // sums of hiddenKeys; only the apply job uses them

	progress     atomic.Uint32       // how much its checkpoint has written, from 0 to progressScale
	netKeysCache atomic.Pointer[int] // nil until cachedNetKeys has succeeded
}

// file is an open store file with a count of its readers. A file that a snapshot has replaced is
// closed when the count is zero.
type file struct {
	tree  *tree.Tree
	views atomic.Int64
}

// retain adds a reference to the base's tree. It fails if the tree has been replaced and its
// last reference released.
func (b *base) retain() bool {
	if b.root == nil {
		return true
	}
	b.file.views.Add(1)
	if b.root.Retain() {
		return true
	}
	b.file.views.Add(-1)
	return false
}

func (b *base) release() {
	if b.root == nil {
		return
	}
	b.root.Release()
	b.file.views.Add(-1)
}

// atomicBase publishes the current base. The apply job adds the immutable memtable and the owner
// replaces the tree, both by compare-and-swap, so neither waits for the other.
type atomicBase struct{ p atomic.Pointer[base] }

// acquire returns the present base, retained.
func (p *atomicBase) acquire() *base {
	for {
		if b := p.p.Load(); b.retain() {
			return b
		}
	}
}

// empty reports that nothing is visible.
func (b *base) empty() bool { return b.immutable == nil && (b.root == nil || b.root.Keys() == 0) }

// keyCount returns how many keys are visible.
func (b *base) keyCount() (int, error) {
	n := 0
	if b.root != nil {
		n = int(b.root.Keys())
	}
	if b.immutable == nil {
		return n, nil
	}
	net, err := b.immutable.cachedNetKeys(b.treeLookup())
	return n + net, err
}

// keyCountBounds bounds the number of visible keys without reading a page. The bounds are equal
// unless the immutable memtable has unresolved entries.
func (b *base) keyCountBounds() (lo, hi int) {
	if b.root != nil {
		lo = int(b.root.Keys())
	}
	imm := b.immutable
	if imm == nil {
		return lo, lo
	}
	if n := imm.netKeysCache.Load(); n != nil {
		return lo + *n, lo + *n
	}
	return lo + imm.keyDelta, lo + imm.keyDelta + imm.unresolved
}

// ascendingLookup returns a lookup in the base that is fast for ascending keys: it keeps the
// pages on the path to the last key.
func (b *base) ascendingLookup() lookup {
	below := b.treeLookup()
	return func(key string) (bool, error) {
		if visible, known := b.immutable.visibility(key); known {
			return visible, nil
		}
		return below(key)
	}
}

// treeLookup is like ascendingLookup, but ignores the immutable memtable.
func (b *base) treeLookup() lookup {
	if b.root == nil {
		return func(string) (bool, error) { return false, nil }
	}
	var c *tree.Cursor
	return func(key string) (bool, error) {
		if c == nil { // most lookups are never called
			c = b.root.Cursor()
		}
		found := c.SeekGE(key) && string(c.Key()) == key
		return found, c.Err()
	}
}

// visibility reports whether a key is visible. If known is false the tree decides. The receiver
// may be nil.
func (m *immutableMemtable) visibility(key string) (visible, known bool) {
	if m == nil {
		return false, false
	}
	if e, ok := m.entries.Get(key); ok {
		return !e.deleted(), true
	}
	return false, m.covers(key)
}

// count returns how many keys with the prefix are visible, given that the tree has keys of them.
func (m *immutableMemtable) count(prefix string, keys int, below lookup) (int, error) {
	if m.covers(prefix) {
		keys = 0
	} else {
		keys -= m.hiddenKeySums.prefix(&m.cleared, prefix, func(_ string, e prefixTombstone) int { return e.hiddenKeys })
	}
	var failed error
	net := m.netKeySums.prefix(&m.entries, prefix, func(key string, e entry) int {
		n, err := e.netKeys(key, below)
		failed = cmp.Or(failed, err)
		return n
	})
	return keys + net, failed
}

// cachedNetKeys returns netKeys, and keeps the result for later calls.
func (m *immutableMemtable) cachedNetKeys(below lookup) (int, error) {
	if n := m.netKeysCache.Load(); n != nil {
		return *n, nil
	}
	n, err := m.memtable.netKeys(below)
	if err == nil {
		m.netKeysCache.Store(&n)
	}
	return n, err
}

// find returns the value of a key.
func (b *base) find(key string) (v tree.Value, found bool, err error) {
	return b.findWith((*tree.Root).Find, key)
}

// treeFind is tree.Root.Find or FindCached.
type treeFind func(r *tree.Root, key string) (tree.Value, bool, error)

func (b *base) findWith(find treeFind, key string) (v tree.Value, found bool, err error) {
	if imm := b.immutable; imm != nil {
		if e, ok := imm.entries.Get(key); ok {
			return tree.ValueOf(imm.values.of(e)), !e.deleted(), nil
		}
		if imm.covers(key) {
			return tree.Value{}, false, nil
		}
	}
	if b.root == nil {
		return tree.Value{}, false, nil
	}
	return find(b.root, key)
}

// findOver returns the value of a key in a memtable and what lies below it.
func (m *memtable) findOver(b *base, key string) (stored tree.Value, found bool, err error) {
	return m.findWith((*tree.Root).Find, b, key)
}

func (m *memtable) findWith(find treeFind, b *base, key string) (stored tree.Value, found bool, err error) {
	if e, ok := m.entries.Get(key); ok {
		return tree.ValueOf(m.values.of(e)), !e.deleted(), nil
	}
	if m.covers(key) {
		return tree.Value{}, false, nil
	}
	return b.findWith(find, key)
}

// has reports whether a key is visible.
func (b *base) has(key string) (bool, error) {
	if visible, known := b.immutable.visibility(key); known || b.root == nil {
		return visible, nil
	}
	return b.root.Has(key)
}

// count returns how many keys with the prefix are visible.
func (b *base) count(prefix string) (int, error) {
	n := 0
	if b.root != nil {
		end, some := prefixEnd(prefix)
		keys, err := b.root.Count(prefix, tree.Bound{Key: end, Some: some})
		if err != nil {
			return 0, err
		}
		n = int(keys)
	}
	if b.immutable == nil {
		return n, nil
	}
	return b.immutable.count(prefix, n, b.treeLookup())
}

// prefixEnd returns the first key above all that have the prefix; none if there
// is no such key.
func prefixEnd(prefix string) (end string, some bool) {
	n := len(prefix)
	for n > 0 && prefix[n-1] == 0xff {
		n--
	}
	if n == 0 {
		return "", false
	}
	return prefix[:n-1] + string([]byte{prefix[n-1] + 1}), true
}
