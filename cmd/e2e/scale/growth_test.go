//go:build e2e

package scale

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/svg"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
)

// growthClients is the number of clients whose latency is measured. It is low, so that requests rarely queue.
const growthClients = 8

// stagesUpTo returns the sizes in bytes at which a growing store is measured. They double from 1 GB,
// and the last one is size. A store of less than 1.25 GB is measured at half its size instead.
func stagesUpTo(size int64) (stages []int64) {
	for stage := int64(1e9); stage <= size*4/5; stage *= 2 {
		stages = append(stages, stage)
	}
	if stages == nil {
		stages = append(stages, size/2)
	}
	return append(stages, size)
}

// growth is the content of growth.json: the measurements of one node at several sizes.
type growth struct {
	Date           string  `json:"date"`
	CPUs           int     `json:"cpus"`
	MemoryLimitMiB int64   `json:"memory_limit_mib"`
	Clients        int     `json:"clients"` // for gets and updates, whereas one client reads the pages
	Stages         []stage `json:"stages"`
}

// stage holds the measurements at one size.
type stage struct {
	GB      float64 `json:"gb"` // the size of the values
	Keys    int64   `json:"keys"`
	FileGB  float64 `json:"file_gb"`
	Gets    latency `json:"gets"`
	Updates latency `json:"updates"`
	Pages   latency `json:"pages"`
	// MemoryMiB is the peak resident memory while the node was filled from the previous size and measured.
	MemoryMiB float64 `json:"memory_mib"`
	// RecoverySeconds is the median time from kill -9 under load until the node serves again.
	RecoverySeconds float64 `json:"recovery_seconds"`
}

type latency struct {
	PerSecond float64 `json:"per_second"`
	P50Millis float64 `json:"p50_ms"`
	P99Millis float64 `json:"p99_ms"`
}

// measure measures a single node that holds values of the given total size. It restarts the node.
func (k *kubeCluster) measure(t *testing.T, size int64) stage {
	ctx := t.Context()
	length := harness.Size(6*time.Second, time.Second/2)
	latencyOf := func(name string, run *load.Run) latency {
		run.Wait(ctx, length)
		w := finish(t, name, run)
		return latency{PerSecond: math.Round(w.Rate()), P50Millis: float64(w.At(50).Microseconds()) / 1e3, P99Millis: float64(w.At(99).Microseconds()) / 1e3}
	}
	// Otherwise the first measurement would compete with the end of the bulk load.
	require.NoError(t, newClient(t, k.Cluster).Admin().FlushStore(ctx, k.Names()[0]))
	s := stage{GB: float64(size) / 1e9, Keys: k.pods.Keys(), FileGB: float64(k.fileBytes()) / 1e9}
	s.Gets = latencyOf("gets", k.pods.StartGets(ctx, k.conns, growthClients))
	s.Updates = latencyOf("updates", k.pods.StartUpdates(ctx, k.conns, growthClients, 0))
	updates := k.pods.StartUpdates(ctx, k.conns, 1, lightRate)
	s.Pages = latencyOf("pages", k.pods.StartLists(ctx, k.conns, 0))
	finish(t, "updates beside the pages", updates)
	_, peak, err := harness.Memory(k.PID(k.Names()[0]))
	require.NoError(t, err)
	s.MemoryMiB = float64(peak >> 20)

	// The time depends on how much has been written since the last checkpoint.
	var recoveries []time.Duration
	for range harness.Size(3, 1) {
		updates := k.pods.StartUpdates(ctx, k.conns, kubeClients, 0)
		updates.Wait(ctx, length/2)
		recoveries = append(recoveries, k.crash(t, updates))
		harness.LogAtMost(t, "time from kill -9 until the node serves", recoveries[len(recoveries)-1], targetCrashRestart)
	}
	s.RecoverySeconds = harness.Median(recoveries).Round(time.Millisecond).Seconds()
	require.NoError(t, k.pods.Compact(ctx, k.conns[0]))
	return s
}

// add records a stage, and writes the results so far.
func (g *growth) add(t *testing.T, s stage) {
	g.Date = time.Now().Format(time.DateOnly)
	g.CPUs = runtime.NumCPU()
	g.MemoryLimitMiB = nodeMemory >> 20
	g.Clients = growthClients
	g.Stages = append(g.Stages, s)
	encoded, err := json.MarshalIndent(g, "", " ")
	require.NoError(t, err)
	harness.WriteResults(t, map[string]string{"growth.json": string(encoded) + "\n", "growth.svg": g.chart()})
}

// The dimensions of the chart, in pixels.
const (
	chartWidth  = 760
	chartMargin = 24
	chartHeader = 92
	panelWidth  = 244
	panelHeight = 200
	axisWidth   = 38
	plotWidth   = 176
	plotHeight  = 120
	// panelColumns is the number of panels side by side.
	panelColumns = 3
)

// A panel plots one quantity over the size of the store.
type panel struct {
	title string
	value func(stage) float64
	// tail returns the 99th percentile. It is nil unless the quantity is a latency.
	tail func(stage) float64
	// limit is drawn as a horizontal line, unless it is zero.
	limit float64
}

func latencyPanel(title string, of func(stage) latency) panel {
	return panel{
		title: title,
		value: func(s stage) float64 { return of(s).P50Millis },
		tail:  func(s stage) float64 { return of(s).P99Millis },
	}
}

