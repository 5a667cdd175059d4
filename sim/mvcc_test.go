package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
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
			if o := config.Swarm(seed); o.MVCCClients > 0 && o.Users == 0 {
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

// The first runs of the preset "bare roles" execute every call of etcd's Auth service, and their requests depend on
// every rule for named roles.
func TestTenants_ReachEveryRuleOfNamedRoles(t *testing.T) {
	var counts mvccclients.Counts
	succeeded := map[command.AuthOp]bool{}
	rarest := func(n mvccclients.AccessCounts) int {
		frequent := min(n.Unenforced, n.ByNamedRole, n.AcrossPermissions, n.WriteOnly, n.RevokedInFlight)
		if testing.Short() {
			return frequent
		}
		return min(frequent, n.OwnerWithoutWrite, n.GrantedInFlight, n.SwitchedInFlight)
	}
	for k := uint64(1); rarest(counts.Access) == 0 || len(succeeded) < int(command.RevokeKey); k++ {
		require.Less(t, k, uint64(30), "all runs together have only %+v and the calls %v", counts.Access, succeeded)
		seeds := config.WithFocused(k)
		seed := seeds[slices.IndexFunc(seeds, func(seed uint64) bool { return config.PresetOf(seed) == "bare roles" })]
		o := config.Swarm(seed)
		o.OldVersion = 0
		w := New(seed, o, choice.NewRandom(seed))
		group := w.Checks.(*clients).mvcc[0]
		group.Counts = counts
		require.Nil(t, w.Run().Failure, "arakoon-sim run %d --options older=0", seed)
		counts = group.Counts
		for _, op := range w.History.Ops {
			_, u := command.Caller(op.Update)
			if call, isCall := u.(command.AuthCall); isCall && !op.Unknown && op.Result.Code == command.CodeOK {
				succeeded[call.Op] = true
			}
		}
	}
	t.Logf("%+v", counts.Access)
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
