package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// drawn lets rapid make the decisions of a run. Smaller draws are closer to the default, so that
// rapid shrinks towards a run without faults.
type drawn struct {
	t    *rapid.T
	made map[choice.Identity]int
}

// Choose implements Decider.
func (d drawn) Choose(id choice.Identity, odds choice.Odds) int {
	if odds.PPM <= 0 || odds.Outcomes <= 0 {
		return 0
	}
	if c, ok := d.made[id]; ok {
		return min(c, odds.Outcomes)
	}
	c := 0
	const parts = 64
	if happens := max(1, odds.PPM*parts/choice.Million); rapid.IntRange(0, parts-1).Draw(d.t, "happens") >= parts-happens {
		c = rapid.IntRange(1, odds.Outcomes).Draw(d.t, id.String())
	}
	d.made[id] = c
	return c
}

// rapidOptions returns options for small runs with all features.
func rapidOptions() config.Options {
	o := config.FaultFree()
	o.Lease, o.Leases, o.Ops = 200*time.Millisecond, 2, 6
	o.Delay, o.Sync, o.FIFO = "lan", "disk", false
	o.Lose, o.Duplicate, o.Fault = 50_000, 50_000, choice.Million
	o.Faults = o.Faults.With(config.FaultCrash).With(config.FaultPower).With(config.FaultIsolateMaster).With(config.FaultPause).With(config.FaultRestart)
	o.JobCrash, o.Torn, o.ClockError = 50_000, 300_000, 10_000
	return o
}

// A run can use any decider, and here a property test draws the faults. Its draws form an ordinary
// schedule, which replays the same run.
func TestRapidCanMakeTheDecisionsOfARun(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r := New(1, rapidOptions(), drawn{t, map[choice.Identity]int{}}).Run()
		require.Nil(t, r.Failure)
		again := New(1, rapidOptions(), choice.NewSchedule(r.Decisions)).Run()
		require.Equal(t, r.Hash, again.Hash)
	})
}