// chart returns an SVG chart with one panel per quantity.
func (g *growth) chart() string {
	panels := []panel{
		latencyPanel("Get (ms)", func(s stage) latency { return s.Gets }),
		latencyPanel("Conditional update (ms)", func(s stage) latency { return s.Updates }),
		latencyPanel("Page of 500 keys (ms)", func(s stage) latency { return s.Pages }),
		{title: "Peak memory (MiB)", value: func(s stage) float64 { return s.MemoryMiB }, limit: float64(g.MemoryLimitMiB)},
		{title: "Recovery after kill -9 (s)", value: func(s stage) float64 { return s.RecoverySeconds }},
		{title: "Store file per GB of data (GB)", value: func(s stage) float64 { return s.FileGB / s.GB }},
	}
	var d svg.Drawing
	d.Text(chartMargin, 34, `font-size="18" `+svg.Bold, "One node as its store grows")
	d.Text(chartMargin, 56, svg.Grey, fmt.Sprintf("etcd API, values of 2 to 4 kB, %d MiB of memory. %s, %d CPUs for all processes.",
		g.MemoryLimitMiB, g.Date, g.CPUs))
	for _, entry := range []struct {
		x            int
		name, colour string
	}{{520, "median", svg.Primary}, {616, "99th percentile", svg.Secondary}} {
		d.Line(entry.x, 29, entry.x+18, 29, 2, entry.colour)
		d.Text(entry.x+24, 33, "", entry.name)
	}
	for i, p := range panels {
		g.drawPanel(&d, chartMargin+i%panelColumns*panelWidth, chartHeader+i/panelColumns*panelHeight, p)
	}
	return d.Document(chartWidth, chartHeader+len(panels)/panelColumns*panelHeight-chartMargin/2)
}

// drawPanel draws a panel whose title starts at (x, y). The size has a logarithmic scale, and the
// quantity a linear one that starts at zero.
func (g *growth) drawPanel(d *svg.Drawing, x, y int, p panel) {
	const (
		gridColour  = "#e4e8ec"
		limitColour = "#cf222e"
		small       = `font-size="11" `
		label       = small + svg.Grey
	)
	highest := p.limit
	for _, s := range g.Stages {
		highest = max(highest, p.value(s))
		if p.tail != nil {
			highest = max(highest, p.tail(s))
		}
	}
	step := gridStep(highest)
	lines := max(int(math.Ceil(highest/step)), 1)
	left := x + axisWidth
	bottom := y + 16 + plotHeight
	yOf := func(value float64) int { return bottom - int(math.Round(value/step/float64(lines)*plotHeight)) }
	xOf := func(s stage) int {
		first := g.Stages[0].GB
		if s.GB == first {
			return left
		}
		return left + int(plotWidth*math.Log(s.GB/first)/math.Log(g.Stages[len(g.Stages)-1].GB/first))
	}
	plot := func(value func(stage) float64, colour string) {
		for i, s := range g.Stages {
			previous := g.Stages[max(i-1, 0)]
			d.Line(xOf(previous), yOf(value(previous)), xOf(s), yOf(value(s)), 2, colour)
			d.Dot(xOf(s), yOf(value(s)), colour)
		}
	}

	d.Text(x, y, svg.Bold, p.title)
	for line := range lines + 1 {
		value := float64(line) * step
		d.Line(left, yOf(value), left+plotWidth, yOf(value), 1, gridColour)
		d.Text(left-8, yOf(value)+4, `text-anchor="end" `+label, fmt.Sprintf("%.6g", value))
	}
	for _, s := range g.Stages {
		d.Text(xOf(s), bottom+16, `text-anchor="middle" `+label, fmt.Sprint(s.GB))
	}
	d.Text(left+plotWidth/2, bottom+31, `text-anchor="middle" `+label, "data (GB)")
	if p.limit > 0 {
		d.Line(left, yOf(p.limit), left+plotWidth, yOf(p.limit), 1, limitColour)
		d.Text(left, yOf(p.limit)-4, small+`fill="`+limitColour+`"`, "limit")
	}
	if p.tail != nil {
		plot(p.tail, svg.Secondary)
	}
	plot(p.value, svg.Primary)
}

// gridStep returns a round distance between grid lines, of which at most five cover the values up to highest.
func gridStep(highest float64) float64 {
	const lines = 5
	for power := 0.001; ; power *= 10 {
		for _, factor := range []float64{1, 2, 2.5, 5} {
			if lines*factor*power >= highest {
				return factor * power
			}
		}
	}
}

func TestGrowthChartHasAPointForEachStage(t *testing.T) {
	require.Equal(t, []int64{1e9, 2e9, 4e9, 8e9, 16e9, 24e9}, stagesUpTo(24e9))
	var g growth
	for i, size := range stagesUpTo(24e9) {
		g.Stages = append(g.Stages, stage{GB: float64(size) / 1e9, FileGB: float64(size) / 1e9})
		var parsed struct {
			Points []struct {
				X int `xml:"cx,attr"`
				Y int `xml:"cy,attr"`
			} `xml:"circle"`
		}
		require.NoError(t, xml.Unmarshal([]byte(g.chart()), &parsed))
		const series = 9
		require.Len(t, parsed.Points, series*(i+1))
		for _, point := range parsed.Points {
			require.True(t, point.X > 0 && point.X < chartWidth && point.Y > chartHeader, "%+v is outside the panels", point)
		}
	}
}
