package kvstore

import (
	"cmp"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/lessor"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// The revised key space lies in a second ordered map, made like the first: a mutable memtable over an
// immutable one over a tree, the file's second. Both maps are frozen and written together.

// second returns what lies below the second map's mutable memtable. It is valid while b is retained.
func (b *base) second() *base {
	second := &base{file: b.file}
	if b.immutable != nil {
		second.immutable = b.immutable.revised
	}
	if b.root != nil {
		second.root = b.root.Second()
	}
	return second
}

// mapReader implements mvcc.Reader.
type mapReader struct {
	memtable    *memtable
	base        *base
	knownEmpty  *emptyRanges   // nil in a view
	failedReads *atomic.Uint64 // nil in the apply job, which counts its failure itself
	err         error
}

// succeeded records the first failed read, and reports whether there has been none.
func (r *mapReader) succeeded(err error) bool {
	if err != nil && r.err == nil {
		r.err = err
		if r.failedReads != nil {
			r.failedReads.Add(1)
		}
	}
	return r.err == nil
}

// Err implements mvcc.Reader.
func (r *mapReader) Err() error { return r.err }

// Get implements mvcc.Reader.
func (r *mapReader) Get(key string) (value []byte, found bool) {
	stored, found, err := r.memtable.findOver(r.base, key)
	if found && err == nil {
		value, err = stored.Read()
	}
	return value, r.succeeded(err) && found
}

// Ascend implements mvcc.Reader.
func (r *mapReader) Ascend(from, to string, visit func(key string, value []byte) bool) {
	c := newCursor(r.base, r.memtable)
	c.knownEmpty = r.knownEmpty
	c.seek(from)
	r.succeeded(walkKeys(&c, func(key string) bool { return key < to }, -1, func(key string) bool {
		stored := c.value()
		value, err := stored.Read()
		return r.succeeded(err) && visit(key, value)
	}))
}

// Count implements mvcc.Reader. It visits the entries of the memtables within the range, but not those
// of the tree.
func (r *mapReader) Count(from, to string) int {
	return r.countOver(r.memtable, from, to, r.countInBase, r.base.ascendingLookup())
}

func (r *mapReader) countInBase(from, to string) int {
	if imm := r.base.immutable; imm != nil {
		return r.countOver(&imm.memtable, from, to, r.countInTree, r.base.treeLookup())
	}
	return r.countInTree(from, to)
}

func (r *mapReader) countInTree(from, to string) int {
	if r.base.root == nil {
		return 0
	}
	n, err := r.base.root.Count(from, tree.Below(to))
	r.succeeded(err)
	return int(n)
}

// countOver returns how many keys of [from, to) a memtable shows, given the state below it.
func (r *mapReader) countOver(m *memtable, from, to string, countBelow func(from, to string) int, below lookup) int {
	n := countBelow(from, to)
	first, covered := m.covering(from)
	if !covered {
		first = from
	}
	m.cleared.Ascend(first, func(prefix string, _ prefixTombstone) bool {
		end, some := prefixEnd(prefix)
		if !some || end > to {
			end = to
		}
		n -= countBelow(max(prefix, from), end)
		return end < to
	})
	m.entries.Ascend(from, func(key string, e entry) bool {
		if key >= to {
			return false
		}
		net, err := e.netKeys(key, below)
		n += net
		return r.succeeded(err)
	})
	return n
}

// revisedSpace is the second map as updates see it. It implements mvcc.Space, and belongs to the apply job.
type revisedSpace struct {
	mapReader
	mutable mutableMemtable
	keeper  *lessor.Lessor
	used    bool // by the instance that is being applied; only then it has a base

	resultBytes int // of the large results of that instance
}

func newRevisedSpace(k *lessor.Lessor) *revisedSpace {
	s := &revisedSpace{mutable: newMutableMemtable(nil), keeper: k}
	s.memtable = &s.mutable.memtable
	s.knownEmpty = &s.mutable.knownEmpty
	return s
}

// use lays the space over the second map of a base, until the instance ends.
func (s *revisedSpace) use(b *base) *revisedSpace {
	if !s.used {
		s.base = b.second()
		s.used = true
		s.mutable.base = s.base
		s.mutable.writtenEntries = 0
		s.mutable.writtenBytes = 0
	}
	return s
}

// Err implements mvcc.Reader.
func (s *revisedSpace) Err() error { return cmp.Or(s.err, s.mutable.err) }

// Set implements mvcc.Space.
func (s *revisedSpace) Set(key string, value []byte) {
	s.mutable.set(key, value)
	s.tellKeeper(key, value)
}

// Delete implements mvcc.Space.
func (s *revisedSpace) Delete(key string) {
	s.mutable.remove(key)
	s.tellKeeper(key, nil)
}

// DeletePrefix implements mvcc.Space.
func (s *revisedSpace) DeletePrefix(prefix string) { s.mutable.clearPrefix(prefix) }

func (s *revisedSpace) tellKeeper(key string, value []byte) {
	if l, isLease := mvcc.LeaseWritten(key, value); isLease {
		s.keeper.NoteLease(l)
	}
}
