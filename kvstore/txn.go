package kvstore

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// txn executes one top-level update on the mutable memtable.
//
// A sequence or user function writes to writeSet, which is committed only if all of it succeeds,
// so a failure leaves nothing behind. Steps read through writeSet. The exceptions are
// DeletePrefix and AssertRange, which see its prefix tombstones but not its entries, as in
// Arakoon.
type txn struct {
	mutable         mutableMemtable
	calls           calls
	atomic          bool        // a sequence or a user function runs
	writeSet        memtable    // empty unless atomic
	knownEmpty      emptyRanges // ranges that the prefix tombstones of writeSet have emptied
	maxFailureText  int         // the longest text of a failure in the apply chain, in bytes
	longFailureText string      // the text for the chain, if it may be longer than the client's
}

// outcome is the result of a top-level update. Its value is kept outside of Result.Option, since
// it may be large and is read only on demand.
type outcome struct {
	command.Result
	value   tree.Value
	some    bool         // there is a value
	revised *mvcc.Result // the whole result of a revised update; Result sums it up
	// textUnchained keeps Message out of the apply chain, so that builds may word it differently.
	textUnchained bool
}

// chainedText returns the text of an outcome for the apply chain.
func (t *txn) chainedText(o *outcome) string {
	if o.textUnchained {
		return ""
	}
	return cmp.Or(t.longFailureText, o.Message)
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

// atomically executes an update all or nothing.
func (t *txn) atomically(u command.Update) command.Result {
	entries, bytes := t.mutable.writtenEntries, t.mutable.writtenBytes
	t.calls.beginUpdate()
	t.atomic = true
	result := t.execute(u)
	t.atomic = false
	if result.Code == command.CodeOK {
		// keep the steps' counts; commit must not count them again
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

// commit moves what a sequence wrote into the memtable. Prefixes come first: a key that was
// written before its prefix was deleted stays.
func (t *txn) commit() {
	t.writeSet.cleared.Scan(func(prefix string, _ prefixTombstone) bool {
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

// find returns the value of a key.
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

// read returns the bytes of a value that was found.
func (t *txn) read(v *tree.Value) []byte { return t.mutable.read(v) }

// ascend calls fn with the entries within the bounds, limit at most, until it gives false.
func (t *txn) ascend(first, last command.Bound, limit int, fn func(key string, v tree.Value) bool) {
	if limit == 0 {
		return
	}
	c := newCursor(t.mutable.base, &t.writeSet, &t.mutable.memtable)
	seekFirst(&c, first)
	if err := walkKeys(&c, last.AdmitsAsUpper, limit, visitor{fn: fn}.boundTo(&c)); err != nil {
		t.mutable.fail(err)
	}
}

// has reports whether a key is there.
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

// hasValue reports whether the key's value is want. It reads the stored value only if the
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

// set stores a value, which nobody changes before the update ends.
func (t *txn) set(key string, value []byte) {
	if !t.atomic {
		t.mutable.set(key, value)
		return
	}
	t.mutable.countWrite(len(key) + len(value))
	t.writeSet.values = append(t.writeSet.values, value)
	t.writeSet.entries.Set(key, entryPresent|entryWholeBlock|entry(len(t.writeSet.values)-1)<<blockShift)
}

// remove removes a key and reports whether it was there.
func (t *txn) remove(key string) bool {
	if !t.atomic {
		return t.mutable.remove(key)
	}
	if !t.has(key) {
		return false
	}
	t.mutable.countWrite(len(key))
	t.writeSet.entries.Set(key, tombstone)
	return true
}

// deletePrefix removes the keys with the prefix and returns their number, which a
// sequence doesn't need. Keys that the sequence wrote stay as it left them.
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

// assertRange compares the keys with the prefix to the expected ones. After a mismatch it reads
// only as many keys as the failure's text can show.
func (t *txn) assertRange(u command.AssertRange) command.Result {
	var shown []string
	same := true
	n := 0
	text := 0
	t.keysBefore(u.Prefix, func(key string) bool {
		same = same && n < len(u.Keys) && key == u.Keys[n]
		n++
		if text <= t.maxFailureText {
			shown = append(shown, key)
			text += len(key) + 1
		}
		return same || text <= t.maxFailureText
	})
	if same && n == len(u.Keys) {
		return command.Result{}
	}
	if t.maxFailureText > command.MaxTextBytes {
		t.longFailureText = command.RangeText(u.Keys, shown, t.maxFailureText)
	}
	return command.Failed(command.CodeAssertionFailed, command.RangeMismatch(u.Keys, shown))
}

// keysBefore calls fn with the keys with the prefix that were there before the sequence, and
// that its DeletePrefixes have left, ascending, until it gives false.
func (t *txn) keysBefore(prefix string, fn func(key string) bool) {
	c := newCursor(t.mutable.base, &t.mutable.memtable)
	c.knownEmpty = &t.mutable.knownEmpty
	from := ""
	passed := 0
	for c.seek(prefix); c.valid() && strings.HasPrefix(c.key(), prefix); {
		key := c.key()
		if end, hidden := t.removed(key); hidden {
			passed++
			if passed == 1 {
				from = key
			}
			if passed > skipsBeforeCaching {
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
	if err := c.err(); err != nil {
		t.mutable.fail(err)
	}
}

// removed reports whether a DeletePrefix of the running sequence has removed key, and where the
// removed range ends.
func (t *txn) removed(key string) (end tree.Bound, removed bool) {
	end, removed = t.knownEmpty.end(key)
	if removed {
		return end, true
	}
	prefix, removed := t.writeSet.covering(key)
	if removed {
		end.Key, end.Some = prefixEnd(prefix)
	}
	return end, removed
}
