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
	stride := 173
	if testing.Short() {
		stride = len(all) / 2
	}
	for i := 7; i < len(all); i += stride {
		total.Add(Power(all[i], false))
	}
	require.Empty(t, total.Failures)
	require.Zero(t, total.Lost)
	require.Zero(t, total.Stuck)
	require.Greater(t, total.Images, 50*173/stride)
}
