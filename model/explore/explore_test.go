package explore

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// walk explores to the end, or to the first broken rule.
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

// The counts are exact: a change of the protocol, of what is atomic or of what is
// left out changes them, and the commit that makes it says why.
func TestSmallSpacesHaveExactStateCounts(t *testing.T) {
	for _, c := range []struct {
		bounds      string
		worlds      uint64
		transitions uint64
		depth       int
	}{
		{"nodes=2,values=0,crashes=0", 27, 32, 11},
		{"nodes=2,values=1,crashes=1", 239, 506, 17},
		{"ballots=1,values=0,crashes=0", 316, 780, 13},
		{"ballots=1,values=0,crashes=1", 1765, 5766, 14},
		{"ballots=1,values=1,crashes=0", 2863, 8646, 22},
		{"ballots=1,values=0,crashes=0,alarms=1,hints=1", 2584, 7194, 20},
		{"ballots=2,values=0,crashes=0,slow=0", 4138, 11229, 20},
		{"nodes=2,ballots=1,values=0,crashes=0,handovers=1,rounds=1,alarms=0", 591, 1396, 20},
		{"ballots=1,values=0,crashes=0,slow=0,catchup=0,standers=1,waivers=2", 5590, 20407, 20},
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
func TestWordsAreTheCoresTimers(t *testing.T) {
	e, err := New(DefaultBounds())
	require.NoError(t, err)
	require.Len(t, e.nodeStates[0].timers, 8*(wordLists+wordsPerPeer*e.bounds.Nodes))
}
