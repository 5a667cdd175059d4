package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The first focused runs reach the rare steps of forwarding, including a batch that is chosen after
// its origin has sent the updates again.
func TestForwarding_FocusedRunsReachResendsAndFences(t *testing.T) {
	missing := []cluster.Mark{cluster.MarkForwarded, cluster.MarkForwardPolled, cluster.MarkForwardRepeated, cluster.MarkForwardResent,
		cluster.MarkFenced, cluster.MarkFollowerRead, cluster.MarkKeepAliveForwarded, cluster.MarkLeaseExpired}
	for k := uint64(1); len(missing) > 0; k++ {
		require.Less(t, k, uint64(30), "no run has reached %v", missing)
		for _, seed := range config.WithFocused(k)[1:] {
			if o := config.Swarm(seed); o.Faults.Has(config.FaultRevive) || o.LeaseHolders > 0 {
				r := Run(seed)
				require.Nil(t, r.Failure, "arakoon-sim run %d", seed)
				missing = slices.DeleteFunc(missing, func(m cluster.Mark) bool { return r.Marks[m] > 0 })
			}
		}
	}
}
