package scenario

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// This test runs a sample of the sweep that "arakoon-sim power" runs in full.
func TestPowerLossLosesNothing(t *testing.T) {
	t.Parallel()
	all := Boundaries()
	require.Greater(t, len(all), 150)
	var total PowerReport
	sample := []int{7, 180, 353}
	if testing.Short() {
		sample = []int{30}
	}
	for _, i := range sample {
		total.Add(Power(all[i%len(all)], false))
	}
	require.Empty(t, total.Failures)
	require.Zero(t, total.Lost)
	require.Zero(t, total.Stuck)
	require.Greater(t, total.Images, 50)
}
