package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Recording a timeline does not affect the run.
func TestTimelineChangesNothing(t *testing.T) {
	seeds := uint64(15)
	if testing.Short() {
		seeds = 2
	}
	for seed := uint64(1); seed <= seeds; seed++ {
		plain := sim.Run(seed)
		w := sim.New(seed, config.Swarm(seed), choice.NewRandom(seed))
		tl := Watch(w)
		r := w.Run()
		require.Equal(t, plain.Hash, r.Hash, "seed %d", seed)
		require.Equal(t, r.Virtual, tl.End)
	}
}

func TestTimelineRecordsALeaseWhileItsClockIsStopped(t *testing.T) {
	const seed = 42 // suspends the master together with its clock
	w := sim.New(seed, config.Swarm(seed), choice.NewRandom(seed))
	tl := Watch(w)
	require.Equal(t, sim.Run(seed).Hash, w.Run().Hash)

	stoppedWithLease := false
	for _, track := range tl.Tracks {
		for _, state := range track.States {
			for _, lease := range track.Leases {
				if state.PPM == -choice.Million && lease.Begin <= state.At && state.At < lease.End {
					stoppedWithLease = true
				}
			}
		}
	}
	require.True(t, stoppedWithLease, "no clock stopped during a lease, so this test needs another seed")
}

// The events of a timeline agree with the counters of the run.
func TestTimelineAgreesWithTheRun(t *testing.T) {
	fates, ends := map[string]int{}, map[string]int{}
	calls, stops, cuts := 0, 0, 0
	seeds := uint64(25)
	if testing.Short() {
		seeds = 6
	}
	for seed := uint64(1); seed <= seeds; seed++ {
		w := sim.New(seed, config.Swarm(seed), choice.NewRandom(seed))
		tl := Watch(w)
		r := w.Run()
		lives, sent := 0, 0
		for n, track := range tl.Tracks {
			lives += len(track.Lives)
			for _, life := range track.Lives {
				ends[life.Text]++
				require.True(t, life.End < 0 || life.End >= life.Begin)
			}
			for _, s := range track.Leases {
				require.True(t, s.End < 0 || s.End > s.Begin && s.End <= s.Until, "seed %d: %v", seed, s)
			}
			stops += len(track.Stops)
			last := track.States[len(track.States)-1]
			require.Equal(t, uint64(w.Nodes[n].Ledger.Hard.Commit), last.Durable.Commit)
			require.Equal(t, w.Nodes[n].Up && w.Nodes[n].Replica != nil, last.Up)
		}
		require.LessOrEqual(t, lives, int(r.Stats.ProcessStarts), "a start may die inside")
		for _, a := range tl.Arrows {
			fates[a.Fate]++
			if !a.Again {
				sent++
			}
			require.True(t, a.End < 0 || a.End >= a.Sent)
		}
		require.Equal(t, int(r.Stats.Messages), sent, "seed %d", seed)
		require.Equal(t, uint64(w.Truth.Log.Prefix), tl.Chosen[len(tl.Chosen)-1].Instance)
		calls, cuts = calls+len(tl.Calls), cuts+len(tl.Cuts)
	}
	for _, fate := range []string{"received", "lost", "cut", "undelivered"} {
		require.Greater(t, fates[fate], 50, fate)
	}
	require.Greater(t, fates["received"], 20*fates["in flight"], "arrivals find the message that was sent")
	for _, how := range []string{"power", "crash", "stop"} {
		require.Positive(t, ends[how], how)
	}
	require.Greater(t, calls, 50)
	require.Positive(t, stops)
	require.Positive(t, cuts)
}

func TestTimelineBetweenKeepsTheStateAtItsStart(t *testing.T) {
	w := sim.New(7, config.Swarm(7), choice.NewRandom(7))
	all := Watch(w)
	w.Run()
	from, to := all.End/3, all.End/2
	part := all.Between(from, to)
	require.Less(t, len(part.Entries), len(all.Entries)/2)
	require.NotEmpty(t, part.Entries)
	for _, e := range part.Entries {
		require.True(t, e.At >= from && e.At <= to)
	}
	for n, track := range part.Tracks {
		require.LessOrEqual(t, track.States[0].At, from, "the state at the beginning")
		require.Contains(t, all.Tracks[n].States, track.States[0])
		require.LessOrEqual(t, len(track.Lives), len(all.Tracks[n].Lives))
	}
	require.Equal(t, len(all.Entries), len(all.Between(-1, 0).Entries))
	require.Equal(t, all.Tracks, all.Between(-1, 0).Tracks)
}

// Every check is explained in plain words.
func TestEveryCheckIsExplained(t *testing.T) {
	for _, c := range check.All() {
		require.NotEmpty(t, check.Explain(c.ID), c.ID)
	}
}

func TestDisputedListsTheValueOfEachNode(t *testing.T) {
	w := sim.New(7, config.Swarm(7), choice.NewRandom(7))
	tl := Watch(w)
	w.Run()
	held := tl.Disputed([]core.Instance{1, 1})
	require.NotEmpty(t, held)
	require.Equal(t, uint64(1), held[len(held)-1].Instance)
	require.True(t, held[0].Chosen)
	require.Contains(t, held[0].Value, "the barrier of ")
	require.GreaterOrEqual(t, len(held[0].Nodes), 2)
	require.Empty(t, tl.Disputed([]core.Instance{0, 99999}))
}

func TestCutTextNamesLinks(t *testing.T) {
	var cut [config.MaxNodes][config.MaxNodes]bool
	both := func(a, b int) { cut[a][b], cut[b][a] = true, true }
	require.Empty(t, cutText(&cut, 3))
	cut[0][1] = true
	require.Equal(t, "n0 ↛ n1", cutText(&cut, 3))
	both(0, 1)
	both(1, 2)
	require.Equal(t, "n1 alone", cutText(&cut, 3))
	require.Equal(t, "n0 | n1, n1 | n2", cutText(&cut, 4))
}
