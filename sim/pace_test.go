package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// This is the negative control of one-lease-holder. With clocks beyond the declared bound, leases
// overlap in a substantial share of the runs. All properties that do not depend on clocks still
// hold.
func TestClocksBeyondTheBoundMakeLeasesOverlap(t *testing.T) {
	runs, overlaps, within := 0, 0, 0
	for seed := range seeds(6, 30) {
		runs++
		o := config.FaultFree()
		o.Nodes, o.Lease, o.Leases, o.Clients = 3, 200*time.Millisecond, 30, 1
		o.Fault, o.Faults = 600_000, config.FaultSet(0).With(config.FaultIsolateMaster).With(config.FaultMasterLink).With(config.FaultSuspend)
		o.ClockError, o.AdverseClocks, o.Drift = 200_000, true, true
		r := RunWith(seed, o)
		require.Nil(t, r.Failure, "seed %d: %s", seed, o)
		if r.Exceptions[exception.OverlappingLeases.Name] > 0 {
			overlaps++
		}
		o.ClockError, o.Drift = 19_000, false
		r = RunWith(seed, o)
		require.Nil(t, r.Failure, "seed %d: %s", seed, o)
		within += int(r.Exceptions[exception.OverlappingLeases.Name])
	}
	require.Greater(t, overlaps, runs/3)
	require.Zero(t, within)
}

// The clock of a suspended machine stops, and later continues at its current rate.
func TestSuspendStopsTheClockOfAFollower(t *testing.T) {
	s := NewStage(stage.Options(3))
	m := s.Boot()
	s.Wait(5)
	n := s.Others(m)[0]
	n.Suspend(s.Now + s.Lease(10))
	m.Suspend(s.Now + s.Lease(10))
	stopped, running := n.Clk.At(s.Now), m.Clk.At(s.Now)
	s.Wait(9)
	require.Equal(t, stopped, n.Clk.At(s.Now))
	require.Equal(t, running.Add(9*s.Opts.Lease/10), m.Clk.At(s.Now), "a master's clock goes on")
	n.SetRate(1000)
	s.Wait(11)
	require.Greater(t, n.Clk.At(s.Now), stopped)
	require.EqualValues(t, 1000, n.Clk.Ppm)
	s.Converge()
	require.Empty(t, s.Problem)
}

// A node that restarts faster than it can recover, and a node whose event loop is slow, both
// recover once the fault ends.
func TestSlowAndRestartingNodesComeBack(t *testing.T) {
	s := NewStage(stage.Options(3))
	m := s.Boot()
	wr := s.Writer(1, 0)
	s.Wait(5)
	life := m.Life
	s.Inject(config.FaultRestartLoop, m, s.Lease(30))
	s.Inject(config.FaultSlowNode, s.Others(m)[0], s.Lease(30))
	s.Wait(40)
	require.Greater(t, m.Life, life+20)
	wr.Stopped = true
	s.Converge()
	require.Empty(t, s.Problem)
}
