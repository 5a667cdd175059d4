//go:build mutants

package replay

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// failingRun runs seeds with an injected bug until one fails a check.
func failingRun(t *testing.T, bug string) Recording {
	t.Helper()
	core.ClearInjectedBugs()
	require.NoError(t, core.Inject(bug))
	for seed := uint64(1); seed <= 3000; seed++ {
		if r := sim.Run(seed); r.Failure != nil {
			return Recorded(&r)
		}
	}
	t.Fatalf("%s: no seed fails", bug)
	return Recording{}
}

// A shrunk run fails the same check and is far smaller. With the same budget of runs, shrinking
// gives the same result.
func TestShrinkKeepsTheFailure(t *testing.T) {
	defer core.ClearInjectedBugs()
	for _, bug := range []string{"vote-before-sync", "promise-not-persisted", "read-without-lease"} {
		rec := failingRun(t, bug)
		s, err := Shrink(rec, Budget{Runs: 150})
		require.NoError(t, err)
		require.Equal(t, rec.Check, s.Check)
		require.LessOrEqual(t, s.Runs, 151)
		require.Less(t, s.After.Decisions, s.Before.Decisions/4, "%s: %v", bug, s.After)
		r := s.Replay()
		require.NotNil(t, r.Failure)
		require.Equal(t, rec.Check, r.Failure.Check)
		require.Equal(t, s.After, sizeOf(new(Recorded(&r)), r.Stats.Events))
		again, err := Shrink(rec, Budget{Runs: 150})
		require.NoError(t, err)
		require.Equal(t, s, again)

		core.ClearInjectedBugs()
		r = s.Replay()
		require.Nil(t, r.Failure, "without the bug nothing of it fails")
		_, err = Shrink(s.Recording, Budget{})
		require.ErrorContains(t, err, "does not fail")
	}
}

func TestShrinkReducesARollbackOfAMajorityToARestart(t *testing.T) {
	defer core.ClearInjectedBugs()
	require.NoError(t, core.Inject("replay-off-by-one"))
	rec, err := ParseRecording("f", "in time slot 2, start a disaster that rolls the disks of a majority back to older images\nafter the disaster in time slot 2, the nodes that were not rolled back are down")
	require.NoError(t, err)
	s, err := Shrink(rec, Budget{})
	require.NoError(t, err)
	require.Len(t, s.Decisions, 1)
	require.Contains(t, s.Faults()[0].Text, `inject the fault "restart" (`)
	require.Equal(t, "no-panic", s.Check)
}

// No decision can be removed from a run that is reported as minimal.
func TestShrunkIsMinimal(t *testing.T) {
	defer core.ClearInjectedBugs()
	s, err := Shrink(failingRun(t, "vote-before-sync"), Budget{})
	require.NoError(t, err)
	require.True(t, s.Minimal)
	for i := range s.Decisions {
		less := s.Recording
		less.Decisions = append(append([]choice.Decision{}, s.Decisions[:i]...), s.Decisions[i+1:]...)
		r := less.Replay()
		require.True(t, r.Failure == nil || r.Failure.Check != s.Check, "without %v", s.Decisions[i])
	}
}

func TestInjectedSchedulesStillFail(t *testing.T) {
	defer core.ClearInjectedBugs()
	for _, file := range schedules(t) {
		rec := readSchedule(t, file)
		if rec.Inject == "" {
			continue
		}
		core.ClearInjectedBugs()
		require.NoError(t, core.Inject(rec.Inject))
		w := rec.World()
		w.ContinueAfterFailure()
		require.True(t, w.Run().Fired(rec.Check), "%s no longer fails %s", file, rec.Check)
	}
}

// The table of injected bugs must name each of their schedules, so that "make mutants" runs it.
func TestEachInjectedScheduleIsInTheTable(t *testing.T) {
	named := []string{}
	for _, b := range core.InjectableBugs() {
		if b.Run == "schedule" {
			named = append(named, "mutant-"+b.Name+".schedule")
		}
	}
	there := slices.DeleteFunc(schedules(t), func(file string) bool { return readSchedule(t, file).Inject == "" })
	require.ElementsMatch(t, named, there)
}
