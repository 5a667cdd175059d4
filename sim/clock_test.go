package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

func TestClockErrsByItsRateAndNoMore(t *testing.T) {
	for _, ppm := range []int64{-20_000, -10_000, -1, 0, 1, 10_000, 20_000} {
		c := cluster.Clock{Base: 12345, Since: 100, Ppm: ppm}
		last := c.At(100)
		require.Equal(t, core.Time(12345), last)
		for d := int64(0); d < 3_000_000_000; d += 7_777_777 {
			now := c.At(100 + d)
			require.GreaterOrEqual(t, now, last)
			require.InDelta(t, d*ppm/choice.Million, int64(now)-12345-d, 1)
			last = now
		}
	}
}

// The method when returns the first true time at which the clock has reached an instant. A timer
// that fires then is never early, but it would be one nanosecond before.
func TestClockWhenIsTheInverseOfAt(t *testing.T) {
	s := choice.NamedStream(1, "test")
	for range 5000 {
		c := cluster.Clock{Base: core.Time(s.Below(1 << 40)), Since: int64(s.Below(1 << 40)), Ppm: int64(s.Below(40_001) - 20_000)}
		i := c.Base + core.Time(s.Below(1<<40))
		at := c.When(i)
		require.GreaterOrEqual(t, c.At(at), i)
		if at > c.Since {
			require.Less(t, c.At(at-1), i)
		}
	}
	c := cluster.Clock{}
	require.Equal(t, cluster.Never, c.When(core.Never))
}

func TestRateChangeKeepsTheReading(t *testing.T) {
	c := cluster.Clock{Base: 5, Since: 0, Ppm: 10_000}
	before := c.At(1_000_000)
	c.SetRate(1_000_000, -10_000)
	require.Equal(t, before, c.At(1_000_000))
	require.Less(t, c.At(2_000_000)-before, core.Time(1_000_000))
}
