package kvstore

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/internal/memtree"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// cursor is a merging iterator over the live keys, in ascending or descending order. It has up to
// four inputs, from newest to oldest: the uncommitted writes of a sequence or user function, the
// mutable memtable, the immutable memtable and the tree. For each key, the newest input takes
// precedence. An input skips the ranges that are hidden by the prefix tombstones of a newer input.
type cursor struct {
	memtables     [3]memtableCursor // newest first
	memtableCount int               // number of elements of memtables in use
	tree          treeCursor
	base          *base
	linkErr       error // error from resolving a link in value
	descending    bool
	// current identifies the input that holds the current key. It is an index into memtables, or
	// memtableCount for the tree, or -1 if the cursor is not positioned at a key.
	current int
	// knownEmpty, if not nil, caches ranges without live keys. Ascending scans use and extend it.
	knownEmpty *emptyRanges
	// reserve is an optional callback that can cancel a long scan by returning false. It is called
	// with ReserveLongScan each time the cursor has skipped LongScanEntries deleted entries.
	reserve func(bytes int) bool
	skipped int // deleted entries skipped since the last such call
}

// memtableCursor is a position in a memtable.
type memtableCursor struct {
	memtable *memtable
	iter     memtree.Iterator
	ok       bool
	key      string
	entry    entry
}

