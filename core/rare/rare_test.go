package rare

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHook_TheZeroValueIsOff(t *testing.T) {
	for site := range SiteEnd {
		require.False(t, Hook{}.Takes(site))
		require.Equal(t, time.Hour, Limit(Hook{}, site, time.Hour))
	}
}

func TestLimit_NeverRises(t *testing.T) {
	hook := New(func(s Site) int64 { return map[Site]int64{Queries: 5}[s] })
	require.Equal(t, 5, Limit(hook, Queries, 100))
	require.Equal(t, 3, Limit(hook, Queries, 3))
	require.Equal(t, 100, Limit(hook, Exports, 100))
}

func TestSites_AreDescribed(t *testing.T) {
	require.LessOrEqual(t, int(SiteEnd), 64, "the simulators keep a set of sites in one word")
	names := map[string]bool{}
	for site, d := range Sites {
		require.NotEmpty(t, d.Meaning, "site %d", site)
		require.NotContains(t, names, d.Name)
		require.NotContains(t, d.Values, int64(0), d.Name)
		names[d.Name] = true
	}
	for _, site := range Replicated {
		require.Len(t, Sites[site].Values, 1, Sites[site].Name)
	}
}
