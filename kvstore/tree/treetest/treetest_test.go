package treetest_test

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/tree/treetest"
)

var (
	histories = flag.Int("histories", 16, "random histories of checkpoints to break")
	first     = flag.Uint64("first", 0, "seed of the first one")
)

// TestPowerLossAtEveryOperation runs a few histories. The flag -histories sets their number,
// of which the short form runs an eighth.
func TestPowerLossAtEveryOperation(t *testing.T) {
	count := uint64(*histories)
	if testing.Short() {
		count = max(1, count/8)
	}
	var all treetest.Result
	for seed := *first; seed < *first+count; seed++ {
		r, err := treetest.Run(seed, treetest.Options{})
		require.NoError(t, err)
		all.Add(r)
	}
	t.Log(all)
	require.NotZero(t, all.TwoTrees)
	require.Less(t, all.TwoTrees, all.Checkpoints)
	require.NotZero(t, all.Twice)
	require.NotZero(t, all.FailedSyncs)
	require.NotZero(t, all.Full)
	require.NotZero(t, all.FullWrites)
	require.NotZero(t, all.Older)
	require.NotZero(t, all.Cuts)
}
