package kvstore

import (
	"cmp"
	"errors"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core/rare"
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

// mapReader implements mvcc.HeadReader.
type mapReader struct {
	memtable    *memtable
	base        *base
	knownEmpty  *emptyRanges           // cache of key ranges without live keys, or nil when reading from a view
	preloaded   *preloadedValues       // see Store.ReadAhead, or nil when reading from a view
	failedReads *atomic.Uint64         // counter of failed reads, or nil during Apply, which counts them itself
	admitLoad   func(bytes int64) bool // see View.AdmittedMVCC, or nil
	err         error
	work        *workCounter // nil when reading from a view
	rare        rare.Hook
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

// load reads the values that are still in the file, in parallel, and reports whether all reads so far
// have succeeded. If admitLoad refuses, all further reads fail.
func (r *mapReader) load(values []tree.Value) bool {
	var bytes int64
	for i := range values {
		if values[i].InFile() {
			bytes += int64(values[i].Len())
		}
	}
	if bytes == 0 || r.err != nil {
		return r.err == nil
	}
	if r.admitLoad != nil && !r.admitLoad(bytes) {
		r.err = errLoadRefused
		return false
	}
	if r.preloaded != nil {
		r.preloaded.needed = true
	}
	return r.succeeded(tree.ReadValues(values))
}

// read returns the bytes of v, or nil if a read has failed.
func (r *mapReader) read(v tree.Value) []byte {
	if v.InFile() {
		loaded := []tree.Value{v}
		if !r.load(loaded) {
			return nil
		}
		v = loaded[0]
	}
	value, _ := v.Read() // cannot fail, because the value is in memory
	r.work.add(int64(len(value)))
	return value
}

// maxLoadedWithHead is the size up to which a value is loaded completely if its head has to be read
// from the file. This applies to large plain records, and saves a second read.
const maxLoadedWithHead = 16 << 10

func loadsWithHead(v *tree.Value) bool { return !v.HasHead() && v.Len() <= maxLoadedWithHead }

// record converts v without loading a large value.
func (r *mapReader) record(v tree.Value) mvcc.Record {
	if !v.InFile() || loadsWithHead(&v) {
		return mvcc.Record{Bytes: r.read(v), Len: v.Len()}
	}
	handle := new(v)
	if !handle.HasHead() {
		r.work.add(tree.PageSize)
	}
	head, err := handle.Head()
	r.succeeded(err)
	return mvcc.Record{Bytes: head, Len: v.Len(), Handle: handle}
}

func (r *mapReader) find(key string) (v tree.Value, found bool) {
	r.work.add(entryWork)
	v, found, err := r.memtable.findOver(r.base, key)
	if r.preloaded != nil {
		r.preloaded.substitute(r.base, key, &v)
	}
	return v, r.succeeded(err) && found
}

// walk calls visit for each entry in [from, to), until visit returns false or a read fails.
func (r *mapReader) walk(from, to string, visit func(key string, v tree.Value) bool) {
	c := newCursor(r.base, r.memtable)
	c.knownEmpty = r.knownEmpty
	c.seek(from)
	r.succeeded(walkKeys(&c, func(key string) bool { return key < to }, -1, func(key string) bool {
		v := c.value()
		r.work.add(entryWork + int64(len(key)))
		return r.succeeded(c.linkErr) && visit(key, v)
	}))
}

// Rare returns the hook of the store, which package mvcc requests from its Reader.
func (r *mapReader) Rare() rare.Hook { return r.rare }

// Err implements mvcc.Reader.
func (r *mapReader) Err() error { return r.err }

// Get implements mvcc.Reader.
func (r *mapReader) Get(key string) (value []byte, found bool) {
	v, found := r.find(key)
	if found {
		value = r.read(v)
	}
	return value, found && r.err == nil
}

// Find implements mvcc.HeadReader.
func (r *mapReader) Find(key string) (record mvcc.Record, found bool) {
	v, found := r.find(key)
	if found {
		record = r.record(v)
	}
	return record, found && r.err == nil
}

// Ascend implements mvcc.Reader.
func (r *mapReader) Ascend(from, to string, visit func(key string, value []byte) bool) {
	r.walk(from, to, func(key string, v tree.Value) bool {
		value := r.read(v)
		return r.err == nil && visit(key, value)
	})
}

// maxScanAhead is the most entries by which Scan reads ahead of its caller.
const maxScanAhead = 64

// Scan implements mvcc.HeadReader. While it meets heads that are not in the leaves, it reads them in
// batches that double in size.
func (r *mapReader) Scan(from, to string, visit func(key string, record mvcc.Record) bool) {
	var keys []string
	var values []tree.Value
	window := 1
	going := true
	emit := func(key string, v tree.Value) {
		record := r.record(v)
		going = r.err == nil && visit(key, record)
	}
	flush := func() {
		going = going && r.loadHeads(values)
		for i := 0; i < len(keys) && going; i++ {
			emit(keys[i], values[i])
		}
		keys = keys[:0]
		values = values[:0]
		window = min(2*window, maxScanAhead)
	}
	r.walk(from, to, func(key string, v tree.Value) bool {
		if len(keys) == 0 && v.HasHead() {
			emit(key, v)
			return going
		}
		keys = append(keys, key)
		values = append(values, v)
		if len(keys) == window {
			flush()
		}
		return going
	})
	flush()
}

// loadHeads performs the reads that record would perform for the values, in parallel.
func (r *mapReader) loadHeads(values []tree.Value) bool {
	var small []tree.Value
	for i := range values {
		if loadsWithHead(&values[i]) {
			small = append(small, values[i])
		}
	}
	if !r.load(small) {
		return false
	}
	for i := range values {
		if loadsWithHead(&values[i]) {
			values[i] = small[0]
			small = small[1:]
		}
	}
	return true
}

// Load implements mvcc.HeadReader.
func (r *mapReader) Load(handles []any) [][]byte {
	values := make([]tree.Value, len(handles))
	for i, handle := range handles {
		values[i] = *handle.(*tree.Value)
	}
	if !r.load(values) {
		return nil
	}
	loaded := make([][]byte, len(values))
	for i := range values {
		loaded[i] = r.read(values[i])
	}
	return loaded
}

// Count implements mvcc.Reader. It visits only the keys near the ends of the range.
func (r *mapReader) Count(from, to string) int {
	r.work.add(entryWork)
	return countOver(r.memtable, from, to, r.countInBase)
}

func (r *mapReader) countInBase(from, to string) int {
	if imm := r.base.immutable; imm != nil {
		return countOver(&imm.memtable, from, to, r.countInTree)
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
// state underneath it. The countBelow function counts keys in that older state. The memtables of the
// MVCC store have no unresolved entries.
func countOver(m *memtable, from, to string, countBelow func(from, to string) int) int {
	n := countBelow(from, to)
	first, covered := m.cleared.covering(from)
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
	return n + m.entries.Sum(from, to, func(e uint64) int { return entry(e).resolvedNetKeys() })
}

// mvccSpace gives updates read and write access to the MVCC store. It implements mvcc.Space and is
// not safe for concurrent use.
type mvccSpace struct {
	mapReader
	mutable  mutableMemtable
	store    *Store
	executor mvcc.Executor
	// used is true if the instance that is being applied has accessed the MVCC store. The base
	// fields are nil while it is false.
	used bool

	// resultBytes is the total size of the large results returned so far by the current instance.
	// It is checked against maxInstanceResults.
	resultBytes int
}

func newMVCCSpace(store *Store) *mvccSpace {
	s := &mvccSpace{mutable: newMutableMemtable(nil, &store.opts, &store.totalWork), store: store,
		mapReader: mapReader{rare: store.opts.Rare}}
	s.work = &store.totalWork
	s.executor.LeaseSeed = store.leaseSeed
	s.memtable = &s.mutable.memtable
	s.knownEmpty = &s.mutable.knownEmpty
	s.preloaded = &s.mutable.preloaded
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
	s.SetKnown(key, value, s.mutable.has(key))
}

// SetKnown implements mvcc.Space.
func (s *mvccSpace) SetKnown(key string, value []byte, exists bool) {
	s.mutable.setKnown(key, value, exists)
	s.notifyLessor(key, value)
}

// Insert implements mvcc.Space.
func (s *mvccSpace) Insert(key, value []byte) {
	s.SetKnown(s.mutable.arena.keys.copyKey(key), value, false)
}

// Copy implements mvcc.Space. The write counters depend only on the arguments, because the source may
// be in the mutable memtable on one node and in the tree on another. A checkpoint moves a split record,
// but has to write any other value again.
func (s *mvccSpace) Copy(key []byte, from mvcc.Source) {
	if from.Split {
		s.mutable.countWrite(len(key) + len(from.Key))
	} else {
		s.mutable.countWrite(len(key) + from.Len)
		s.mutable.blobs++
	}
	s.mutable.setFrom(s.mutable.arena.keys.copyKey(key), from.Key)
}

// Delete implements mvcc.Space.
func (s *mvccSpace) Delete(key string) {
	s.mutable.remove(key)
	s.notifyLessor(key, nil)
}

// DeleteKnown implements mvcc.Space.
func (s *mvccSpace) DeleteKnown(key []byte) {
	copied := s.mutable.arena.keys.copyKey(key)
	s.mutable.removeKnown(copied)
	s.notifyLessor(copied, nil)
}

// DeletePrefix implements mvcc.Space.
func (s *mvccSpace) DeletePrefix(prefix string) { s.mutable.clearPrefix(prefix) }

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
