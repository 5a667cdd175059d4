package sim

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This is the check deterministic, which requires the same events from the same seed.
func TestSameSeedSameHash(t *testing.T) {
	t.Parallel()
	for seed := range seeds(2, 20) {
		a, b := Run(seed), Run(seed)
		require.Equal(t, a.Hash, b.Hash, "seed %d", seed)
		require.Equal(t, a.Stats, b.Stats, "seed %d", seed)
		require.NotEqual(t, a.Hash, Run(seed+1000).Hash, "seed %d", seed)
	}
}

// Tracing does not affect a run.
func TestTraceChangesNothing(t *testing.T) {
	for seed := range seeds(1, 5) {
		var out bytes.Buffer
		w := New(seed, config.Swarm(seed), choice.NewRandom(seed))
		w.Trace(&out)
		require.Equal(t, Run(seed).Hash, w.Run().Hash, "seed %d", seed)
		require.NotZero(t, out.Len())
	}
}

// A run's record of decisions replays it.
func TestScheduleReplaysARun(t *testing.T) {
	for seed := range seeds(2, 10) {
		r := Run(seed)
		again := New(seed, r.Options, choice.NewSchedule(r.Decisions)).Run()
		require.Equal(t, r.Hash, again.Hash, "seed %d", seed)
	}
}

// Every test run includes some seeds. Each failure reports how to replay it.
func TestSeeds(t *testing.T) {
	t.Parallel()
	var total cluster.Stats
	for seed := range seeds(20, 40) { // CI runs more seeds, and longer runs
		r := Run(seed)
		total.Add(r.Stats)
		require.Nil(t, r.Failure, "seed %d: arakoon-sim replay --seed %d", seed, seed)
	}
	require.NotZero(t, total.Reads)
	require.NotZero(t, total.Elections)
	require.NotZero(t, total.Unknown)
}

// Without faults, every operation of every client succeeds without waiting.
func TestFaultFreeRunServesAllClients(t *testing.T) {
	o := config.FaultFree()
	o.Clients, o.Leases, o.Think = 3, 20, "busy"
	w := New(1, o, choice.NewRandom(1))
	r := w.Run()
	require.Nil(t, r.Failure)
	require.Zero(t, r.Faults)
	require.Zero(t, r.Stats.Unknown)
	require.Equal(t, uint64(1), r.Stats.Elections)
	for _, c := range w.Clients {
		require.EqualValues(t, o.Ops, c.Done, "client %d", c.Id)
	}
}
