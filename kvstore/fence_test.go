package kvstore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

var (
	belowFence = core.Ballot{Round: 6, Member: 3}
	atFence    = core.Ballot{Round: 7, Member: 2}
)

// forwardedSet returns a batch of ballot b with one forwarded update that sets key.
func forwardedSet(b core.Ballot, key string) core.Value {
	return core.ForwardedValue(b, 0, []core.ForwardedRun{{Origin: 1, First: 1, Count: 1}}, encodeSets([]string{key}))
}

// requireFenced checks that s skips a batch from below atFence and executes a batch from atFence.
func requireFenced(t *testing.T, s *Store) {
	t.Helper()
	require.Equal(t, atFence, s.LogState().Fence)
	keys := keyCount(view(s))
	require.Empty(t, applyValue(s, forwardedSet(belowFence, "skipped")))
	require.Equal(t, keys, keyCount(view(s)))
	require.Len(t, applyValue(s, forwardedSet(atFence, "executed")), 1)
	require.Equal(t, keys+1, keyCount(view(s)))
}

// checkpointedWithFence returns a store whose checkpoint contains atFence.
func checkpointedWithFence(d *simdisk.Mem) *Store {
	s := onDisk(d, Options{})
	applySets(s, "a")
	applyValue(s, core.BarrierValue(atFence, 7))
	applyValue(s, core.CheckpointValue(1))
	settle(s)
	return s
}

func TestFence_ABatchOfALowerBallotIsSkipped(t *testing.T) {
	eachKind(t, func(t *testing.T, create func(Options) *Store) {
		s := create(Options{})
		require.Len(t, applyValue(s, forwardedSet(belowFence, "early")), 1, "there is no fence yet")
		applyValue(s, core.BarrierValue(atFence, 7))
		applyValue(s, core.BarrierValue(belowFence, 7))
		requireFenced(t, s)
		if s.opts.Disk != nil {
			require.NoError(t, s.Reset("old"))
			require.Zero(t, s.LogState().Fence)
		}
	})
}

func TestFence_ASkippedBatchIsPartOfTheChain(t *testing.T) {
	chainAfter := func(key string) Chain {
		s := New(Options{})
		applyValue(s, core.BarrierValue(atFence, 7))
		applyValue(s, forwardedSet(belowFence, key))
		return s.Chain()
	}
	require.NotEqual(t, chainAfter("a"), chainAfter("b"))
}

// A checkpoint must hold the fence of its own instance. With a later fence, the node would skip a
// batch during replay that it executed before the restart.
func TestFence_ARestartRestoresTheFenceOfTheCheckpoint(t *testing.T) {
	d := simdisk.NewMem(0)
	s := checkpointedWithFence(d)
	applySets(s, "b")
	applyValue(s, core.CheckpointValue(2))
	applyValue(s, core.BarrierValue(core.Ballot{Round: 9, Member: 1}, 7))
	settle(s)
	require.NoError(t, s.Close())
	requireFenced(t, onDisk(d, Options{}))
}

func TestFence_ASnapshotReplacesIt(t *testing.T) {
	d := simdisk.NewMem(0)
	to := onDisk(d, Options{})
	applyValue(to, core.BarrierValue(belowFence, 7))
	adopt(t, checkpointedWithFence(simdisk.NewMem(0)), to)
	requireFenced(t, to)
	require.NoError(t, to.Close())
	requireFenced(t, onDisk(d, Options{}))
}

func TestFence_ACopyKeepsItUnlessItIsABackup(t *testing.T) {
	from := checkpointedWithFence(simdisk.NewMem(0))
	d := simdisk.NewMem(0)
	require.NoError(t, Copy{Disk: d, Path: "node.db", Owner: ownIncarnation}.Build(from.Export()))
	requireFenced(t, onDisk(d, Options{}))

	require.NoError(t, Copy{Disk: d, Path: "backup.db"}.Build(from.Export()))
	backup, err := Open(Options{Disk: d, Path: "backup.db"})
	require.NoError(t, err)
	require.Zero(t, backup.LogState().Fence)
}

func TestForwardedBatch_AMalformedOneChangesNothing(t *testing.T) {
	s := New(Options{})
	for cut := range forwardedSet(atFence, "key") {
		require.Empty(t, applyValue(s, forwardedSet(atFence, "key")[:cut]), "cut at %d", cut)
	}
	require.Empty(t, applyValue(s, append(forwardedSet(atFence, "key"), 0)))
	require.Zero(t, keyCount(view(s)))
}

func TestForwardedBatch_HasTheResultsAndChainOfAnOrdinaryBatch(t *testing.T) {
	updates := [][]byte{command.Encode(set("a", "1")), command.Encode(del("missing"))}
	// The runs only concern the origins, so even a run outside the batch has no effect.
	runs := []core.ForwardedRun{{Origin: 1, First: 1, Index: 9, Count: 9}}
	forwarded := New(Options{})
	results := applyValue(forwarded, core.ForwardedValue(atFence, 0, runs, updates))
	ordinary := New(Options{})
	require.Equal(t, applyValue(ordinary, updatesValue(set("a", "1"), del("missing"))), results)
	require.Equal(t, ordinary.Chain(), forwarded.Chain())
}
