package kvstore

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// The MVCC store is kept in a second ordered map with the same structure as the native key space: a
// mutable memtable, an immutable memtable, and a tree, which is the second tree in the store file.
// Both maps are frozen and checkpointed together.

// second returns the MVCC store's counterpart of b, which consists of the MVCC immutable memtable
// and tree. The result is valid while b is retained.
func (b *base) second() *base {
	second := &base{file: b.file}
	if b.immutable != nil {
		second.immutable = b.immutable.mvcc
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
	knownEmpty  *emptyRanges           // cache of key ranges without live keys, or nil when reading from a view
	failedReads *atomic.Uint64         // counter of failed reads, or nil during Apply, which counts them itself
	admitLoad   func(bytes int64) bool // see View.AdmittedMVCC, or nil
	err         error
	work        int64 // running total of the entries and bytes read
}

// succeeded records err if it is the first read error, and reports whether all reads so far have
// succeeded.
func (r *mapReader) succeeded(err error) bool {
	if err != nil && r.err == nil {
		r.err = err
		if r.failedReads != nil {
			r.failedReads.Add(1)
		}
	}
	return r.err == nil
}

var errLoadRefused = errors.New("the read was stopped before it loaded a value")

// mayLoad reports whether v may be read. If not, all further reads fail.
func (r *mapReader) mayLoad(v *tree.Value) bool {
	if r.admitLoad == nil || !v.InFile() || r.admitLoad(int64(v.Len())) {
		return true
	}
	r.err = cmp.Or(r.err, errLoadRefused)
	return false
}

// Err implements mvcc.Reader.
func (r *mapReader) Err() error { return r.err }

// Get implements mvcc.Reader.
func (r *mapReader) Get(key string) (value []byte, found bool) {
	stored, found, err := r.memtable.findOver(r.base, key)
	if found && err == nil && r.mayLoad(&stored) {
		value, err = stored.Read()
	}
	r.work += entryWork + int64(len(value))
	return value, r.succeeded(err) && found
}

// Ascend implements mvcc.Reader.
func (r *mapReader) Ascend(from, to string, visit func(key string, value []byte) bool) {
	c := newCursor(r.base, r.memtable)
	c.knownEmpty = r.knownEmpty
	c.seek(from)
	r.succeeded(walkKeys(&c, func(key string) bool { return key < to }, -1, func(key string) bool {
		stored := c.value()
		if !r.mayLoad(&stored) {
			return false
		}
		value, err := stored.Read()
		r.work += entryWork + int64(len(key)+len(value))
		return r.succeeded(err) && visit(key, value)
	}))
}

// Count implements mvcc.Reader. It iterates over the memtable entries in the range, but counts the
// tree's keys without visiting them.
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

// countOver returns the number of live keys in [from, to) in the memtable m combined with the older
// state underneath it. The countBelow function counts keys in that older state, and below looks up
// a single key in it.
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
		r.work += entryWork
		return r.succeeded(err)
	})
	return n
}

// mvccSpace gives updates read and write access to the MVCC store. It implements mvcc.Space and is
// not safe for concurrent use.
type mvccSpace struct {
	mapReader
	mutable mutableMemtable
	store   *Store
	// used is true if the instance that is being applied has accessed the MVCC store. The base
	// fields are nil while it is false.
	used bool

	// resultBytes is the total size of the large results returned so far by the current instance.
	// It is checked against maxInstanceResults.
	resultBytes int
}

func newMVCCSpace(store *Store) *mvccSpace {
	s := &mvccSpace{mutable: newMutableMemtable(nil), store: store}
	s.memtable = &s.mutable.memtable
	s.knownEmpty = &s.mutable.knownEmpty
	return s
}

// use prepares s for use by the current instance, with b as the state underneath its memtable. It
// returns s.
func (s *mvccSpace) use(b *base) *mvccSpace {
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
func (s *mvccSpace) Err() error { return cmp.Or(s.err, s.mutable.err) }

// Set implements mvcc.Space.
func (s *mvccSpace) Set(key string, value []byte) {
	s.mutable.set(key, value)
	s.notifyLessor(key, value)
}

// Delete implements mvcc.Space.
func (s *mvccSpace) Delete(key string) {
	s.mutable.remove(key)
	s.notifyLessor(key, nil)
}

// DeletePrefix implements mvcc.Space.
func (s *mvccSpace) DeletePrefix(prefix string) { s.mutable.clearPrefix(prefix) }

// Legacy implements mvcc.Space. It depends only on replicated state.
func (s *mvccSpace) Legacy() bool { return !atVersion6(s.store.fence, s.store.Setting()) }

// stopIfFatal makes the current instance fail if r reports a read error or an inconsistency.
func (s *mvccSpace) stopIfFatal(r *mvcc.Result) {
	if r.Refusal == mvcc.ErrUnreadable || r.Refusal == mvcc.ErrInconsistent {
		s.succeeded(cmp.Or(s.Err(), r.Err()))
	}
}

func (s *mvccSpace) notifyLessor(key string, value []byte) {
	if l, isLease := mvcc.LeaseWritten(key, value); isLease {
		s.store.lessor.NoteLease(l)
	}
}
