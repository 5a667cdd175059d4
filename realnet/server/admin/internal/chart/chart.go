package chart

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
)

// A Chart is one plotted time series with its labels. Line and Area are SVG paths in a 100 by 100
// box, whose right edge is the present and whose bottom edge is the value 0.
type Chart struct {
	Title       string
	Latest      string // most recent value with its unit, or "" if there is none
	Top, Middle string // labels of the vertical axis, including the unit
	Span        string // time covered by the horizontal axis, for example "30 min"
	Line, Area  string
	// A latency chart plots the 99th percentile. These fields add the mean.
	LatestMean, MeanLine string
}

// A point is the value computed for the interval between two samples.
type point struct {
	age   time.Duration // time from the end of the interval to the latest sample
	value float64       // NaN if the interval has no value
}

// A quantity defines how a chart's values are computed from two samples and how they are formatted.
type quantity struct {
	value        measure
	mean         measure // nil if the chart has only one line
	format       func(float64) string
	formatLatest func(float64) string // formats Chart.Latest
	minTop       float64              // lower bound for the maximum of the vertical axis
}

// A measure computes the value of an interval, or NaN if the interval has none.
type measure func(before, now metrics.Total, elapsed time.Duration) float64

var (
	rate    = quantity{value: perSecond, format: formatRate, formatLatest: formatRate, minTop: 2}
	latency = quantity{value: p99Seconds, mean: meanSeconds, format: formatSeconds, formatLatest: formatQuantile, minTop: 2e-6}
)

// Charts returns six charts: the rate and the latency of updates, reads and log syncs, in that
// order.
func (r *Series) Charts() []Chart {
	samples := r.spaced()
	updates := func(s *Sample) metrics.Total { return s.Updates }
	reads := func(s *Sample) metrics.Total { return s.Reads }
	syncs := func(s *Sample) metrics.Total { return s.Syncs }
	return []Chart{
		rate.chart("Updates", samples, updates), latency.chart("Update latency", samples, updates),
		rate.chart("Reads", samples, reads), latency.chart("Read latency", samples, reads),
		rate.chart("Log syncs", samples, syncs), latency.chart("Sync latency", samples, syncs),
	}
}

func (q quantity) chart(title string, samples []Sample, total func(*Sample) metrics.Total) Chart {
	points := q.value.points(samples, total)
	var means []point
	if q.mean != nil {
		means = q.mean.points(samples, total)
	}
	top := q.minTop
	span := time.Minute
	for _, p := range slices.Concat(points, means) {
		span = max(span, p.age)
		if !math.IsNaN(p.value) {
			top = max(top, p.value)
		}
	}
	top = roundUp(top)
	c := Chart{Title: title, Top: q.format(top), Middle: q.format(top / 2), Span: formatNumber(span.Minutes()) + " min",
		Latest: latest(points, q.formatLatest), LatestMean: latest(means, q.format)}
	c.Line, c.Area = draw(points, top, span)
	c.MeanLine, _ = draw(means, top, span)
	return c
}

// latest formats the value of the last interval. It returns "" if that interval has no value.
func latest(points []point, format func(float64) string) string {
	if len(points) == 0 || math.IsNaN(points[len(points)-1].value) {
		return ""
	}
	return format(points[len(points)-1].value)
}

func (m measure) points(samples []Sample, total func(*Sample) metrics.Total) (points []point) {
	for i := 1; i < len(samples); i++ {
		before, now := &samples[i-1], &samples[i]
		points = append(points, point{samples[len(samples)-1].Time.Sub(now.Time), m(total(before), total(now), now.Time.Sub(before.Time))})
	}
	return points
}

// draw returns the SVG paths of a line and of the area below it. The line stays on the axis during an
// interval without a value, because gaps would reduce the chart of a quiet node to scattered dots.
func draw(points []point, top float64, span time.Duration) (linePath, areaPath string) {
	if len(points) == 0 {
		return "", ""
	}
	x := func(p point) float64 { return 100 - 100*p.age.Seconds()/span.Seconds() }
	var corners []string
	for _, p := range points {
		if math.IsNaN(p.value) {
			p.value = 0
		}
		corners = append(corners, fmt.Sprintf("%.1f %.1f", x(p), 100-100*p.value/top))
	}
	line := strings.Join(corners, "L")
	return "M" + line, fmt.Sprintf("M%.1f 100L%sV100Z", x(points[0]), line)
}

func perSecond(before, now metrics.Total, elapsed time.Duration) float64 {
	return float64(now.Timed.Count()+now.Untimed-before.Timed.Count()-before.Untimed) / max(elapsed, time.Millisecond).Seconds()
}

func meanSeconds(before, now metrics.Total, _ time.Duration) float64 {
	timed := now.Timed.Since(&before.Timed)
	if timed.Count() == 0 {
		return math.NaN()
	}
	return timed.Sum.Seconds() / float64(timed.Count())
}

func p99Seconds(before, now metrics.Total, _ time.Duration) float64 {
	timed := now.Timed.Since(&before.Timed)
	if timed.Count() == 0 {
		return math.NaN()
	}
	return timed.Quantile(0.99).Seconds()
}

// roundUp rounds v up to 1, 2, 4, 6 or 8 times a power of ten, so that both the result and its half
// make readable axis labels. The value v must be positive.
func roundUp(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, factor := range []float64{1, 2, 4, 6, 8} {
		if factor*power >= v {
			return factor * power
		}
	}
	return 10 * power
}

func formatRate(perSecond float64) string {
	if perSecond >= 10_000 {
		return formatNumber(perSecond/1000) + "k/s"
	}
	return formatNumber(perSecond) + "/s"
}

func formatSeconds(s float64) string {
	switch {
	case s >= 1:
		return formatNumber(s) + " s"
	case s >= 1e-3:
		return formatNumber(s*1e3) + " ms"
	}
	return formatNumber(s*1e6) + " µs"
}

// formatQuantile is like formatSeconds, but marks the values at which a histogram ends.
func formatQuantile(s float64) string {
	switch {
	case s <= metrics.MinQuantile.Seconds():
		return "≤ " + formatSeconds(s)
	case s >= metrics.MaxQuantile.Seconds():
		return "≥ " + formatSeconds(s)
	}
	return formatSeconds(s)
}

// formatNumber rounds v to one decimal place if it is below 10, and to an integer otherwise.
func formatNumber(v float64) string {
	if v >= 10 {
		v = math.Round(v)
	}
	return strconv.FormatFloat(math.Round(10*v)/10, 'f', -1, 64)
}
