package explore

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// walk explores all states, or stops at the first violation.
func walk(t *testing.T, bounds string) *Explorer {
	t.Helper()
	b, err := ParseBounds(DefaultBounds(), bounds)
	require.NoError(t, err)
	e, err := New(b)
	require.NoError(t, err)
	for e.Explore(1 << 20) {
		require.Less(t, e.Stats().Distinct, uint64(1<<20), "too many worlds for a test")
	}
	return e
}

// The counts are exact. They change with the protocol, the atomicity of steps and the reductions,
// and a commit that changes them must explain why.
func TestSmallSpacesHaveExactStateCounts(t *testing.T) {
	for _, c := range []struct {
		bounds      string
		worlds      uint64
		transitions uint64
		depth       int
	}{
		{"nodes=2,values=0,crashes=0", 29, 34, 12},
		{"nodes=2,values=1,crashes=1", 317, 736, 18},
		{"ballots=1,values=0,crashes=0", 355, 867, 14},
		{"ballots=1,values=0,crashes=1", 2002, 6483, 15},
		{"ballots=1,values=1,crashes=0", 4729, 14769, 25},
		{"ballots=1,values=0,crashes=0,alarms=1,hints=1", 4522, 13173, 23},
		{"ballots=2,values=0,crashes=0,slow=0", 3922, 10869, 20},
		{"nodes=2,ballots=1,values=0,crashes=0,handovers=1,rounds=1,alarms=0", 1247, 3580, 22},
		{"ballots=1,values=0,crashes=0,slow=0,catchup=0,standers=1,waivers=2", 6894, 27166, 22},
		{"nodes=2,replace=1,values=0,crashes=0,slow=0", 1598, 4103, 25},
	} {
		e := walk(t, c.bounds)
		require.Nil(t, e.Found(), "%s: %+v %v", c.bounds, e.Found(), e.Path())
		require.True(t, e.Exhausted())
		f := e.Stats()
		require.Equal(t, c.worlds, f.Distinct, c.bounds)
		require.Equal(t, c.transitions, f.Transitions, c.bounds)
		require.Equal(t, c.depth, f.Depth, c.bounds)
		require.False(t, e.MissedBoundary(), c.bounds)
	}
}

// The search cannot pass the boundary if both new voters are needed and the joining one cannot
// catch up.
func TestMissedBoundaryIsReported(t *testing.T) {
	e := walk(t, "nodes=2,replace=1,values=0,crashes=0,slow=0,catchup=0")
	require.True(t, e.Exhausted())
	require.True(t, e.MissedBoundary())
}

func TestOnlyAVoterIsReplaced(t *testing.T) {
	for _, bounds := range []string{"replace=4", "nodes=5,replace=1", "replace=1,waivers=1"} {
		_, err := ParseBounds(DefaultBounds(), bounds)
		require.ErrorContains(t, err, "needs", bounds)
	}
}

// Adding a timer to the core shifts all later words, so the wrong words would be normalized.
func TestTimerWordsMatchTheTimersOfTheCore(t *testing.T) {
	e, err := New(DefaultBounds())
	require.NoError(t, err)
	require.Len(t, e.nodeStates[0].timers, 8*(wordLists+wordsPerPeer*e.bounds.Nodes))
}
