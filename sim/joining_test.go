package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The focused runs pass, and reach the situations for which they exist.
func TestJoining_OnlyTheRightMachinesJoin(t *testing.T) {
	t.Parallel()
	const firstRun = 290000000000001
	require.Equal(t, "bare joining", config.PresetOf(firstRun))
	var marks cluster.MarkCounts
	for seed := range seeds(5, 100) {
		r := Run(config.SameFocus(firstRun, seed))
		require.Nil(t, r.Failure, "seed %d", r.Seed)
		marks.AddSeed(r.Marks)
	}
	for _, mark := range []cluster.Mark{cluster.MarkCallAtFollower, cluster.MarkStartRefused, cluster.MarkExitsRemoved,
		cluster.MarkNameReused, cluster.MarkStrangerRefused} {
		require.NotZero(t, marks[mark], "%v", mark)
	}
}
