package check

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/fault"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// newWorld returns a world with the checks installed. It has no watchers and no MVCC clients, which
// package sim adds.
func newWorld(o config.Options, d choice.Decider) *cluster.World {
	w := cluster.New(1, o, d, &fault.Table)
	Install(w)
	return w
}

func newStage(o config.Options) *stage.Stage { return stage.Of(newWorld(o, choice.Schedule(nil))) }

// newRun returns a world in which a standard run is scheduled.
func newRun(o config.Options) *cluster.World {
	w := newWorld(o, choice.NewRandom(1))
	w.Begin()
	return w
}

func checkerOf(w *cluster.World) *Checker { return w.Checks.(*Checker) }

// inspect returns n together with the state of its checks.
func inspect(n *cluster.Node) *node { return checkerOf(n.W).node(n) }

// The trial recovery of exact-recovery changes neither the node nor the damage that is excused on
// it.
func TestTrialRecoveryChangesNothing(t *testing.T) {
	s := newStage(stage.Options(3))
	s.Boot()
	s.WriteMany(6)
	s.Wait(30)
	require.True(t, s.OK(), s.Problem)
	n := inspect(s.Nodes[0])
	n.Exemption = cluster.ExemptRolledBack
	require.Nil(t, checkStartAfterDamage(n, config.FaultFlip, &cluster.Corruption{Path: cluster.IdPath, Size: 1}, func() byte { return 1 }))
	require.Equal(t, cluster.ExemptRolledBack, n.Exemption)
	require.False(t, n.Damaged || n.Ledger.Damaged)
	require.Nil(t, checkRecovery(n))
}

// A node that refuses its disk must name the file and the next step.
func TestRefusalWithoutDiagnosisFails(t *testing.T) {
	require.Equal(t, "the affected file", missingDiagnosis(disk.ErrIO))
	n := inspect(newStage(stage.Options(1)).Nodes[0])
	n.SetDamaged(true)
	n.Exemption = cluster.ExemptNeedsRepair
	fires(t, n.checkFatalError(disk.ErrIO, false), "response-in-time", "does not name the affected file")
	n.Exemption = cluster.NotExempt
	fires(t, n.checkFatalError(disk.ErrIO, false), "liveness", "exited unexpectedly")
}

// fires requires a violation of the given check whose message contains text.
func fires(t *testing.T, v *oracle.Violation, check, text string) {
	t.Helper()
	require.NotNil(t, v)
	require.Equal(t, check, v.Check, v.Text)
	require.Contains(t, v.Text, text)
}
