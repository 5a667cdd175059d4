package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

func TestAim_StallsJobsOnlyIfANodeIsUnusual(t *testing.T) {
	stalls := func(aim bool, faults config.FaultSet) uint64 {
		o := config.FaultFree()
		o.Aim = aim
		o.Faults = faults
		o.Fault = choice.Million
		o.Leases = 30
		r := RunWith(1, o)
		require.Nil(t, r.Failure)
		return r.Faults[config.FaultStall] + r.Faults[config.FaultSlowJob]
	}
	wipes := config.FaultSet(0).With(config.FaultWipe)
	require.Positive(t, stalls(true, wipes))
	require.Zero(t, stalls(true, 0))
	require.Zero(t, stalls(false, wipes))
}

// offender reports a violation at every event loop iteration of n1.
type offender struct {
	cluster.Observer
	check string
}

func (o offender) Sleeping(n *cluster.Node) {
	if n.Seat == 1 && !n.W.Healed {
		n.W.Fail(o.check, "injected by the test")
	}
}

func TestAim_ASearchForHarmStrikesTheNodeThatBreaksAnInternalCheck(t *testing.T) {
	victims := func(check string) map[uint8]bool {
		o := config.FaultFree()
		o.Observable = true
		w := NewWorld(1, o, choice.NewRandom(1))
		w.Checks = offender{w.Checks, check}
		w.Begin()
		struck := map[uint8]bool{}
		for _, d := range w.Run().Decisions {
			if d.Kind == choice.DecideAimed {
				struck[d.A] = true
			}
		}
		return struck
	}
	require.Equal(t, map[uint8]bool{1: true}, victims("spec-step"))
	require.Empty(t, victims("no-work-left"))
}
