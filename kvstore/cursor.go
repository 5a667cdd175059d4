package kvstore

import (
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/internal/memtree"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// cursor is a merging iterator over the visible keys, ascending or descending. It has up to four
// inputs, newest first: the write set of a sequence, the mutable memtable, the immutable
// memtable and the tree. For each key the newest input wins. An input seeks past the ranges that
// the prefix tombstones of a newer one hide.
type cursor struct {
	memtables     [3]memtableCursor // newest first
	memtableCount int               // how many of memtables are in use
	tree          treeCursor
	descending    bool
	current       int                  // the input that has the current key; memtableCount: the tree; -1: none
	knownEmpty    *emptyRanges         // used and extended by ascending walks; may be nil
	reserve       func(bytes int) bool // called with Passing after each LongWalk skipped entries; may be nil
}

// memtableCursor is a place in a memtable.
type memtableCursor struct {
	memtable *memtable
	iter     memtree.Iterator[entry]
	ok       bool
	key      string
	entry    entry
}

// newCursor returns an unpositioned cursor over memtables, newest first, and the base.
func newCursor(b *base, memtables ...*memtable) cursor {
	c := cursor{current: -1}
	for _, l := range memtables {
		c.addMemtable(l)
	}
	if b.immutable != nil {
		c.addMemtable(&b.immutable.memtable)
	}
	if b.root != nil {
		c.tree.c = b.root.Cursor()
	}
	return c
}

func (c *cursor) addMemtable(m *memtable) {
	if !m.empty() {
		c.memtables[c.memtableCount] = memtableCursor{memtable: m, iter: m.entries.Iterator()}
		c.memtableCount++
	}
}

// err returns why the walk ended early; nil: it didn't.
func (c *cursor) err() error {
	if c.tree.c == nil {
		return nil
	}
	return c.tree.c.Err()
}

func (c *cursor) valid() bool { return c.current >= 0 }

func (c *cursor) key() string {
	if c.current < c.memtableCount {
		return c.memtables[c.current].key
	}
	return c.tree.copies.copyKey(c.tree.key)
}

// value returns the present entry's value, which nobody may change.
func (c *cursor) value() tree.Value {
	if c.current < c.memtableCount {
		t := &c.memtables[c.current]
		return tree.ValueOf(t.memtable.values.of(t.entry))
	}
	return c.tree.value()
}

// seek goes to the first key at or above key, to walk up.
func (c *cursor) seek(key string) {
	c.descending = false
	for i := range c.memtableCount {
		c.memtables[i].seek(key)
	}
	c.tree.seek(key)
	c.skipInvisible()
}

// seekBelow goes to the last key below key, or to key itself if inclusive, to walk down.
func (c *cursor) seekBelow(key string, inclusive bool) {
	c.descending = true
	for i := range c.memtableCount {
		c.memtables[i].seekBelow(key, inclusive)
	}
	c.tree.seekBelow(key, inclusive)
	c.skipInvisible()
}

// last goes to the last key, to walk down.
func (c *cursor) last() {
	c.descending = true
	for i := range c.memtableCount {
		t := &c.memtables[i]
		t.load(t.iter.Last())
	}
	c.tree.last()
	c.skipInvisible()
}

// next goes to the next entry in the walk's direction.
func (c *cursor) next() {
	if c.current < c.memtableCount {
		c.memtables[c.current].step(c.descending)
	} else {
		c.tree.step(c.descending)
	}
	c.skipInvisible()
}

// skipInvisible advances the inputs until the cursor is at a visible key or at the end.
func (c *cursor) skipInvisible() {
	for passed := 0; !c.resolveOrSkip(); passed++ {
		if passed == skipsBeforeCaching && c.knownEmpty != nil && !c.descending {
			c.skipInvisibleCached()
			return
		}
		if passed%LongWalk == LongWalk-1 && c.reserve != nil && !c.reserve(Passing) {
			c.skipTo(tree.Bound{}) // the walk ends
		}
	}
}

// A query reports long work to its reserve function (see View.QueryWithin): for LongWalk entries
// that it skips or looks up, it passes Passing in place of a size.
const (
	LongWalk = 1000
	Passing  = -1
)

// skipsBeforeCaching is how many invisible entries a walk skips one by one before it uses
// emptyRanges.
const skipsBeforeCaching = 64

// skipInvisibleCached continues skipInvisible through a long stretch of deleted keys. It jumps
// over ranges that are known to be empty, and records the stretch for later walks.
func (c *cursor) skipInvisibleCached() {
	from, some := c.peekKey()
	for key, more := from, some; more; key, more = c.peekKey() {
		if end, inside := c.knownEmpty.end(key); inside {
			c.skipTo(end)
		} else if c.resolveOrSkip() {
			break
		}
	}
	to := tree.Bound{}
	if c.valid() {
		to = tree.Below(c.key())
	}
	if some && (!to.Some || from < to.Key) {
		c.knownEmpty.add(from, to)
	}
}

// peekKey returns the key that comes next, visible or not.
func (c *cursor) peekKey() (key string, some bool) {
	c.current = c.nearest()
	switch {
	case c.current < 0:
		return "", false
	case c.current < c.memtableCount:
		return c.memtables[c.current].key, true
	default:
		return string(c.tree.key), true
	}
}

// skipTo moves all inputs up to a bound.
func (c *cursor) skipTo(to tree.Bound) {
	for i := range c.memtableCount {
		c.memtables[i].ok = false
		if to.Some {
			c.memtables[i].seek(to.Key)
		}
	}
	c.tree.ok = false
	if to.Some {
		c.tree.seek(to.Key)
	}
}

// resolveOrSkip reports whether the cursor is at a visible key or at the end. If not, it skips
// one tombstone or one hidden range.
func (c *cursor) resolveOrSkip() bool {
	c.current = c.nearest()
	if c.current < 0 {
		return true
	}
	if prefix, hidden := c.hidden(c.current); hidden {
		c.skipPrefix(c.current, prefix)
		return false
	}
	if c.current == c.memtableCount {
		return true
	}
	t := &c.memtables[c.current]
	c.skipShadowed(c.current, t.key)
	if !t.entry.deleted() {
		return true
	}
	t.step(c.descending)
	return false
}

// nearest returns the input whose key comes first in the walk's direction, numbered like
// cursor.current. Among equal keys the newest input wins.
func (c *cursor) nearest() int {
	best := -1
	for i := range c.memtableCount {
		if t := &c.memtables[i]; t.ok && (best < 0 || c.before(t.key, c.memtables[best].key)) {
			best = i
		}
	}
	if c.tree.ok && (best < 0 || c.before(string(c.tree.key), c.memtables[best].key)) {
		best = c.memtableCount
	}
	return best
}

func (c *cursor) before(a, b string) bool {
	if c.descending {
		return a > b
	}
	return a < b
}

// hidden returns the prefix tombstone of a newer memtable that hides the input's key, if any.
func (c *cursor) hidden(input int) (prefix string, hidden bool) {
	for i := range input {
		l := c.memtables[i].memtable
		if l.cleared.Len() == 0 {
			continue
		}
		var key string
		if input < c.memtableCount {
			key = c.memtables[input].key
		} else {
			key = string(c.tree.key)
		}
		prefix, hidden = l.covering(key)
		if hidden {
			return prefix, true
		}
	}
	return "", false
}

// skipPrefix moves an input past all keys with the prefix.
func (c *cursor) skipPrefix(input int, prefix string) {
	end, some := prefixEnd(prefix)
	switch {
	case input == c.memtableCount && c.descending:
		c.tree.seekBelow(prefix, false)
	case input == c.memtableCount && some:
		c.tree.seek(end)
	case input == c.memtableCount:
		c.tree.ok = false
	case c.descending:
		c.memtables[input].seekBelow(prefix, false)
	case some:
		c.memtables[input].seek(end)
	default:
		c.memtables[input].ok = false
	}
}

// skipShadowed moves all inputs that are older than the given one past key.
func (c *cursor) skipShadowed(input int, key string) {
	for i := input + 1; i < c.memtableCount; i++ {
		if t := &c.memtables[i]; t.ok && t.key == key {
			t.step(c.descending)
		}
	}
	if c.tree.ok && string(c.tree.key) == key {
		c.tree.step(c.descending)
	}
}

func (t *memtableCursor) load(ok bool) {
	t.ok = ok
	if ok {
		t.key, t.entry = t.iter.Key(), t.iter.Value()
	}
}

func (t *memtableCursor) seek(key string) { t.load(t.iter.Seek(key)) }

func (t *memtableCursor) seekBelow(key string, inclusive bool) {
	if !t.iter.Seek(key) {
		t.load(t.iter.Last())
		return
	}
	if k := t.iter.Key(); k == key && inclusive {
		t.load(true)
		return
	}
	t.load(t.iter.Prev())
}

func (t *memtableCursor) step(down bool) {
	if down {
		t.load(t.iter.Prev())
	} else {
		t.load(t.iter.Next())
	}
}

// treeCursor is a position in the tree. c is nil if the store has no tree. key is valid until
// the cursor moves.
type treeCursor struct {
	c   *tree.Cursor
	ok  bool
	key []byte

	copies slab
}

func (t *treeCursor) load(ok bool) {
	t.ok = ok
	if ok {
		t.key = t.c.Key()
	}
}

func (t *treeCursor) seek(key string) {
	if t.c != nil {
		t.load(t.c.SeekGE(key))
	}
}

func (t *treeCursor) seekBelow(key string, inclusive bool) {
	if t.c == nil {
		return
	}
	if inclusive {
		key += "\x00" // the first key above it
	}
	t.load(t.c.SeekLT(key))
}

func (t *treeCursor) last() {
	if t.c != nil {
		t.load(t.c.Last())
	}
}

func (t *treeCursor) step(down bool) {
	if down {
		t.load(t.c.Prev())
	} else {
		t.load(t.c.Next())
	}
}

// value returns the value: a copy, or one that is still to be read.
func (t *treeCursor) value() tree.Value {
	v := t.c.Find()
	if !v.InFile() {
		b, _ := v.Read() // can't fail: the value is in memory
		v = tree.ValueOf(t.copies.copyValue(b))
	}
	return v
}

// walkKeys calls fn at each entry within the bounds, in the cursor's direction,
// until limit of them were seen (limit < 0: all) or fn gives false.
func walkKeys(c *cursor, inside func(key string) bool, limit int, fn func(key string) bool) error {
	for c.valid() && limit != 0 {
		key := c.key()
		if !inside(key) || !fn(key) {
			break
		}
		limit--
		if limit != 0 {
			c.next()
		}
	}
	return c.err()
}

// seekFirst goes to the first key inside the lower bound.
func seekFirst(c *cursor, first command.Bound) {
	c.seek(first.Key)
	if c.valid() && !first.AdmitsAsLower(c.key()) {
		c.next()
	}
}

// seekLast goes to the last key inside the upper bound.
func seekLast(c *cursor, high command.Bound) {
	if high.Some {
		c.seekBelow(high.Key, high.Inclusive)
	} else {
		c.last()
	}
}

// listItemOverhead is the memory that an item of a list needs beside its key and value, in
// bytes.
const listItemOverhead = 48

// visitor receives the entries of a walk: first reserve gets the size, then fn gets the entry,
// whose value may still be in the file. The walk ends when either returns false.
type visitor struct {
	reserve func(bytes int) bool // nil: no limit
	fn      func(key string, value tree.Value) bool
}

// readingVisitor returns a visitor that reads each value for fn. It stops at the first error,
// which it stores in failed.
func readingVisitor(fn func(key string, value []byte), failed *error) visitor {
	return visitor{fn: func(key string, stored tree.Value) bool {
		value, err := stored.Read()
		*failed = err
		if err == nil {
			fn(key, value)
		}
		return err == nil
	}}
}

// ascend walks up from first and stops behind last, or after limit entries.
func ascend(m *memtable, b *base, first, last command.Bound, limit int, r visitor) error {
	if limit == 0 {
		return nil
	}
	c := newCursor(b, m)
	c.reserve = r.reserve
	seekFirst(&c, first)
	return walkKeys(&c, last.AdmitsAsUpper, limit, r.boundTo(&c))
}

// descend walks down from high and stops below low, as ascend does.
func descend(m *memtable, b *base, high, low command.Bound, limit int, r visitor) error {
	if limit == 0 {
		return nil
	}
	c := newCursor(b, m)
	c.reserve = r.reserve
	seekLast(&c, high)
	return walkKeys(&c, low.AdmitsAsLower, limit, r.boundTo(&c))
}

// boundTo returns a callback for walkKeys that visits the current entry of c.
func (r visitor) boundTo(c *cursor) func(string) bool {
	return func(key string) bool {
		v := c.value()
		return (r.reserve == nil || r.reserve(listItemOverhead+len(key)+v.Len())) && r.fn(key, v)
	}
}

// ascendKeys walks up as ascend, without reading values.
func ascendKeys(m *memtable, b *base, first, last command.Bound, limit int, reserve func(int) bool, fn func(string)) error {
	if limit == 0 {
		return nil
	}
	c := newCursor(b, m)
	c.reserve = reserve
	seekFirst(&c, first)
	return walkKeys(&c, last.AdmitsAsUpper, limit, func(key string) bool {
		if !reserve(listItemOverhead + len(key)) {
			return false
		}
		fn(key)
		return true
	})
}
