//go:build e2e

package bench

import (
	"fmt"
	"html"
	"strings"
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

// The attributes of the chart's text.
const (
	bold = `font-weight="600"`
	grey = `fill="#59636e"`
)

// series lists the bars of a row.
var series = []struct {
	role   role
	colour string
}{{ours, "#1f6fc5"}, {etcd, "#aab4c0"}}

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

// drawing accumulates SVG elements.
type drawing struct{ strings.Builder }

// chart returns an SVG bar chart of the throughput relative to etcd. It omits the rows that were
// not measured.
func (p *report) chart() string {
	var d drawing
	d.text(margin, 34, `font-size="18" `+bold, "Throughput relative to "+p.Names[etcd])
	d.text(margin, 56, grey, "Three nodes on one machine. "+p.setting()+".")
	for i, name := range []string{"Arakoon", "etcd"} {
		x := chartWidth - (len(series)-i)*legendWidth
		d.bar(x, 21, barHeight, series[i].colour)
		d.text(x+barHeight+6, 33, "", name)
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
		d.text(margin, y+22, `font-size="15" `+bold, panel.title)
		y += 34
		for _, row := range panel.rows {
			if r, ok := p.find(panel.api, row.name); ok {
				d.row(y, row.label, r, barWidth/highest)
				y += len(series)*barHeight + rowGap
			}
		}
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13" fill="#1f2328">
<rect width="100%%" height="100%%" fill="#fff"/>
%s</svg>
`, chartWidth, y+margin/2, d.String())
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
	d.text(margin, y+barHeight+3, "", label)
	for _, s := range series {
		width := int(unit)
		caption := thousands(r.medians(s.role).PerSecond) + "/s"
		attributes := grey
		if s.role == ours {
			ratio := r.Ratios[etcd].Median
			width = int(unit * ratio)
			caption = fmt.Sprintf("%.1f× (%s)", ratio, caption)
			attributes = bold
		}
		d.bar(margin+labelWidth, y, width, s.colour)
		d.text(margin+labelWidth+width+6, y+barHeight-4, attributes, caption)
		y += barHeight
	}
}

func (d *drawing) bar(x, y, width int, colour string) {
	fmt.Fprintf(d, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", x, y, width, barHeight-2, colour)
}

func (d *drawing) text(x, y int, attributes, content string) {
	fmt.Fprintf(d, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(content))
}
