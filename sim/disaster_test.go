package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The first focused runs with disasters reach every outcome of a rollback and of a recovery.
func TestDisasters_FocusedRunsReachEveryOutcome(t *testing.T) {
	var marks cluster.MarkCounts
	for seed := uint64(1); seed <= 25; seed++ {
		for _, focused := range config.WithFocused(seed) {
			if config.PresetOf(focused) != "bare disasters" {
				continue
			}
			r := Run(focused)
			require.Nil(t, r.Failure, "seed %d", focused)
			marks.AddSeed(r.Marks)
		}
	}
	for _, m := range []cluster.Mark{cluster.MarkForked, cluster.MarkRelearned, cluster.MarkSuperseded, cluster.MarkRecovered, cluster.MarkRecoveryCut, cluster.MarkObsolete} {
		require.NotZero(t, marks[m], "mark %v", m)
	}
}
