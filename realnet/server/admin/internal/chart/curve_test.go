package chart

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// seriesOf has a sample, and one more after each number of updates. Each takes 3 ms.
func seriesOf(updates ...int) *Series {
	var s Sample
	r := &Series{}
	r.put(s)
	for _, n := range updates {
		s.Time = s.Time.Add(samplePeriod)
		for range n {
			s.Updates.Timed.Observe(3 * time.Millisecond)
		}
		r.put(s)
	}
	return r
}

func TestCharts(t *testing.T) {
	charts := seriesOf(300, 0, 450).Charts()
	require.Equal(t, Chart{Title: "Updates", Latest: "150/s", Top: "200/s", Middle: "100/s", Span: "1 min",
		Line: "M90.0 50.0L95.0 100.0L100.0 25.0", Area: "M90.0 100L90.0 50.0L95.0 100.0L100.0 25.0V100Z"}, charts[0])
	require.Equal(t, []string{"3 ms", "4 ms", "M90.0 25.0L95.0 100.0L100.0 25.0"}, []string{charts[1].LatestMean, charts[1].Top, charts[1].MeanLine},
		"an interval without updates does not break the line into dots")
	require.Empty(t, new(Series).Charts()[0].Line)
}

func TestCharts_ShowThe99thPercentileOfEachInterval(t *testing.T) {
	var s Sample
	r := &Series{}
	r.put(s)
	interval := func(durations map[time.Duration]int) Chart {
		for d, n := range durations {
			for range n {
				s.Reads.Timed.Observe(d)
			}
		}
		s.Time = s.Time.Add(samplePeriod)
		r.put(s)
		return r.Charts()[3]
	}
	require.Equal(t, "≥ 8.2 s", interval(map[time.Duration]int{time.Minute: 500}).Latest)
	c := interval(map[time.Duration]int{time.Millisecond: 980, 100 * time.Millisecond: 20})
	require.Equal(t, "96 ms", c.Latest, "the middle of the bucket from 64 to 128 ms")
	require.Equal(t, "3 ms", c.LatestMean)
	require.Equal(t, "≤ 250 µs", interval(map[time.Duration]int{time.Microsecond: 995, time.Second: 5}).Latest)
	require.Empty(t, interval(nil).Latest)
}

// Limit: Samples in the status page charts
func TestSeries_DropsSamplesOlderThanHalfAnHour(t *testing.T) {
	updates := make([]int, maxSamples)
	updates[0], updates[1] = 1_000_000, 1500
	c := seriesOf(updates...).Charts()[0]
	require.Equal(t, "30 min", c.Span)
	require.Equal(t, "100/s", c.Top)
	require.Equal(t, maxPoints, strings.Count(c.Area, "L"))
}
