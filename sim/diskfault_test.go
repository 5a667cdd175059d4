package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Syncs fail or falsely report success throughout these runs. The cluster recovers, and every
// failure mode occurs.
func TestDisksThatFailToSync(t *testing.T) {
	t.Parallel()
	var met config.FaultCounts
	wanted := []config.Fault{config.FaultSyncFails, config.FaultSyncKeeps, config.FaultSyncReverts, config.FaultSyncLate,
		config.FaultSyncFalseAlarm, config.FaultWritebackError, config.FaultEvict}
	for seed := range seedsUntil(80, func() bool { return len(notInjected(&met, wanted)) == 0 }) {
		o, err := config.ParseOptions(config.Swarm(seed), "fault=700000,faults=sync-error+crash+power,eaten=1000000,evict=1000000,power=500000,lost=500000")
		require.NoError(t, err)
		if testing.Short() {
			o.Ops = min(o.Ops, 20)
		}
		r := RunWith(seed, o)
		require.Nil(t, r.Failure, "seed %d with %s", seed, o)
		met.Add(r.Faults)
	}
	require.Empty(t, notInjected(&met, wanted))
}

func TestRolesPrintAndParse(t *testing.T) {
	o, err := config.ParseOptions(config.FaultFree(), "nodes=5,witnesses=n1,learners=n4,preferred=n0+n2,masters=none,datacentres=2,rule=locality")
	require.NoError(t, err)
	require.EqualValues(t, 0b00101, o.Preferred)
	again, err := config.ParseOptions(config.Options{}, o.String())
	require.NoError(t, err)
	require.Equal(t, o, again)
	for _, bad := range []string{"witnesses=n7", "witnesses=", "witnesses=x", "rule=all", "datacentres=9"} {
		_, err := config.ParseOptions(config.FaultFree(), bad)
		require.Error(t, err, bad)
	}
}
