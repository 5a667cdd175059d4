//go:build mutants

package whatif

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/story"
)

func siteWithBugs(t *testing.T) *Simulator {
	t.Cleanup(core.ClearInjectedBugs)
	return ForSite("test", func(bug string) error {
		core.ClearInjectedBugs()
		if bug == "" {
			return nil
		}
		return core.Inject(bug)
	})
}

func TestEachInjectedBugOfTheVisitorsMenuEndsInVisibleHarm(t *testing.T) {
	s := siteWithBugs(t)
	harms := map[string]string{}
	for _, name := range stories {
		visit := visitOf(t, s, name)
		require.Empty(t, visit.Warnings, name)
		if visit.Bug != "" {
			harms[name], _, _ = strings.Cut(told(visit, story.Harm), "!")
		}
	}
	want := map[string]string{"one-copy": "Lost write", "unsynced-vote": "Lost write", "deposed-reader": "Stale read"}
	require.Equal(t, want, harms, "the harm can depend on the seed of the scenario. Next: try other seeds")
}

func TestEachInjectedBugOfTheMenuIsCaught(t *testing.T) {
	s := siteWithBugs(t)
	for _, name := range tour {
		run, err := loadSiteRun(name)
		require.NoError(t, err)
		if run.Inject == "" {
			continue
		}
		data := open(t, s, "run="+name, "")
		require.NotNil(t, data.Failure, name)
		require.Equal(t, run.Check, data.Failure.Check, name)
		requireReplays(t, data)
		require.Nil(t, open(t, s, "run="+name+"&clear=bug", "").Failure, name)
	}
}
