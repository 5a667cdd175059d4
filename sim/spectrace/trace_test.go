package spectrace_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/spectrace"
)

// A sample of traces must contain every action that trace validation is meant to check. TLC checks
// the rest (tlacheck --traces).
func TestSampledTracesContainEveryAction(t *testing.T) {
	var all spectrace.Run
	names := map[string]int{}
	sizes := map[[2]int]bool{}
	seeds := 60
	if testing.Short() {
		seeds = 24
	}
	for seed := range uint64(seeds) {
		w := sim.New(seed, config.SpecOptions(seed), choice.NewRandom(seed))
		trace := spectrace.Record(w)
		r := w.Run()
		require.Nil(t, r.Failure, "seed %d", seed)
		run, err := trace.Lines()
		require.NoError(t, err, "seed %d", seed)
		require.LessOrEqual(t, run.Instances, 100, "seed %d", seed)
		sizes[[2]int{run.Nodes, run.Voters}] = true
		all.Crashes += run.Crashes
		all.Elections += run.Elections
		all.HandOvers += run.HandOvers
		all.Installs += run.Installs
		for i := range run.Lines {
			names[run.Lines[i].Action]++
		}
	}
	require.Greater(t, all.Crashes, 2*seeds/3)
	require.Greater(t, all.Elections, 2*seeds/3)
	require.Greater(t, all.HandOvers, seeds/3)
	require.Greater(t, all.Installs, seeds/12)
	require.Len(t, sizes, 4, "one, three and five voters, and three with a learner")
	for _, a := range strings.Fields("Hand Sync Start Promise Master Propose Accept Commit Learn Follow GiveUp HandOver Release Take Install Collapse Crash LeaseReq Grant Hold Read Tick") {
		require.Positive(t, names[a], a)
	}
}

// Recording must not change the run.
func TestTraceChangesNothing(t *testing.T) {
	plain := sim.New(7, config.SpecOptions(7), choice.NewRandom(7)).Run()
	w := sim.New(7, config.SpecOptions(7), choice.NewRandom(7))
	spectrace.Record(w)
	require.Equal(t, plain.Hash, w.Run().Hash)
}

func TestLineIsJSON(t *testing.T) {
	l := spectrace.Line{Action: "Master", Node: 2, Fields: []spectrace.Field{{Name: "b", Ints: []int{3}},
		{Name: "q", Ints: []int{1, 2}, List: true}, {Name: "vals", List: true}, {Name: "ph", Word: "m"}}}
	require.Equal(t, `{"a":"Master","n":2,"b":3,"q":[1,2],"vals":[],"ph":"m"}`, l.String())
}
