package replay

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// failsIf returns a runFunc that fails the check agreement if cond holds. Otherwise it fails
// promises-only-grow if many decisions remain.
func failsIf(cond func(*Recording) bool) runFunc {
	return func(r *Recording, _ choice.Decider, _ uint64, _ bool) cluster.Result {
		res := cluster.Result{Seed: r.Seed, Options: r.Options, Decisions: r.Decisions, Stats: cluster.Stats{Events: uint64(10 + len(r.Decisions))}}
		switch {
		case cond(r):
			res.Failure = &cluster.Failure{Check: "agreement"}
		case len(r.Decisions) > 20:
			res.Failure = &cluster.Failure{Check: "promises-only-grow"}
		}
		return res
	}
}

func has(r *Recording, id choice.Identity, least uint32) bool {
	return slices.ContainsFunc(r.Decisions, func(d choice.Decision) bool { return d.Identity == id && d.Choice >= least })
}

// noise is a recording of many decisions.
func noise() Recording {
	rec := Recording{Seed: 3, Options: config.Swarm(3), Check: "agreement"}
	dice := choice.NamedStream(1, "noise")
	for n := range uint32(400) {
		rec.Decisions = append(rec.Decisions, choice.Decision{Identity: choice.Identity{Kind: choice.DecisionKind(1 + dice.Below(int(choice.DecisionEnd)-1)), A: uint8(dice.Below(3)), N: n},
			Choice: uint32(1 + dice.Below(60)), Time: int64(n) * 10_000_000})
	}
	return rec
}

// Shrinking keeps only the relevant decisions, at their smallest values and under options without
// faults.
func TestShrinkKeepsOnlyTheNecessaryFaults(t *testing.T) {
	rec := noise()
	rec.Options.Nodes, rec.Options.Clients, rec.Options.FIFO = 5, 4, false
	a, b := rec.Decisions[17].Identity, rec.Decisions[303].Identity
	rec.Decisions[17].Choice, rec.Decisions[303].Choice = 50, 50
	together := func(r *Recording) bool {
		return has(r, a, 9) && has(r, b, 1) && r.Options.Nodes >= 3 && r.Options.Clients >= 1 && r.Options.Leases >= 2
	}
	s, err := shrink(rec, Budget{}, failsIf(together))
	require.NoError(t, err)
	require.True(t, s.Minimal)
	require.Equal(t, "agreement", s.Check)
	require.ElementsMatch(t, []choice.Decision{{Identity: a, Choice: 9}, {Identity: b, Choice: 1}}, undated(s.Decisions))
	require.Equal(t, []int{3, 1, 2}, []int{s.Options.Nodes, s.Options.Clients, s.Options.Leases})
	require.True(t, s.Options.FIFO)
	require.Zero(t, s.Options.Faults)
	require.Equal(t, 400, s.Before.Decisions)

	bounded, err := shrink(rec, Budget{Runs: 40}, failsIf(together))
	require.NoError(t, err)
	require.Equal(t, 40, bounded.Runs)
	require.False(t, bounded.Minimal)
	require.Less(t, bounded.After.Decisions, 400, "the best so far is kept")

	_, err = shrink(rec, Budget{}, failsIf(func(*Recording) bool { return false }))
	require.ErrorContains(t, err, "fails check promises-only-grow instead of agreement")
}

// Individual losses are replaced with a partition if that fails in the same way.
func TestShrinkReplacesLossesWithPartitions(t *testing.T) {
	rec := Recording{Options: config.FaultFree(), Check: "agreement"}
	for n := range uint32(20) {
		kind := []choice.DecisionKind{choice.DecideLose, choice.DecideBurstLose, choice.DecideLoseKind}[n%3]
		rec.Decisions = append(rec.Decisions, choice.Decision{Identity: choice.Identity{Kind: kind, A: 1, B: 2, Msg: core.KindAccept, N: n + 1}, Choice: 1, Time: 1_200_000_000 + int64(n)*50_000_000})
	}
	losses := func(r *Recording) (n int) {
		for i := range r.Decisions {
			if dropsMessage(&r.Decisions[i]) {
				n++
			}
		}
		return n
	}
	cut := choice.Identity{Kind: choice.DecideFault, A: uint8(config.FaultLink), N: 2} // from 1 s on
	long := cut
	long.Kind = choice.DecideFaultDuration
	fails := func(r *Recording) bool {
		return r.Options.Nodes == 3 && (losses(r) == 20 || has(r, cut, 1) && has(r, long, 9) && r.Options.Faults.Has(config.FaultLink))
	}
	s, err := shrink(rec, Budget{}, failsIf(fails))
	require.NoError(t, err)
	require.ElementsMatch(t, []choice.Decision{{Identity: cut, Choice: 1}, {Identity: long, Choice: 9}}, undated(s.Decisions))

	// If only the individual losses cause the failure, the schedule lists them.
	s, err = shrink(rec, Budget{}, failsIf(func(r *Recording) bool { return losses(r) == 20 }))
	require.NoError(t, err)
	require.Equal(t, 20, len(s.Decisions))
	for _, d := range s.Decisions {
		require.Equal(t, choice.DecideLose, d.Kind)
	}
}

