package kvstore

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// base is the state underneath the mutable memtable: the tree of the newest checkpoint, overlaid by
// the immutable memtable if there is one. A base is immutable. When a checkpoint completes, it is
// replaced by a new base with the same content.
type base struct {
	immutable *immutableMemtable // nil unless a checkpoint is pending or running
	root      *tree.Root         // nil for an in-memory store
	file      *file
}

// immutableMemtable is a frozen memtable that is waiting to be checkpointed or is being
// checkpointed. It also captures the rest of the store's state as of the instance at which it was
// frozen.
type immutableMemtable struct {
	memtable
	applied core.Instance
	meta    meta
	policy  *auth.Policy
	loads   []Load
	// mvcc is the frozen memtable of the MVCC store, or nil if the MVCC store is disabled. Only its
	// embedded memtable is set, not the metadata or the write counters.
	mvcc *immutableMemtable

	writtenBytes uint64 // total bytes written to this memtable

	// netKeySums caches the net number of keys that each range of entries adds, to speed up
	// counting keys by prefix. Only the goroutine that runs Apply uses it.
	netKeySums rangeSums[entry]
	// hiddenKeySums caches the number of keys that each range of prefix tombstones hides, to speed
	// up counting keys by prefix. Only the goroutine that runs Apply uses it.
	hiddenKeySums rangeSums[prefixTombstone]

	progress atomic.Uint32 // checkpoint progress, from 0 to progressScale
	// netKeysCache is the cached net change in the key count, or nil if it has not been computed
	// yet.
	netKeysCache atomic.Pointer[int]
}

// file is a reference-counted open store file. A file that has been replaced by a snapshot is
// closed when its last reader releases it.
type file struct {
	tree  *tree.Tree
	views atomic.Int64
	// damage holds the first damage that was not found by a page read of the tree, such as a finding
	// of the scrub.
	damage atomic.Pointer[error]
}

// retain adds a reference to the base's tree. It returns false if the tree has been replaced and
// its last reference has already been released.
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

// atomicBase holds the current base. Apply updates it when freezing a memtable, and the event loop
// updates it when a checkpoint completes. Both use compare-and-swap, so neither blocks the other.
type atomicBase struct{ p atomic.Pointer[base] }

// acquire retains and returns the current base. The caller must release it.
func (p *atomicBase) acquire() *base {
	for {
		if b := p.p.Load(); b.retain() {
			return b
		}
	}
}

// empty reports whether the base has no immutable memtable and no keys in its tree.
func (b *base) empty() bool { return b.immutable == nil && (b.root == nil || b.root.Keys() == 0) }

// keyCount returns the number of live keys in the base.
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

// keyCountBounds returns lower and upper bounds on the number of live keys without reading from
// disk. The bounds differ only if the immutable memtable has keys that have not yet been looked up
// in the tree.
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

// ascendingLookup returns a function that checks whether a key exists in the base. The function
// keeps the pages from its previous lookup, so it is fastest when called with keys in ascending
// order.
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
		if c == nil { // created lazily, because most lookup functions are never called
			c = b.root.Cursor()
		}
		found := c.SeekGE(key) && string(c.Key()) == key
		return found, c.Err()
	}
}

// visibility reports whether key exists according to this memtable. If known is false, the memtable
// has no information about key and the caller must consult the tree. m may be nil.
func (m *immutableMemtable) visibility(key string) (visible, known bool) {
	if m == nil {
		return false, false
	}
	if e, ok := m.entries.Get(key); ok {
		return !e.deleted(), true
	}
	return false, m.covers(key)
}

// count returns the number of live keys with the given prefix. The keys argument is the number of
// such keys in the underlying tree.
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

// cachedNetKeys is like netKeys, but caches the result.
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

// find looks up key in the immutable memtable and then in the tree.
func (b *base) find(key string) (v tree.Value, found bool, err error) {
	return b.findWith((*tree.Root).Find, key)
}

// treeFind looks up a key in a tree. It is either tree.Root.Find or tree.Root.FindCached.
type treeFind func(r *tree.Root, key string) (tree.Value, bool, error)

func (b *base) findWith(find treeFind, key string) (v tree.Value, found bool, err error) {
	if imm := b.immutable; imm != nil {
		if e, ok := imm.entries.Get(key); ok {
			v, err = imm.valueOf(e, &base{root: b.root})
			return v, !e.deleted(), err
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

// findOver looks up key in the memtable m, and then in the older state b that m overlays.
func (m *memtable) findOver(b *base, key string) (stored tree.Value, found bool, err error) {
	return m.findWith((*tree.Root).Find, b, key)
}

func (m *memtable) findWith(find treeFind, b *base, key string) (stored tree.Value, found bool, err error) {
	if e, ok := m.entries.Get(key); ok {
		stored, err = m.valueOf(e, b)
		return stored, !e.deleted(), err
	}
	if m.covers(key) {
		return tree.Value{}, false, nil
	}
	return b.findWith(find, key)
}

// valueOf returns the value of an entry of m. It resolves a link in b, the older state that m overlays.
func (m *memtable) valueOf(e entry, b *base) (tree.Value, error) {
	if !e.link() {
		return tree.ValueOf(m.values.of(e)), nil
	}
	source := string(m.values.of(e))
	v, found, err := b.find(source)
	if !found && err == nil {
		err = fmt.Errorf("%w: the source %.60q of an old version does not exist", mvcc.ErrInconsistent, source)
	}
	return v, err
}

// has reports whether key exists in the base.
func (b *base) has(key string) (bool, error) {
	if visible, known := b.immutable.visibility(key); known || b.root == nil {
		return visible, nil
	}
	return b.root.Has(key)
}

// count returns the number of live keys with the given prefix.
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

// prefixEnd returns the smallest key that is greater than all keys with the given prefix. The
// second result is false if no such key exists.
func prefixEnd(prefix string) (end string, some bool) {
	_, last := command.PrefixBounds(prefix)
	return last.Key, last.Some
}
