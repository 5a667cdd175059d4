package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

func TestRivals_LeaveTwoValuesOfOneRoundToTheNextMaster(t *testing.T) {
	o, err := config.FaultFree().With("lease=200ms,leases=12,ops=2,fault=1000000,faults=rivals")
	require.NoError(t, err)
	for seed := uint64(1); ; seed++ {
		require.Less(t, seed, uint64(10), "no run has reached %v", cluster.MarkRivalValues)
		r := New(seed, o, choice.NewRandom(seed)).Run()
		require.Nil(t, r.Failure)
		if r.Marks[cluster.MarkRivalValues] > 0 {
			return
		}
	}
}