func TestShrinkReplacesADisasterWithASimplerFault(t *testing.T) {
	rec, err := ParseRecording("f", "in time slot 2, start a disaster that rolls the disks of a majority back to older images\nthe disaster in time slot 2 affects a majority of consecutive nodes that starts with node n1")
	require.NoError(t, err)
	rec.Decisions[0].Time = int64(rec.Options.Lease)
	crash := choice.Identity{Kind: choice.DecideFault, A: uint8(config.FaultCrash), N: 2}
	s, err := shrink(rec, Budget{}, failsIf(func(r *Recording) bool {
		return has(r, rec.Decisions[0].Identity, 1) || has(r, crash, 1) && r.Options.Faults.Has(config.FaultCrash)
	}))
	require.NoError(t, err)
	require.Equal(t, []choice.Decision{{Identity: crash, Choice: 1}}, s.Decisions)
}

// The replacement wins although it needs more decisions and more events, and although it comes a slot later.
func TestShrinkPrefersTheSimplerFaultToTheShorterRun(t *testing.T) {
	restart := choice.Identity{Kind: choice.DecideFault, A: uint8(config.FaultRestart), N: 3}
	target := restart
	target.Kind = choice.DecideFaultTarget
	for _, line := range []string{`in time slot 2, inject the fault "power-all"`, "node n2 crashes in its 4th log-sync job, before disk operation number 1 of that job"} {
		rec, err := ParseRecording("f", line)
		require.NoError(t, err)
		rec.Decisions[0].Time = int64(rec.Options.Lease)
		s, err := shrink(rec, Budget{}, failsIf(func(r *Recording) bool {
			return r.Options.Nodes == 3 && (has(r, rec.Decisions[0].Identity, 1) || has(r, restart, 1) && has(r, target, 2))
		}))
		require.NoError(t, err)
		require.Equal(t, []choice.Decision{{Identity: restart, Choice: 1}, {Identity: target, Choice: 2}}, s.Decisions, line)
	}
}

func TestShrinkRemovesStepsUnlessAnExpectationFails(t *testing.T) {
	rec, err := ParseRecording("f", "at 1s: kill n0\nat 2s: kill n1\nat 3s: kill n2")
	require.NoError(t, err)
	for check, want := range map[string]int{"agreement": 1, "expectation": 3} {
		s, err := shrink(rec, Budget{}, func(r *Recording, _ choice.Decider, _ uint64, _ bool) cluster.Result {
			result := cluster.Result{Options: r.Options}
			if strings.Contains(r.Text(), "kill n1") {
				result.Failure = &cluster.Failure{Check: check, Text: "line 4: not met"}
			}
			return result
		})
		require.NoError(t, err)
		require.Len(t, s.Steps, want, check)
		require.Equal(t, check == "expectation", s.Options == rec.Options)
	}
}

func TestShrinkDrawsARunWithoutJitter(t *testing.T) {
	rec := Recording{Options: config.FaultFree()}
	for n := range uint32(2 * longRun) {
		rec.Decisions = append(rec.Decisions, choice.Decision{Identity: choice.Identity{Kind: choice.DecideDelay, N: n}, Choice: 1})
	}
	brittle := failsIf(func(r *Recording) bool { return len(r.Decisions) == len(rec.Decisions) })
	s, err := shrink(rec, Budget{Runs: 30}, func(r *Recording, d choice.Decider, limit uint64, history bool) cluster.Result {
		drawn := func(kind choice.DecisionKind) bool {
			return d.Choose(choice.Identity{Kind: kind}, choice.Odds{PPM: choice.Million, Outcomes: 1}) > 0
		}
		if drawn(choice.DecideLose) && !drawn(choice.DecideDelay) {
			return cluster.Result{Options: r.Options, Failure: &cluster.Failure{Check: "agreement"}}
		}
		return brittle(r, d, limit, history)
	})
	require.NoError(t, err)
	require.Empty(t, s.Decisions)
}

