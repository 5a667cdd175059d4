package kvstore

import (
	"bytes"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// txn executes one top-level update against the mutable memtable.
//
// A sequence or user function writes to writeSet, which is committed only if the whole update
// succeeds, so a failure has no effect. Later steps see the contents of writeSet. The exceptions
// are DeletePrefix and AssertRange, which see its prefix tombstones but not its entries, as in the
// OCaml Arakoon.
type txn struct {
	mutable    mutableMemtable
	calls      calls
	atomic     bool        // true while a sequence or user function is running
	writeSet   memtable    // uncommitted writes, empty unless atomic is true
	knownEmpty emptyRanges // cached ranges deleted by the prefix tombstones in writeSet
}

// outcome is the result of a top-level update. The returned value is kept outside Result.Option,
// because it may be large and is read only on demand.
type outcome struct {
	command.Result
	value tree.Value
	some  bool // true if the update returned a value
	// mvccResult is the full result of an MVCC update. The embedded Result then holds only a
	// summary.
	mvccResult *mvcc.Result
	// textUnchained is true if Message is left out of the hash that nodes compare, so that its
	// wording may differ between versions.
	textUnchained bool
}

// run executes a top-level update.
func (t *txn) run(u command.Update) outcome {
	switch u := u.(type) {
	case command.TestAndSet:
		before, some := t.testAndSet(u)
		return outcome{value: before, some: some}
	case command.Replace:
		before, some := t.find(u.Key)
		t.store(u.Key, u.Wanted)
		return outcome{value: before, some: some}
	case command.Sequence, command.UserFunction:
		r := t.atomically(u)
		value := tree.ValueOf(r.Option.Bytes)
		some := r.Option.Some
		r.Option = command.None
		return outcome{Result: r, value: value, some: some}
	default:
		return outcome{Result: t.execute(u)}
	}
}

// atomically executes u and commits its writes only if it succeeds.
func (t *txn) atomically(u command.Update) command.Result {
	entries, bytes := t.mutable.writtenEntries, t.mutable.writtenBytes
	t.calls.beginUpdate()
	t.atomic = true
	result := t.execute(u)
	t.atomic = false
	if result.Code == command.CodeOK {
		// The steps have already counted their writes. Save the counters so that the commit does
		// not count them twice.
		entries = t.mutable.writtenEntries
		bytes = t.mutable.writtenBytes
		t.commit()
	}
	t.mutable.writtenEntries = entries
	t.mutable.writtenBytes = bytes
	t.writeSet = memtable{}
	t.knownEmpty = emptyRanges{}
	return result
}

// commit applies the write set to the mutable memtable. Prefix deletions are applied first, so a
// key that the sequence wrote survives even if a later step deleted its prefix.
func (t *txn) commit() {
	t.writeSet.cleared.Ascend("", func(prefix string, _ prefixTombstone) bool {
		t.mutable.clearPrefix(prefix)
		return true
	})
	t.writeSet.entries.Ascend("", func(key string, e entry) bool {
		if e.deleted() {
			t.mutable.remove(key)
		} else {
			t.mutable.set(key, t.writeSet.values.of(e))
		}
		return true
	})
}

// find looks up key in the write set and then in the store.
func (t *txn) find(key string) (v tree.Value, found bool) {
	if t.atomic {
		if e, ok := t.writeSet.entries.Get(key); ok {
			return tree.ValueOf(t.writeSet.values.of(e)), !e.deleted()
		}
		if t.writeSet.covers(key) {
			return tree.Value{}, false
		}
	}
	return t.mutable.find(key)
}

// read returns the bytes of a value that was returned by find.
func (t *txn) read(v *tree.Value) []byte { return t.mutable.read(v) }

// ascend calls fn for at most limit entries between first and last, in ascending order, including
// the uncommitted writes. A negative limit means no limit. It stops early if fn returns false.
func (t *txn) ascend(first, last command.Bound, limit int, fn func(key string, v tree.Value) bool) {
	if limit == 0 {
		return
	}
	c := newCursor(t.mutable.base, &t.writeSet, &t.mutable.memtable)
	seekFirst(&c, first)
	counted := func(key string, v tree.Value) bool {
		t.mutable.work.add(entryWork + int64(len(key)))
		return fn(key, v)
	}
	t.mutable.fail(walkKeys(&c, last.AdmitsAsUpper, limit, visitor{fn: counted}.boundTo(&c)))
}

// has reports whether key exists, taking the write set into account.
func (t *txn) has(key string) bool {
	if t.atomic {
		if e, ok := t.writeSet.entries.Get(key); ok {
			return !e.deleted()
		}
		if t.writeSet.covers(key) {
			return false
		}
	}
	return t.mutable.has(key)
}

// hasValue reports whether the value of key equals want. It reads the stored value only if the
// lengths match, so a small request never causes a large read.
func (t *txn) hasValue(key string, want command.Option) bool {
	v, found := t.find(key)
	return t.equal(&v, found, want)
}

func (t *txn) equal(v *tree.Value, found bool, want command.Option) bool {
	if !found || !want.Some {
		return found == want.Some
	}
	return v.Len() == len(want.Bytes) && bytes.Equal(t.mutable.read(v), want.Bytes)
}

// set stores value under key. The caller must not modify value until the update completes.
func (t *txn) set(key string, value []byte) {
	if !t.atomic {
		t.mutable.set(key, value)
		return
	}
	t.mutable.countWrite(len(key) + len(value))
	t.writeSet.values = append(t.writeSet.values, value)
	t.writeSet.entries.Set(key, uint64(entryPresent|entryWholeBlock|entry(len(t.writeSet.values)-1)<<blockShift))
}

// remove deletes key and reports whether it existed.
func (t *txn) remove(key string) bool {
	if !t.atomic {
		return t.mutable.remove(key)
	}
	if !t.has(key) {
		return false
	}
	t.mutable.countWrite(len(key))
	t.writeSet.entries.Set(key, uint64(tombstone))
	return true
}

// deletePrefix deletes the keys with the given prefix and returns how many were deleted. Inside a
// sequence it returns 0, because the count is not needed, and it does not affect keys that the
// sequence itself has written.
func (t *txn) deletePrefix(prefix string) int {
	if !t.atomic {
		return t.mutable.clearPrefix(prefix)
	}
	t.mutable.countWrite(len(prefix))
	if !t.writeSet.covers(prefix) {
		dropPrefix(&t.writeSet.cleared, prefix, t.writeSet.countCleared(prefix))
		t.writeSet.cleared.Set(prefix, prefixTombstone{})
	}
	return 0
}

// assertRange checks that the keys with u.Prefix are exactly u.Keys. After a mismatch, it reads
// only as many keys as fit in the failure message.
func (t *txn) assertRange(u command.AssertRange) command.Result {
	var shown []string
	same := true
	n := 0
	text := 0
	t.keysBefore(u.Prefix, func(key string) bool {
		same = same && n < len(u.Keys) && key == u.Keys[n]
		n++
		if text <= command.MaxTextBytes {
			shown = append(shown, key)
			text += len(key) + 1
		}
		return same || text <= command.MaxTextBytes
	})
	if same && n == len(u.Keys) {
		return command.Result{}
	}
	return command.Failed(command.CodeAssertionFailed, command.RangeMismatch(u.Keys, shown))
}

// keysBefore calls fn, in ascending order, for each key with the given prefix that existed before
// the current sequence. It skips keys that the sequence has removed with DeletePrefix, and stops
// early if fn returns false.
func (t *txn) keysBefore(prefix string, fn func(key string) bool) {
	c := newCursor(t.mutable.base, &t.mutable.memtable)
	c.knownEmpty = &t.mutable.knownEmpty
	from := ""
	passed := 0
	for c.seek(prefix); c.valid() && strings.HasPrefix(c.key(), prefix); {
		key := c.key()
		t.mutable.work.add(entryWork + int64(len(key)))
		if end, hidden := t.removed(key); hidden {
			passed++
			if passed == 1 {
				from = key
			}
			if passed > t.mutable.knownEmpty.usedAfter {
				t.knownEmpty.add(from, end)
			}
			c.skipTo(end)
			c.skipInvisible()
			continue
		}
		passed = 0
		if !fn(key) {
			break
		}
		c.next()
	}
	t.mutable.fail(c.err())
}

// removed reports whether a DeletePrefix step of the current sequence has removed key, and returns
// the upper bound of the removed range.
func (t *txn) removed(key string) (end tree.Bound, removed bool) {
	end, removed = t.knownEmpty.end(key)
	if removed {
		return end, true
	}
	prefix, removed := t.writeSet.cleared.covering(key)
	if removed {
		end.Key, end.Some = prefixEnd(prefix)
	}
	return end, removed
}
