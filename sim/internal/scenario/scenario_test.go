package scenario

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// slowScenarios together take three quarters of the time of all scenarios, mostly because they fill
// disks. Only the long form runs them.
var slowScenarios = []string{
	"collapse", "every-log", "hand-over", "history-fills-disk", "long-absence", "new-disk-too-small", "small-disk",
}

func TestScenarios(t *testing.T) {
	scenarios := slices.Clone(Scenarios())
	if testing.Short() {
		scenarios = slices.DeleteFunc(scenarios, func(sc Scenario) bool { return slices.Contains(slowScenarios, sc.Name) })
	}
	for _, sc := range scenarios {
		t.Run(sc.Name, func(t *testing.T) {
			p := sc.Run(nil)
			require.Empty(t, p.Problem)
			require.NotEmpty(t, p.Metrics)
		})
	}
}

// This is a negative control. With clocks that drift more than declared, two nodes serve at once,
// and the check one-lease-holder must detect this.
func TestLeaseCheckFiresBeyondTheDeclaredDrift(t *testing.T) {
	fired := false
	for seed := uint64(1); seed <= 400 && !fired; seed++ {
		o, err := config.ParseOptions(config.Swarm(seed), "nodes=3,drift=false,rate=150000,adverse=true,delay=local,faults=isolate-master,fault=600000,lose=0,uneven=false")
		require.NoError(t, err)
		w := sim.New(seed, o, choice.NewRandom(seed))
		w.ContinueAfterFailure() // spec-step may be the first to see it
		fired = w.Run().Fired("one-lease-holder")
	}
	require.True(t, fired)
}