// newCursor returns an unpositioned cursor that merges b with the given memtables, which are
// ordered newest first.
func newCursor(b *base, memtables ...*memtable) cursor {
	c := cursor{current: -1, base: b}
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

// err returns the read error that ended the scan early, if any.
func (c *cursor) err() error {
	if c.linkErr != nil || c.tree.c == nil {
		return c.linkErr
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

// value returns the value of the current entry. The caller must not modify it. In the MVCC store, which
// has links, the caller must check c.linkErr before it uses the value.
func (c *cursor) value() tree.Value {
	if c.current == c.memtableCount {
		return c.tree.value()
	}
	t := &c.memtables[c.current]
	below := c.base
	if imm := below.immutable; imm != nil && t.memtable == &imm.memtable {
		below = &base{root: below.root}
	}
	v, err := t.memtable.valueOf(t.entry, below)
	c.linkErr = cmp.Or(c.linkErr, err)
	return v
}

// valueLen returns the length of the current entry's value, without copying that value.
func (c *cursor) valueLen() int {
	if c.current == c.memtableCount {
		return c.tree.c.ValueLen()
	}
	v := c.value()
	return v.Len()
}

// seek starts an ascending scan at the first key that is greater than or equal to key.
func (c *cursor) seek(key string) {
	c.descending = false
	for i := range c.memtableCount {
		c.memtables[i].seek(key)
	}
	c.tree.seek(key)
	c.skipInvisible()
}

// seekBelow starts a descending scan at the last key that is less than key, or less than or equal
// to key if inclusive is true.
func (c *cursor) seekBelow(key string, inclusive bool) {
	c.descending = true
	for i := range c.memtableCount {
		c.memtables[i].seekBelow(key, inclusive)
	}
	c.tree.seekBelow(key, inclusive)
	c.skipInvisible()
}

// last starts a descending scan at the last key.
func (c *cursor) last() {
	c.descending = true
	for i := range c.memtableCount {
		t := &c.memtables[i]
		t.load(t.iter.Last())
	}
	c.tree.last()
	c.skipInvisible()
}

// next advances to the next live key in the direction of the scan.
func (c *cursor) next() {
	if c.current < c.memtableCount {
		c.memtables[c.current].step(c.descending)
	} else {
		c.tree.step(c.descending)
	}
	c.skipInvisible()
}

// skipInvisible skips deleted keys until the cursor is at a live key or is exhausted.
func (c *cursor) skipInvisible() {
	for passed := 0; !c.resolveOrSkip(); passed++ {
		if c.knownEmpty != nil && passed == c.knownEmpty.usedAfter && !c.descending {
			c.skipInvisibleCached()
			return
		}
		c.skipped = (c.skipped + 1) % LongScanEntries
		if c.skipped == 0 && c.reserve != nil && !c.reserve(ReserveLongScan) {
			c.skipTo(tree.Bound{}) // exhaust all inputs to end the scan
		}
	}
}

// These constants let the caller of View.QueryWithin detect a long-running query. Such a query
// calls the reserve callback with ReserveLongScan instead of a size in bytes. This happens each
// time a scan has skipped LongScanEntries deleted entries, a key count has looked up that many keys,
// or a query has read longReadBytes of values from the store file.
const (
	LongScanEntries = 1000
	ReserveLongScan = -1
	longReadBytes   = 256 << 10
)

// skipsBeforeCaching is the default of Options.SkipsBeforeCaching.
const skipsBeforeCaching = 64

// skipInvisibleCached continues skipInvisible through a long run of deleted keys. It jumps over
// ranges that are known to be empty, and caches the whole run for later scans.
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

// peekKey returns the next key of the merged inputs, whether or not it is deleted.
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

// skipTo moves all inputs forward to the given bound, or to their end if it is unbounded.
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

// resolveOrSkip reports whether the cursor is at a live key or is exhausted. Otherwise it skips one
// tombstone or one deleted prefix and returns false.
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

// nearest returns the index of the input whose key comes first in the direction of the scan. The
// tree is numbered after the memtables. Ties go to the newest input.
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

// hidden reports whether a prefix tombstone in a newer memtable hides the current key of the given
// input, and returns that prefix.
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
		prefix, hidden = l.cleared.covering(key)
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

// skipShadowed moves all inputs that are older than the given input past key.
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
		t.key = t.iter.Key()
		t.entry = entry(t.iter.Value())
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

// treeCursor is a position in the tree. c is nil if the store has no tree. key is valid only until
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
		key += "\x00" // the immediate successor of key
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

// value returns the current value. A value that is in memory is copied, and any other value is read
// from the file on demand.
func (t *treeCursor) value() tree.Value {
	v := t.c.Find()
	if !v.InFile() {
		b, _ := v.Read() // cannot fail, because the value is in memory
		v = tree.ValueOf(t.copies.copyValue(b))
	}
	return v
}

// walkKeys calls fn for each key in the cursor's direction. It stops when inside or fn returns
// false, or after limit keys. A negative limit means no limit.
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

// seekFirst positions c at the first key that satisfies the lower bound.
func seekFirst(c *cursor, first command.Bound) {
	c.seek(first.Key)
	if c.valid() && !first.AdmitsAsLower(c.key()) {
		c.next()
	}
}

// seekLast positions c at the last key that satisfies the upper bound.
func seekLast(c *cursor, high command.Bound) {
	if high.Some {
		c.seekBelow(high.Key, high.Inclusive)
	} else {
		c.last()
	}
}

// ListItemOverhead is the memory, in bytes, that one item of a result list needs in addition to its
// key and value.
const ListItemOverhead = 48

// visitor holds the callbacks of a scan. For each entry, the scan calls reserve with the entry's
// size and then passes the entry to fn. A large value has not been read from the file at that
// point. The scan ends when either callback returns false.
type visitor struct {
	reserve func(bytes int) bool // nil if memory is not limited
	fn      func(key string, value tree.Value) bool
}

// readingVisitor returns a visitor that reads each value and passes it to fn. It stops at the first
// read error and stores it in *failed.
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

// ascend visits at most limit entries between first and last, in ascending order. A negative limit
// means no limit.
func ascend(m *memtable, b *base, first, last command.Bound, limit int, r visitor) error {
	if limit == 0 {
		return nil
	}
	c := newCursor(b, m)
	c.reserve = r.reserve
	seekFirst(&c, first)
	return walkKeys(&c, last.AdmitsAsUpper, limit, r.boundTo(&c))
}

// descend visits at most limit entries between high and low, in descending order. A negative limit
// means no limit.
func descend(m *memtable, b *base, high, low command.Bound, limit int, r visitor) error {
	if limit == 0 {
		return nil
	}
	c := newCursor(b, m)
	c.reserve = r.reserve
	seekLast(&c, high)
	return walkKeys(&c, low.AdmitsAsLower, limit, r.boundTo(&c))
}

// boundTo returns a callback for walkKeys that passes the current entry of c to the visitor.
func (r visitor) boundTo(c *cursor) func(string) bool {
	return func(key string) bool {
		v := c.value()
		return (r.reserve == nil || r.reserve(ListItemOverhead+len(key)+v.Len())) && r.fn(key, v)
	}
}

// ascendKeys is like ascend, but visits only the keys and does not read values.
func ascendKeys(m *memtable, b *base, first, last command.Bound, limit int, reserve func(int) bool, fn func(string)) error {
	if limit == 0 {
		return nil
	}
	c := newCursor(b, m)
	c.reserve = reserve
	seekFirst(&c, first)
	return walkKeys(&c, last.AdmitsAsUpper, limit, func(key string) bool {
		if !reserve(ListItemOverhead + len(key)) {
			return false
		}
		fn(key)
		return true
	})
}
