package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

func TestHostile_FormerMembersHaveNoEffect(t *testing.T) {
	t.Parallel()
	const firstRun = 240000000000001
	require.Equal(t, "bare removals", config.PresetOf(firstRun))
	runs, attacked := 0, 0
	for seed := range seeds(5, 100) {
		r := Run(config.SameFocus(firstRun, seed))
		require.Nil(t, r.Failure, "seed %d", r.Seed)
		runs++
		if r.Faults[config.FaultHostile] > 0 {
			attacked++
		}
	}
	require.Greater(t, attacked, runs/2)
}
