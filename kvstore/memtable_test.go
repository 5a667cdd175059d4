package kvstore

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/model"
)

// content is the simplest model of the visible entries.
type content map[string]string

// over returns the entries that are visible through a memtable, computed key by key.
func (below content) over(l *memtable) content {
	above := content{}
	for k, v := range below {
		if !l.covers(k) {
			above[k] = v
		}
	}
	l.entries.Ascend("", func(k string, c entry) bool {
		if delete(above, k); !c.deleted() {
			above[k] = string(l.values.of(c))
		}
		return true
	})
	return above
}

// inspect checks all counters and flags of a memtable against the content below it.
func inspect(t rapid.TB, what string, l *memtable, below content) content {
	over, deleted, open, clearedKeys := 0, 0, 0, 0
	l.entries.Ascend("", func(k string, c entry) bool {
		_, visible := below[k]
		if c.unresolved() && !c.shadows() && !c.deleted() && !l.covers(k) {
			open++
			return true
		}
		if visible = visible && !l.covers(k); c.unresolved() || visible != c.shadows() || c.deleted() && !c.shadows() {
			t.Fatalf("%s: %q is visible below: %v, but its cell is %b", what, k, visible, c)
		}
		if c.shadows() {
			over++
		}
		if c.deleted() {
			deleted++
		}
		return true
	})
	last := ""
	l.cleared.Ascend("", func(prefix string, c prefixTombstone) bool {
		n := 0
		for k := range below {
			if strings.HasPrefix(k, prefix) {
				n++
			}
		}
		clearedKeys += n
		if n != c.hiddenKeys || n == 0 || clearedKeys > n && strings.HasPrefix(prefix, last) {
			t.Fatalf("%s: %d keys cleared below %q after %q, it says %d", what, n, prefix, last, c.hiddenKeys)
		}
		last = prefix
		return true
	})
	above := below.over(l)
	gain, err := l.netKeys(func(key string) (bool, error) { _, ok := below[key]; return ok, nil })
	if l.shadowing != over || l.tombstones != deleted || l.unresolved != open || gain != len(above)-len(below) || err != nil {
		t.Fatalf("%s: over %d, deleted %d, open %d, gain %d, it says %d, %d, %d, %d (%v)", what,
			over, deleted, open, len(above)-len(below), l.shadowing, l.tombstones, l.unresolved, gain, err)
	}
	return above
}

// inspectStore inspects all memtables of a store and returns the visible entries.
func inspectStore(t rapid.TB, s *Store) content {
	b := s.base.p.Load()
	below := content{}
	if b.root != nil {
		c := b.root.Cursor()
		for ok := c.First(); ok; ok = c.Next() {
			below[string(c.Key())] = string(c.Value())
		}
		if c.Err() != nil {
			t.Fatal(c.Err())
		}
	}
	if b.immutable != nil {
		below = inspect(t, "frozen", &b.immutable.memtable, below)
	}
	least, most := b.keyCountBounds()
	if n, err := b.keyCount(); n != len(below) || err != nil || least > n || most < n {
		t.Fatalf("base of %d keys says %d, between %d and %d: %v", len(below), n, least, most, err)
	}
	return inspect(t, "active", &s.txn.mutable.memtable, below)
}

// TestMemtables_TrackShadowedKeys inspects every bit and count after each instance
// of a random history, with slices at random in between, and inside updates.
func TestMemtables_TrackShadowedKeys(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var s *Store
		opts := functions()
		opts.RegisterFunction("slice", func(command.Tx, command.Option) (command.Option, error) {
			runSlice(s)
			return command.None, nil
		})
		s = onDisk(simdisk.NewMem(0), opts)
		same := functions()
		same.RegisterFunction("slice", func(command.Tx, command.Option) (command.Option, error) { return command.None, nil })
		twin := model.New(same.Functions)
		slice := rapid.Just(command.Update(command.UserFunction{Name: "slice"}))
		for range 25 {
			batch := rapid.SliceOfN(rapid.OneOf(anyUpdate(2), anyUpdate(2), slice), 1, 6).Draw(t, "batch")
			applyBoth(t, s, twin, batch)
			have := inspectStore(t, s)
			for _, e := range twin.Entries() {
				if have[e.Key] != string(e.Value) || len(have) != len(twin.Entries()) {
					t.Fatalf("instance %d: %v, want %v", s.Applied(), have, twin.Entries())
				}
			}
			for range rapid.IntRange(0, 3).Draw(t, "slices") {
				runSlice(s)
			}
		}
	})
}

