package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The first focused runs with disasters reach every outcome of a rollback and of a recovery.
func TestDisasters_FocusedRunsReachEveryOutcome(t *testing.T) {
	t.Parallel()
	missing := []cluster.Mark{cluster.MarkForked, cluster.MarkRelearned, cluster.MarkStopped, cluster.MarkRecovered,
		cluster.MarkRecoveryCut, cluster.MarkObsolete, cluster.MarkYielded, cluster.MarkFounderLost}
	if testing.Short() {
		missing = []cluster.Mark{cluster.MarkForked, cluster.MarkRecovered} // the others are rare
	}
	for seed := range seedsUntil(100, func() bool { return len(missing) == 0 }) {
		for _, focused := range config.WithFocused(seed) {
			if config.PresetOf(focused) != "bare disasters" {
				continue
			}
			r := Run(focused)
			require.Nil(t, r.Failure, "seed %d", focused)
			missing = slices.DeleteFunc(missing, func(m cluster.Mark) bool { return r.Marks[m] > 0 })
		}
	}
	require.Empty(t, missing)
}

// The cluster is bootstrapped and recovered at the previous protocol version, and rises once no process holds it.
func TestDisasters_AClusterRecoversWhileItsVersionIsHeld(t *testing.T) {
	t.Parallel()
	const firstRun = 150000000000001
	require.Equal(t, "bare disasters", config.PresetOf(firstRun))
	var marks cluster.MarkCounts
	for seed := range seeds(4, 15) {
		run := config.SameFocus(firstRun, seed)
		opts := config.Swarm(run)
		opts.OldVersion = 900_000
		opts.HoldVersion = true
		r := RunWith(run, opts)
		require.Nil(t, r.Failure, "seed %d", run)
		marks.AddSeed(r.Marks)
	}
	require.NotZero(t, marks[cluster.MarkRecovered])
	require.NotZero(t, marks[cluster.MarkVersion])
}
