//go:build mutants

package whatif

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestEachInjectedBugOfTheMenuIsCaught(t *testing.T) {
	defer core.ClearInjectedBugs()
	s := ForSite("test", func(bug string) error {
		core.ClearInjectedBugs()
		if bug == "" {
			return nil
		}
		return core.Inject(bug)
	})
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