func TestShrinkDropsFaultsWithoutAnEffectUnlessTheFailureNeedsThem(t *testing.T) {
	rec, err := ParseRecording("f", "in time slot 2, inject the fault \"wipe\"\nin time slot 3, inject the fault \"crash\"")
	require.NoError(t, err)
	wipe := rec.Decisions[0].Identity
	for _, needed := range []bool{false, true} {
		s, err := shrink(rec, Budget{Runs: 1}, func(r *Recording, d choice.Decider, limit uint64, history bool) cluster.Result {
			result := failsIf(func(r *Recording) bool { return !needed || has(r, wipe, 1) })(r, d, limit, history)
			result.Unapplied = map[choice.Identity]string{wipe: "a reason"}
			return result
		})
		require.NoError(t, err)
		require.Equal(t, needed, has(&s.Recording, wipe, 1))
		require.Equal(t, needed, s.Optional[wipe])
	}
}

// If no decision can be removed, a fresh run of the same kind may be smaller. It is first drawn
// without clients, and is then shrunk too.
func TestShrinkDrawsAFreshRun(t *testing.T) {
	rec := noise()
	rec.Options.Clients = 3
	draws := 0
	brittle := failsIf(func(r *Recording) bool {
		return len(r.Decisions) == 400 || len(r.Decisions) < 20 && len(r.Decisions) > 2
	})
	s, err := shrink(rec, Budget{}, func(r *Recording, d choice.Decider, limit uint64, checkHistory bool) cluster.Result {
		if _, drawn := d.(*choice.Random); drawn {
			if draws++; draws < 7 {
				return cluster.Result{}
			}
			require.Zero(t, r.Options.Clients)
			fresh := *r
			fresh.Decisions = rec.Decisions[:15]
			r = &fresh
		}
		return brittle(r, d, limit, checkHistory)
	})
	require.NoError(t, err)
	require.Equal(t, 7, draws)
	require.Equal(t, 3, len(s.Decisions))
	require.True(t, s.Minimal)
}

func TestFailuresAreAlike(t *testing.T) {
	for _, c := range []struct {
		a, b cluster.Failure
		want bool
	}{
		{cluster.Failure{Check: "agreement", Text: "a"}, cluster.Failure{Check: "agreement", Text: "b"}, true},
		{cluster.Failure{Check: "expectation", Text: "line 1: a"}, cluster.Failure{Check: "expectation", Text: "line 12: a"}, false},
		{cluster.Failure{Check: "agreement"}, cluster.Failure{Check: "promises-only-grow"}, false},
		{cluster.Failure{Check: "no-panic", Text: "index 3 out of 2\nstack"}, cluster.Failure{Check: "no-panic", Text: "index 7 out of 5\nother"}, true},
		{cluster.Failure{Check: "no-panic", Text: "index 3 out of 2"}, cluster.Failure{Check: "no-panic", Text: "a nil pointer"}, false},
	} {
		require.Equal(t, c.want, sameFailure(&c.a, &c.b), "%v %v", c.a, c.b)
	}
}

// Without the option drift, such clocks would fail correct code too, so the schedule would outlive the fix.
func TestShrinkKeepsTheDeclarationOfDriftingClocks(t *testing.T) {
	rec := noise()
	rec.Options.Drift = true
	rec.Options.ClockError = config.MaxClockError
	s, err := shrink(rec, Budget{}, failsIf(func(r *Recording) bool { return r.Options.ClockError == config.MaxClockError }))
	require.NoError(t, err)
	require.True(t, s.Options.Drift)
}

func TestShrinkKeepsOnlyTheNecessaryRareSites(t *testing.T) {
	rec := noise()
	rec.Options.Rare = 1<<rare.FirstOfPorts - 1
	s, err := shrink(rec, Budget{}, failsIf(func(r *Recording) bool { return r.Options.Rare.Has(rare.Queries) }))
	require.NoError(t, err)
	require.Equal(t, "queries", s.Options.Rare.String())
}
