package tree

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// The test flips bits at many positions in every page of a small store. The check finds each flip,
// and every read returns either the written value or an error.
func TestDamage_IsFoundAndNeverServed(t *testing.T) { eachTree(t, damageEachPage) }

func damageEachPage(t *testing.T, in inTree) {
	d := simdisk.NewMem(0)
	tr, err := Create(d, file, metaAt(0), Options{})
	require.NoError(t, err)
	rng := rand.New(rand.NewPCG(3, 3))
	m := model{}
	for i := range 4 {
		c := randomChanges(rng, shape{keys: 200, edits: 90, delete: 200, long: 60, clear: 300})
		c.edits = append(c.edits, Edit{Key: "zlarge", Value: make([]byte, 20_000+i)})
		require.NoError(t, finish(tr, in.begin(tr, i+1, c)))
		m = m.apply(c)
	}
	pages := tr.Stats().Pages
	require.NoError(t, tr.Close())
	free := freePages(t, d)
	served := 0
	for p := range pages {
		for k := range uint64(4) {
			if testing.Short() && k != p%4 {
				continue // the short form damages one quarter of each page
			}
			off := int64(p*PageSize + k*PageSize/4 + uint64(rng.IntN(PageSize/4)))
			mask := byte(1) << rng.IntN(8)
			c := d.Clone()
			require.NoError(t, c.Flip(file, off, mask))
			served += readsRight(t, c, in, m, p)
			rep, err := Check(c, file, nil)
			if err == nil && rep.Clean() && len(rep.Notes) == 0 && !free(p) && !spare(p, off) {
				t.Fatalf("a bit of page %d at %d is flipped, and check is content", p, off)
			}
		}
	}
	require.NotZero(t, served)
}

// spare reports whether the byte is unused. The sync marker occupies a whole page.
func spare(p uint64, off int64) bool { return p == 2 && off%PageSize >= 20 }

func freePages(t *testing.T, d disk.Disk) func(p uint64) bool {
	o, err := inspect(d, file)
	require.NoError(t, err)
	l, err := o.f.readFreeList(o.m)
	require.NoError(t, err)
	return func(p uint64) bool {
		for _, f := range l.allocator.pending {
			if uint32(p) >= f.page && uint32(p) < f.page+f.n {
				return true
			}
		}
		return l.allocator.isAvailable(uint32(p))
	}
}

// readsRight reads all readable entries, and returns their number. Falling back to the previous
// checkpoint after the loss of a meta page is also correct.
func readsRight(t *testing.T, d disk.Disk, in inTree, m model, p uint64) int {
	tr, err := Open(d, file, Options{})
	if err != nil {
		return 0
	}
	defer tr.Close()
	r := in.root(tr)
	defer r.Release()
	if p < firstPage && r.Meta().Applied != 4 {
		return 0
	}
	n := 0
	for k, want := range m {
		v, found, err := r.Get(k)
		if err == nil {
			if !found || string(v) != want {
				t.Fatalf("page %d: key %q is served wrong", p, k)
			}
			n++
		}
	}
	c := r.Cursor()
	for ok := c.First(); ok; ok = c.Next() {
		if v := c.Value(); c.Err() == nil && m[string(c.Key())] != string(v) {
			t.Fatalf("page %d: the cursor serves key %q wrong", p, c.Key())
		}
	}
	return n
}

// Rescue loses only the entries of a damaged page, not the entries after it.
func TestRescue_ContinuesAfterDamage(t *testing.T) {
	d := simdisk.NewMem(0)
	tr, err := Create(d, file, metaAt(0), Options{})
	require.NoError(t, err)
	c, m := &changes{}, model{}
	for i := range 1000 {
		c.edits = append(c.edits, Edit{Key: fmt.Sprintf("%04d", i), Value: make([]byte, 50)})
	}
	c.edits = append(c.edits, Edit{Key: "large", Value: make([]byte, 20_000)})
	require.NoError(t, finish(tr, tr.Begin(metaAt(1), c)))
	m = m.apply(c)
	require.NoError(t, tr.Close())
	o, err := inspect(d, file)
	require.NoError(t, err)
	var first uint32 // leaf
	require.NoError(t, o.walk(o.m.root.ref, o.m.height-1, func(page []byte, level int) error {
		if level == 0 && first == 0 {
			first = le.Uint32(page[4:])
		}
		return nil
	}))
	require.NoError(t, d.Flip(file, int64(first)*PageSize+100, 1))
	saved, damaged := model{}, 0
	require.NoError(t, Rescue(d, file, func(Meta) {}, func(key, value []byte) error {
		saved[string(key)] = string(value)
		return nil
	}, func(error) { damaged++ }))
	require.Equal(t, 1, damaged)
	require.NotContains(t, saved, "0000")
	require.Greater(t, len(saved), 900)
	for k, v := range saved {
		require.Equal(t, m[k], v)
	}
}

// An unreadable value or long key loses only its own entry, and is reported.
func TestRescue_ContinuesAfterDamagedValues(t *testing.T) {
	d := simdisk.NewMem(0)
	tr, err := Create(d, file, metaAt(0), Options{})
	require.NoError(t, err)
	long := strings.Repeat("p", 10_000)
	c := &changes{edits: []Edit{{Key: "a"}, {Key: "large", Value: make([]byte, 20_000)}, {Key: long}, {Key: "z"}}}
	require.NoError(t, finish(tr, tr.Begin(metaAt(1), c)))
	require.NoError(t, tr.Close())
	o, err := inspect(d, file)
	require.NoError(t, err)
	require.NoError(t, o.walk(o.m.root.ref, 0, func(page []byte, _ int) error {
		for _, i := range []int{1, 2} {
			require.NoError(t, d.Flip(file, int64(leafEntry(page, i).blob.page+1)*PageSize+100, 1))
		}
		return nil
	}))
	var saved, damaged []string
	begun := 0
	begin := func(Meta) { begun++ }
	require.NoError(t, Rescue(d, file, begin, func(key, _ []byte) error {
		saved = append(saved, string(key))
		return nil
	}, func(err error) { damaged = append(damaged, err.Error()) }))
	require.Equal(t, []string{"a", "z"}, saved)
	require.Len(t, damaged, 2)
	require.Contains(t, damaged[0], `"large"`)
	require.NoError(t, Rescue(d, file, begin, nil, nil), "only the meta")
	require.Equal(t, 2, begun)
}
