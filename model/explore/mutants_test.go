//go:build mutants

package explore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// Each weakened rule is detected within small bounds, by its own check and on the shortest path.
// Saving and replaying that path reproduces the failure.
func TestInjectedBugsHaveShortestPaths(t *testing.T) {
	defer core.ClearInjectedBugs()
	for _, c := range []struct {
		bug, bounds, check string
		steps              int
	}{
		{"promise-not-persisted", "", "durable", 2},
		{"vote-before-sync", "", "durable", 2},
		{"accept-ignores-promise", "ballots=2,slow=0,crashes=0,catchup=0,standers=2", "promise", 8},
		{"waive-counts-early", "waivers=1,values=0,crashes=0,slow=0,catchup=0,standers=1", "locality", 7},
		{"waive-alone", "waivers=2,values=0,crashes=0,slow=0,catchup=0,standers=1", "setting", 10},
		{"ballots-not-unique", "ballots=2,slow=0,crashes=0,catchup=0,standers=2", "durable", 5},
		{"ballot-goes-on", "nodes=2,replace=1,slow=0", "boundary", 12},
	} {
		core.ClearInjectedBugs()
		require.NoError(t, core.Inject(c.bug))
		e := walk(t, c.bounds+",spec=0") // the specification detects some of them sooner
		require.NotNil(t, e.Found(), c.bug)
		require.Equal(t, c.check, e.Found().Check, "%s: %s", c.bug, e.Found().Text)
		require.Len(t, e.Path(), c.steps, "%s: %v", c.bug, e.Path())

		f, err := ReadPath(e.PathText(c.bug))
		require.NoError(t, err)
		require.Equal(t, c.bug, f.InjectedBug)
		again, err := New(f.Bounds)
		require.NoError(t, err)
		shown, err := again.Replay(f.Steps)
		require.NoError(t, err)
		require.NotNil(t, shown, c.bug)
		require.Equal(t, c.check, shown.Check)

		core.ClearInjectedBugs()
		again, err = New(f.Bounds)
		require.NoError(t, err)
		shown, _ = again.Replay(f.Steps) // without the bug, most paths cannot be completed
		require.Nil(t, shown, c.bug)
	}
}

func TestInjectedBugsAtABoundaryAreSeenByTheSpec(t *testing.T) {
	defer core.ClearInjectedBugs()
	for _, c := range []struct{ bug, action string }{{"ballot-goes-on", "Switch"}, {"roll-not-written", "Restart"}} {
		core.ClearInjectedBugs()
		require.NoError(t, core.Inject(c.bug))
		e := walk(t, "nodes=2,replace=1,values=0,slow=0,spec=2")
		require.NotNil(t, e.Found(), c.bug)
		require.Contains(t, e.Found().Text, "violates a rule of "+c.action, c.bug)
	}
}

// The specification detects a one-line deviation of the core that breaks no rule of this package.
// With two ballots, truncating the log after a replaced entry does not yet lose data.
func TestInjectedDivergenceIsSeenByTheSpecAlone(t *testing.T) {
	defer core.ClearInjectedBugs()
	core.ClearInjectedBugs()
	require.NoError(t, core.Inject("held-cut-behind"))
	const bounds = "ballots=2,values=1,crashes=0,slow=0,catchup=0,standers=2"
	require.True(t, walk(t, bounds+",spec=0").Exhausted())
	e := walk(t, bounds)
	require.NotNil(t, e.Found())
	require.Equal(t, "spec", e.Found().Check)
	require.Contains(t, e.Found().Text, "it has already accepted that instance")
}
