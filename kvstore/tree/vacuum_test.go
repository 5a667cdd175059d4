package tree

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// The test runs random histories with values of several pages or several runs, and then leaves the
// file idle. Few pages may remain free. A value at the end of the file may have to be moved twice
// to find a large enough hole.
func TestVacuum_LeavesFewFreePages(t *testing.T) { eachTree(t, vacuumLeavesFewFreePages) }

func vacuumLeavesFewFreePages(t *testing.T, in inTree) {
	for _, c := range []struct{ vacuum, longest, histories int }{
		{vacuum: 16, longest: 20_000, histories: 100},
		{vacuum: 64, longest: 400_000, histories: 24},
	} {
		if testing.Short() {
			c.histories /= 12
		}
		for seed := range uint64(c.histories) {
			if in == inSecond && seed%3 != 0 {
				continue
			}
			tr := busyTree(t, in, rand.New(rand.NewPCG(seed, 1)), c.vacuum, c.longest)
			for rounds := 0; tr.Stats().NeedsMaintenance; rounds++ {
				require.Less(t, rounds, 50, "it ends")
				require.NoError(t, finish(tr, tr.BeginMaintenance()))
			}
			st := tr.Stats()
			used := st.Pages - st.FreePages
			require.LessOrEqual(t, uint64(st.FileBytes/PageSize), max(used+tr.vacuumPages, used*4/3)+24, "seed %d, %d pages are used", seed, used)
		}
	}
}

// busyTree returns a tree after some checkpoints, with maintenance between them.
func busyTree(t *testing.T, in inTree, rng *rand.Rand, vacuum, longest int) *Tree {
	tr, err := Create(simdisk.NewMem(0), "store", metaAt(0), Options{Cache: NewCache(1 << 20), VacuumPages: vacuum})
	require.NoError(t, err)
	for n := range 1 + rng.IntN(25) {
		c := randomChanges(rng, shape{keys: 80, edits: 1 + rng.IntN(100), delete: 100 + rng.IntN(600)})
		for i := range c.edits {
			if e := &c.edits[i]; !e.Deleted {
				e.Value = make([]byte, rng.IntN(longest))
			}
		}
		require.NoError(t, finish(tr, in.begin(tr, n+1, c)))
		for k := rng.IntN(4); k > 0 && tr.Stats().NeedsMaintenance; k-- {
			require.NoError(t, finish(tr, tr.BeginMaintenance()))
		}
	}
	return tr
}

// After these changes, each traversal of the tree could find another page to move, forever, without
// shrinking the file.
func TestVacuum_OfASmallFileEnds(t *testing.T) {
	tr, err := Create(simdisk.NewMem(0), "store", metaAt(0), Options{Cache: NewCache(1 << 20), VacuumPages: 4})
	require.NoError(t, err)
	type value struct{ key, size int }
	for n, values := range [][]value{
		{{9, 1503}, {10, 5003}},
		{{23, 5003}},
		{{28, 1503}},
		{{29, 63}},
		{{19, 63}, {23, 11}},
		{{23, 203}},
		{{4, 1503}, {6, 5003}, {14, 203}, {26, 904}},
		{{7, 203}},
		{{10, 903}, {12, 203}, {13, 1503}},
		{{15, 64}, {17, 904}},
		{{1, 64}, {8, 64}, {11, 12}, {21, 905}, {26, 13}},
		{{16, 12}, {17, 12}, {19, 1504}, {28, 13}},
		{{9, 204}, {28, 12}},
		{{12, 1504}, {26, 12}},
		{{3, 5004}, {22, 12}},
		{{12, 12}, {19, 12}, {25, 5004}},
	} {
		c := &changes{}
		for _, v := range values {
			c.edits = append(c.edits, Edit{Key: fmt.Sprintf("p%04d", v.key), Value: make([]byte, v.size)})
		}
		require.NoError(t, finish(tr, tr.Begin(metaAt(n+1), c)))
		for rounds := 0; tr.Stats().NeedsMaintenance; rounds++ {
			require.Less(t, rounds, 50, "it ends")
			require.NoError(t, finish(tr, tr.BeginMaintenance()))
		}
	}
}
