//go:build e2e

package bench

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/svg"
)

// The dimensions of the chart, in pixels.
const (
	chartWidth  = 760
	margin      = 24
	labelWidth  = 190
	barWidth    = 340
	barHeight   = 16
	rowGap      = 10
	legendWidth = 110
)

// series lists the bars of a row.
var series = []struct {
	role   role
	colour string
}{{ours, svg.Primary}, {etcd, svg.Secondary}}

// A panel is a group of rows that were measured through the same API.
type panel struct {
	api   string
	title string
	rows  []chartRow
}

// A chartRow selects a row of the benchmark by its name.
type chartRow struct{ name, label string }

// panels selects the rows that the README shows. In each of them, both stores are used through
// their client libraries with the same number of library instances.
var panels = []panel{
	{nativeAPI, "Native protocol", []chartRow{
		{"reads_64_shared", "Reads, 64 clients"},
		{"updates_64_shared", "Writes, 64 clients"},
		{"updates_1_own", "Writes, 1 client"},
	}},
	{etcdAPI, "etcd API, with etcd's own client", []chartRow{
		{"gets_64_spread", "Reads, 64 clients"},
		{"puts_64_spread", "Writes, 64 clients"},
		{"events_64_spread", "Events, 64 watchers"},
	}},
}

// drawing is a bar chart in progress.
type drawing struct{ svg.Drawing }

// chart returns an SVG bar chart of the throughput relative to etcd. It omits the rows that were
// not measured.
func (p *report) chart() string {
	var d drawing
	d.Text(margin, 34, `font-size="18" `+svg.Bold, "Throughput relative to "+p.Names[etcd])
	d.Text(margin, 56, svg.Grey, "Three nodes on one machine. "+p.setting()+".")
	for i, name := range []string{"Arakoon", "etcd"} {
		x := chartWidth - (len(series)-i)*legendWidth
		d.bar(x, 21, barHeight, series[i].colour)
		d.Text(x+barHeight+6, 33, "", name)
	}

	// All rows share one scale, so etcd's bar has the same length in each.
	highest := 1.0
	for _, panel := range panels {
		for _, row := range panel.rows {
			if r, ok := p.find(panel.api, row.name); ok {
				highest = max(highest, r.Ratios[etcd].Median)
			}
		}
	}

	y := 70
	for _, panel := range panels {
		d.Text(margin, y+22, `font-size="15" `+svg.Bold, panel.title)
		y += 34
		for _, row := range panel.rows {
			if r, ok := p.find(panel.api, row.name); ok {
				d.row(y, row.label, r, barWidth/highest)
				y += len(series)*barHeight + rowGap
			}
		}
	}
	return d.Document(chartWidth, y+margin/2)
}

// find returns the result of the named row, if that row was compared with etcd.
func (p *report) find(api, name string) (result, bool) {
	for _, r := range p.Rows {
		if r.API == api && r.row.name() == name && len(r.Samples[etcd]) > 0 {
			return r, true
		}
	}
	return result{}, false
}

// row draws the bars of one row from y downwards. etcd's bar is unit pixels long.
func (d *drawing) row(y int, label string, r result, unit float64) {
	d.Text(margin, y+barHeight+3, "", label)
	for _, s := range series {
		width := int(unit)
		caption := thousands(r.medians(s.role).PerSecond) + "/s"
		attributes := svg.Grey
		if s.role == ours {
			ratio := r.Ratios[etcd].Median
			width = int(unit * ratio)
			caption = fmt.Sprintf("%.1f× (%s)", ratio, caption)
			attributes = svg.Bold
		}
		d.bar(margin+labelWidth, y, width, s.colour)
		d.Text(margin+labelWidth+width+6, y+barHeight-4, attributes, caption)
		y += barHeight
	}
}

func (d *drawing) bar(x, y, width int, colour string) {
	d.Rect(x, y, width, barHeight-2, colour)
}
