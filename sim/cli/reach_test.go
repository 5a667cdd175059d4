package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheFixedSeedsMissATargetIfTheirRecoveryTimesDouble(t *testing.T) {
	const median, slow = int(4 * usualMedianRecovery), int(4 * usualSlowRecovery)
	for _, c := range []struct {
		name   string
		times  recoveryTimes
		misses int
	}{
		{"usual", recoveryTimes{median: 980, slow: 19, 400: 1}, 0},
		{"almost doubled", recoveryTimes{2*median - 1: 980, 2*slow - 1: 20}, 0},
		{"doubled median", recoveryTimes{2 * median: 980, slow: 20}, 1},
		{"doubled 99th percentile", recoveryTimes{median: 980, 2 * slow: 20}, 1},
		{"too few to judge", recoveryTimes{2 * slow: 999}, 0},
	} {
		s := sweepResults{reach: reach{FixedRecoveries: c.times}}
		s.checkTargets(&profiles[1], "", false)
		require.Len(t, s.Misses, c.misses, c.name)
	}
}

func TestShardsShareTheirCombinations(t *testing.T) {
	var merged reach
	merged.mergeReach(&reach{Combinations: []uint64{3, 6}, Recoveries: recoveryTimes{2: 99}})
	merged.mergeReach(&reach{Combinations: []uint64{3, 5}, Recoveries: recoveryTimes{40: 1}})
	require.Equal(t, []uint64{3, 5, 6}, merged.Combinations)
	require.Equal(t, 0.5, merged.Recoveries.percentile(99))
	require.Equal(t, 10.0, merged.Recoveries.percentile(100))
}
