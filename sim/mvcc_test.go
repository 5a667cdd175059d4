package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/mvccclients"
)

// The first focused runs for the MVCC store reach every situation that its checks cover.
func TestMVCCClients_ReachEveryCheckedSituation(t *testing.T) {
	var counts mvccclients.Counts
	var snapshots uint64
	for k := uint64(1); min(counts.Updates, counts.Queries, counts.FollowerReads, counts.Events, counts.Compacted, counts.FencedWrites, counts.FencedOut, int(snapshots)) == 0; k++ {
		require.Less(t, k, uint64(30), "all runs together have only %+v and %d snapshots", counts, snapshots)
		for _, seed := range config.WithFocused(k) {
			if o := config.Swarm(seed); o.MVCCClients > 0 {
				w := New(seed, o, choice.NewRandom(seed))
				group := w.Checks.(*clients).mvcc[0]
				group.Counts = counts
				require.Nil(t, w.Run().Failure, "arakoon-sim run %d", seed)
				counts, snapshots = group.Counts, snapshots+w.Stats.Snapshots
			}
		}
	}
	t.Logf("%+v", counts)
}

func TestLockContenders_WinAndGiveUp(t *testing.T) {
	var counts mvccclients.Counts
	for k := uint64(1); min(counts.LocksWon, counts.LocksAbandoned) < 10; k++ {
		require.Less(t, k, uint64(30), "all runs together have only %+v", counts)
		for _, seed := range config.WithFocused(k) {
			if o := config.Swarm(seed); o.LockContenders > 0 {
				w := New(seed, o, choice.NewRandom(seed))
				group := w.Checks.(*clients).mvcc[0]
				group.Counts = counts
				require.Nil(t, w.Run().Failure, "arakoon-sim run %d", seed)
				counts = group.Counts
			}
		}
	}
}
