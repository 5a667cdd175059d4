package tree

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// inTree selects the tree of a file that a test uses.
type inTree string

const (
	inFirst  inTree = "first"
	inSecond inTree = "second"
)

func eachTree(t *testing.T, test func(*testing.T, inTree)) {
	for _, in := range []inTree{inFirst, inSecond} {
		t.Run(string(in), func(t *testing.T) { test(t, in) })
	}
}

func twoTreesAt(i int) Meta {
	m := metaAt(i)
	m.TwoTrees = true
	return m
}

// begin starts a checkpoint with changes. If the changes are for the second tree, it also adds one
// key to the first.
func (in inTree) begin(tr *Tree, i int, c *changes) *Checkpoint {
	if in == inFirst {
		return tr.Begin(metaAt(i), c)
	}
	return tr.BeginBoth(twoTreesAt(i), &changes{edits: []Edit{{Key: fmt.Sprintf("key%06d", i)}}}, c)
}

func (in inTree) root(tr *Tree) *Root {
	if in == inFirst {
		return tr.Root()
	}
	return tr.Root().Second()
}

func manyEdits(prefix string, n int) *changes {
	c := &changes{}
	for i := range n {
		c.edits = append(c.edits, Edit{Key: fmt.Sprintf("%s%06d", prefix, i), Value: make([]byte, 1200)})
	}
	return c
}

// Each tree has more pages at the end of the file than one checkpoint moves.
func TestVacuum_ContinuesFromOneTreeToTheOther(t *testing.T) {
	d := simdisk.NewMem(0)
	tr, err := Create(d, file, metaAt(0), Options{VacuumPages: 64})
	require.NoError(t, err)
	const keys = 3*moveBudget + 600
	require.NoError(t, finish(tr, tr.Begin(metaAt(1), manyEdits("a", 3*keys))))
	require.NoError(t, finish(tr, tr.BeginBoth(twoTreesAt(2), manyEdits("z", keys), manyEdits("b", keys))))
	require.NoError(t, finish(tr, tr.Begin(twoTreesAt(3), &changes{cleared: []Range{{Hi: Below("z")}}})))
	for rounds := 0; tr.Stats().NeedsMaintenance; rounds++ {
		require.Less(t, rounds, 50, "it ends")
		require.NoError(t, finish(tr, tr.BeginMaintenance()))
	}
	st, report := tr.Stats(), clean(t, d, file)
	require.LessOrEqual(t, uint64(st.FileBytes/PageSize), (st.Pages-st.FreePages)*4/3)
	require.EqualValues(t, []uint64{keys, keys}, []uint64{report.Keys, report.Second.Keys})
}

func TestSecond_IsNeverDroppedAndOlderVersionsRefuseIt(t *testing.T) {
	for _, state := range []int{0, MaxState} {
		m := Meta{State: make([]byte, state), TwoTrees: true}
		tr, err := Create(simdisk.NewMem(0), file, m, Options{})
		require.NoError(t, err)
		require.True(t, tr.Meta().TwoTrees)
		require.Len(t, tr.Meta().State, state)
		require.Greater(t, le.Uint32(tr.newest().encode()[8:]), uint32(blobVersion), "though the tree is empty")
		require.Panics(t, func() { tr.Begin(metaAt(1), nil) })
	}
}

func TestBuilder_BuildsBothTreesAndComparesEach(t *testing.T) {
	rng := rand.New(rand.NewPCG(5, 5))
	var edits [2]*changes
	var want [2]Totals
	for k := range edits {
		edits[k] = randomChanges(rng, shape{keys: 2000, edits: 900, long: 30})
		want[k] = Totals{uint64(edits[k].Len()), model{}.apply(edits[k]).sum()}
	}
	d := simdisk.NewMem(0)
	build := func(first, second Totals) error {
		b, err := Build(d, file)
		require.NoError(t, err)
		for _, c := range edits {
			for _, e := range c.edits {
				require.NoError(t, b.Add(e.Key, e.Value))
			}
			require.NoError(t, b.BeginSecondTree())
		}
		return b.FinishBoth(twoTreesAt(1), first, second)
	}
	require.ErrorIs(t, build(want[0], want[0]), core.ErrSnapshot)
	require.ErrorIs(t, build(want[1], want[1]), core.ErrSnapshot)
	require.NoError(t, build(want[0], want[1]))

	require.Equal(t, want[1], clean(t, d, file).Second)
	tr, err := Open(d, file, Options{})
	require.NoError(t, err)
	agrees(t, tr.Root(), model{}.apply(edits[0]), rng)
	agrees(t, tr.Root().Second(), model{}.apply(edits[1]), rng)
	st, err := Stat(d, file)
	require.NoError(t, err)
	require.Equal(t, want[1], st.Second)
	var dump strings.Builder
	require.NoError(t, Dump(&dump, d, file, false))
	require.EqualValues(t, want[0].Keys+want[1].Keys, strings.Count(dump.String(), " value="))
}
