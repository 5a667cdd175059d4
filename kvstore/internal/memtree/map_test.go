package memtree

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

type pair struct {
	key   string
	value uint64
}

// modelled is a Map, and a sorted list with the entries that it must have.
type modelled struct {
	Map
	want []pair
}

func (m *modelled) find(key string) (int, bool) {
	return slices.BinarySearchFunc(m.want, key, func(p pair, key string) int { return strings.Compare(p.key, key) })
}

func (m *modelled) set(t *rapid.T, key string, value uint64) {
	i, found := m.find(key)
	if !found {
		m.want = slices.Insert(m.want, i, pair{key: key})
	}
	kept := false
	slot := m.Slot(key, func(key string) string { kept = true; return key })
	if *slot != m.want[i].value || kept == found {
		t.Fatalf("the slot of %q has %d, not %d; the key was there: %t, is kept: %t", key, *slot, m.want[i].value, found, kept)
	}
	*slot, m.want[i].value = value, value
}

func (m *modelled) remove(from string, count int) {
	i, _ := m.find(from)
	m.want = slices.Delete(m.want, i, min(i+count, len(m.want)))
	m.Remove(from, count)
}

// checkWalks walks over all entries, up and down.
func (m *modelled) checkWalks(t *rapid.T) {
	var ascending, descending []pair
	m.Ascend("", func(key string, value uint64) bool { ascending = append(ascending, pair{key, value}); return true })
	it := m.Iterator()
	for ok := it.Last(); ok; ok = it.Prev() {
		descending = append(descending, pair{it.Key(), it.Value()})
	}
	slices.Reverse(descending)
	if m.Len() != len(m.want) || !slices.Equal(ascending, m.want) || !slices.Equal(descending, m.want) {
		t.Fatalf("%d entries, walks find %d up and %d down; or they aren't the %d that were written", m.Len(), len(ascending), len(descending), len(m.want))
	}
}

func weight(value uint64) int { return int(value%3) - 1 }

func (m *modelled) checkSum(t *rapid.T, from, to string) {
	first, _ := m.find(from)
	end, _ := m.find(to)
	want := 0
	for _, p := range m.want[first:max(first, end)] {
		want += weight(p.value)
	}
	if got := m.Sum(from, to, weight); got != want {
		t.Fatalf("Sum(%q, %q) = %d, not %d", from, to, got, want)
	}
}

// checkAround reads a key in every way, and walks to and fro from there.
func (m *modelled) checkAround(t *rapid.T, key string, rng *rand.Rand) {
	i, found := m.find(key)
	if value, ok := m.Get(key); ok != found || found && value != m.want[i].value {
		t.Fatalf("Get(%q) = %d, %t", key, value, ok)
	}
	if k, value, ok := m.GetAt(i); ok != (i < len(m.want)) || ok && m.want[i] != (pair{k, value}) {
		t.Fatalf("GetAt(%d) = %q, %d, %t", i, k, value, ok)
	}
	m.checkSum(t, key, randomKey(rng))
	it := m.Iterator()
	ok := it.Seek(key)
	for range 8 {
		if ok != (i >= 0 && i < len(m.want)) || ok && m.want[i] != (pair{it.Key(), it.Value()}) {
			t.Fatalf("a walk from %q isn't at entry %d of %d", key, i, len(m.want))
		}
		switch {
		case !ok:
			return
		case rng.IntN(2) == 0:
			ok, i = it.Next(), i+1
		default:
			ok, i = it.Prev(), i-1
		}
	}
}

// randomKey makes keys that begin with each other, end in zeros, and differ before, in and after
// their heads.
func randomKey(rng *rand.Rand) string {
	parts := []string{"\x00", "\x00\x00\x00", "\x01", "\x08", "a", "b", "\xff", "123456", "/registry/pods/"}
	key := ""
	for range rng.IntN(8) {
		key += parts[rng.IntN(len(parts))]
	}
	return key
}

// A step is many operations, so that trees get three levels. Clones are written too.
func TestMap_AndItsClonesAgreeWithSortedLists(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rng := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		maps := []*modelled{{}}
		m := maps[0]
		amount := rapid.SampledFrom([]int{1, 2, 20, 100, 1000})
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				for range amount.Draw(t, "keys") {
					m.set(t, randomKey(rng), rng.Uint64())
				}
			},
			"set in order": func(t *rapid.T) {
				prefix := randomKey(rng)
				for i := range amount.Draw(t, "keys") {
					m.set(t, fmt.Sprintf("%s%04d", prefix, i), rng.Uint64())
				}
			},
			"remove": func(t *rapid.T) { m.remove(randomKey(rng), amount.Draw(t, "keys")) },
			"clone":  func(*rapid.T) { maps = append(maps, &modelled{m.Clone(), slices.Clone(m.want)}) },
			"switch": func(*rapid.T) { m = maps[rng.IntN(len(maps))] },
			"": func(t *rapid.T) {
				for range min(20, len(m.want)+1) {
					m.checkAround(t, randomKey(rng), rng)
				}
			},
		})
		for _, m := range maps {
			m.checkWalks(t)
			for i := 0; i < len(m.want); i += 7 {
				m.checkAround(t, m.want[i].key, rng)
			}
		}
	})
}

// A write next to the previous one reuses its path, unless a clone shares that path or a removal has changed it.
func TestSlot_DoesNotReuseAnOutdatedPath(t *testing.T) {
	var m Map
	m.Set("a", 1)
	clone := m.Clone()
	m.Set("a", 2)
	value, _ := clone.Get("a")
	require.EqualValues(t, 1, value)
	m.Remove("a", 1)
	m.Set("a", 3)
	value, _ = m.Get("a")
	require.EqualValues(t, 3, value)
}

// Descending keys leave each node half full. Ascending keys fill the leaves. The filter has a fixed size.
func TestMap_MemoryPerKeyIsBounded(t *testing.T) {
	keys := make([]string, 30_000)
	for i := range keys {
		keys[i] = fmt.Sprintf("%08d", i)
	}
	bytesPerKey := func() int {
		var m Map
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for _, key := range keys {
			m.Set(key, 1)
		}
		runtime.ReadMemStats(&after)
		return int(after.TotalAlloc-before.TotalAlloc-8*filterWords) / m.Len()
	}
	require.Less(t, bytesPerKey(), 50, "ascending")
	slices.Reverse(keys)
	require.Less(t, bytesPerKey(), 80, "descending")
}

func TestSum_VisitsFewEntriesAfterAWrite(t *testing.T) {
	var m Map
	for i := range 10_000 {
		m.Set(fmt.Sprintf("%05d", i), 2)
	}
	visited := 0
	count := func(value uint64) int {
		visited++
		return int(value) - 1
	}
	require.Equal(t, 9000, m.Sum("00500", "09500", count))
	m.Clone()
	m.Set("05000", 0)
	visited = 0
	require.Equal(t, 8998, m.Sum("00500", "09500", count))
	require.LessOrEqual(t, visited, 3*maxKeys)
}

func TestSum_OfACloneRunsBesideWrites(t *testing.T) {
	var m Map
	var readers sync.WaitGroup
	for i := range 2000 {
		m.Set(fmt.Sprintf("%05d", i*7%2000), 2)
		if i%50 == 0 {
			clone := m.Clone()
			readers.Go(func() { assert.Equal(t, i+1, clone.Sum("", "~", weight)) })
			require.Equal(t, i+1, m.Sum("", "~", weight))
		}
	}
	readers.Wait()
}
