package config

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/rare"
)

const allSites = RareSet(1<<rare.SiteEnd - 1)

func permitAll(rare.Site) bool { return true }

func TestRare_ALimitIsTheSameInAllProcesses(t *testing.T) {
	for seed := range uint64(20) {
		first := allSites.Hook(seed, "first", permitAll)
		second := allSites.Hook(seed, "second", permitAll)
		for site := range rare.SiteEnd {
			if d := rare.Sites[site]; !d.IsPath() {
				limit := rare.Limit[int64](first, site, 1<<60)
				require.Contains(t, d.Values, limit)
				require.Equal(t, limit, rare.Limit[int64](second, site, 1<<60))
			}
		}
		for _, site := range rare.Replicated {
			require.Equal(t, rare.Limit(first, site, 1<<30), rare.Limit(allSites.Replicated(), site, 1<<30))
		}
	}
}

func TestRare_APathDependsOnTheSeedAndTheProcess(t *testing.T) {
	decisions := func(set RareSet, process string) (taken []bool) {
		hook := set.Hook(1, process, permitAll)
		for range 300 {
			taken = append(taken, hook.Takes(rare.ApplyYield))
		}
		return taken
	}
	taken := decisions(allSites, "first")
	require.Contains(t, taken, true)
	require.Contains(t, taken, false)
	require.Equal(t, taken, decisions(RareSet(0).With(rare.ApplyYield), "first"))
	require.NotEqual(t, taken, decisions(allSites, "second"))
	require.NotContains(t, decisions(RareSet(0).With(rare.Exports), "first"), true)
}
