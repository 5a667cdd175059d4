package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// The first runs of the preset "bare sizes" hit every coverage mark of the size limit.
func TestSizeLimit_IsCrossedInBothDirections(t *testing.T) {
	missing := []cluster.Mark{cluster.MarkErrSizeLimit, cluster.MarkSizeCleared, cluster.MarkSizeOverwrite,
		cluster.MarkSizeDiscarded, cluster.MarkSizeSteps}
	for k := uint64(1); len(missing) > 0; k++ {
		require.Less(t, k, uint64(30), "no run has hit %v", missing)
		seeds := config.WithFocused(k)
		seed := seeds[slices.IndexFunc(seeds, func(seed uint64) bool { return config.PresetOf(seed) == "bare sizes" })]
		result := Run(seed)
		require.Nil(t, result.Failure, "arakoon-sim run %d", seed)
		missing = slices.DeleteFunc(missing, func(m cluster.Mark) bool { return result.Marks[m] > 0 })
	}
}