// The test deletes most of the tree and the memtables in one update. The memtables then store the
// prefix and no keys. The deletion can be rolled back.
func TestDeletePrefix_IsOneTombstone(t *testing.T) {
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 40, CheckpointBytes: 1 << 40})
	load := func(kind string) {
		var updates [][]byte
		for i := range 1000 {
			updates = append(updates, command.Encode(set(fmt.Sprintf("%d/%s%03d", i%3, kind, i), "v")))
		}
		applyValue(s, core.EncodeBatch(updates))
	}
	load("tree")
	require.True(t, s.Freeze())
	settle(s)
	load("frozen")
	require.True(t, s.Freeze())
	load("active")
	require.Equal(t, 3000, keyCount(view(s)))

	undone := command.Encode(seq(command.DeletePrefix{Prefix: "1/"}, set("1/new", "v"), del("absent")))
	done := command.Encode(seq(set("1/new", "v"), command.DeletePrefix{Prefix: "1/"}))
	results := applyValue(s, core.EncodeBatch([][]byte{undone, command.Encode(command.DeletePrefix{Prefix: "0/"}), done}))
	require.Equal(t, failed(command.CodeNotFound, "absent"), results[0])
	require.Equal(t, command.Result{Count: 3 * 334}, results[1])
	require.Equal(t, 2, s.txn.mutable.cleared.Len())
	require.Equal(t, 333+1, s.txn.mutable.entries.Len())
	inspectStore(t, s)
	settle(s)
	require.Equal(t, 3*333+1, keyCount(view(s)))
	inspectStore(t, s)

	results = applyValue(s, core.EncodeBatch([][]byte{command.Encode(command.DeletePrefix{})}))
	require.Equal(t, command.Result{Count: 3*333 + 1}, results[0])
	require.Equal(t, 1, s.txn.mutable.cleared.Len())
	require.Zero(t, s.txn.mutable.entries.Len())
	require.True(t, s.Freeze())
	settle(s)
	require.Zero(t, s.Stats().Keys)
	require.Equal(t, Digest{}, s.Stats().Content)
}

// The test reads past a cleared prefix of many keys in both directions, which must touch few pages.
func TestCursor_SkipsClearedPrefixes(t *testing.T) {
	cache := tree.NewCache(16 << 20)
	s := onDisk(simdisk.NewMem(0), Options{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30, Cache: cache})
	keys := append(numbered("a", 2), "c")
	for i := range 30_000 {
		keys = append(keys, fmt.Sprintf("b%05d", i))
	}
	applySets(s, keys...)
	require.True(t, s.Freeze())
	settle(s)
	clearing := core.EncodeBatch([][]byte{command.Encode(command.DeletePrefix{Prefix: "b"})})
	for _, where := range []string{"active", "frozen"} {
		if where == "active" {
			applyValue(s, clearing)
		} else {
			require.True(t, s.Freeze())
		}
		v := view(s)
		before := cache.Stats()
		require.Equal(t, []string{"a001", "c"}, v.Query(command.Range{First: command.Including("a001"), Last: command.Open(), Max: 2}).Keys)
		require.Len(t, v.Query(command.RevRangeEntries{High: command.Open(), Low: command.Open(), Max: 2}).Entries, 2)
		after := cache.Stats()
		require.Less(t, after.Hits+after.Misses-before.Hits-before.Misses, uint64(50), where)
		v.Release()
	}
}

// TestDropPrefix_RemovesFewAndManyKeys removes few and many keys.
func TestDropPrefix_RemovesFewAndManyKeys(t *testing.T) {
	for seed := range uint64(30) {
		rng := rand.New(rand.NewPCG(seed, 2))
		var l memtable
		want := content{}
		for range rng.IntN(3000) {
			k := fmt.Sprintf("%c%d", "abc"[rng.IntN(3)], rng.IntN(5000))
			l.cleared.Set(k, prefixTombstone{})
			want[k] = k
		}
		copied := l.clone()
		n := l.countCleared("b1")
		dropPrefix(&l.cleared, "b1", n)
		for k := range want { // any order
			if _, ok := l.cleared.Get(k); ok == strings.HasPrefix(k, "b1") {
				t.Fatalf("seed %d: %q", seed, k)
			}
		}
		require.Equal(t, len(want)-n, l.cleared.Len(), "seed %d", seed)
		require.Equal(t, len(want), copied.cleared.Len(), "seed %d", seed)
	}
}
