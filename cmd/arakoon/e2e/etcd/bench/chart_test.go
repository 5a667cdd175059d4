//go:build e2e

package bench

import (
	"fmt"
	"html"
	"slices"
	"strings"
)

// The dimensions of the chart, in pixels.
const (
	panelWidth  = 490
	margin      = 24
	labelWidth  = 130
	barWidth    = 220
	barHeight   = 13
	rowGap      = 9
	legendWidth = 170
)

// The attributes of the chart's text.
const (
	heading = `font-size="14" font-weight="600"`
	small   = `font-size="11"`
	grey    = `fill="#59636e"`
)

// series lists the bars of a row.
var series = []struct {
	role   role
	colour string
}{{etcd, "#d98a2b"}, {base, "#aab4c0"}, {ours, "#1f6fc5"}}

// columns lists the loads of the panels in each column of the chart.
var columns = [][]string{{"updates", "sequences", "puts"}, {"reads", "ranges", "gets", "events"}}

// drawing accumulates SVG elements.
type drawing struct{ strings.Builder }

// chart returns an SVG bar chart. Each load has a panel with its own scale.
func (p *report) chart() string {
	var d drawing
	d.text(margin, 34, `font-size="18" font-weight="600"`, "Requests per second, three nodes on one machine")
	d.text(margin, 54, grey, p.setting()+". Thin lines span the slowest and the fastest round.")
	for i, s := range series {
		d.bar(margin+i*legendWidth, 68, barHeight, s.colour)
		d.text(margin+i*legendWidth+20, 79, "", p.Names[s.role])
	}
	d.text(margin+len(series)*legendWidth, 79, grey, "In the native rows, etcd has a shared plaintext connection.")
	height := 0
	for column, loads := range columns {
		y := 96
		for _, name := range loads {
			rows := p.filter(func(r result) bool { return r.row.loadName() == name })
			y = d.panel(margin+column*panelWidth, y, rows)
		}
		height = max(height, y+margin/2)
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="12" fill="#1f2328">
<rect width="100%%" height="100%%" fill="#fff"/>
%s</svg>
`, 2*panelWidth+margin, height, d.String())
}

// panel draws the rows of one load from y downwards, and returns the y coordinate below them.
func (d *drawing) panel(x, y int, rows []result) int {
	if len(rows) == 0 {
		return y
	}
	slices.SortStableFunc(rows, func(a, b result) int { return a.row.clients - b.row.clients })
	title := rows[0].title()
	if rows[0].API == etcdAPI {
		title += " through the etcd API"
	}
	d.text(x, y+20, heading, title)
	y += 30
	highest := 1.0
	for _, r := range rows {
		for _, s := range series {
			for _, sample := range r.Samples[s.role] {
				highest = max(highest, sample.PerSecond)
			}
		}
	}
	for _, r := range rows {
		y = d.row(x, y, r, barWidth/highest) + rowGap
	}
	return y
}

// row draws the bars of one row from y downwards, and returns the y coordinate below them.
func (d *drawing) row(x, y int, r result, scale float64) int {
	clients := fmt.Sprintf("%d clients", r.row.clients)
	if r.row.clients == 1 {
		clients = "1 client"
	}
	connections := "connections: " + string(r.row.connections)
	if r.API == tlsAPI {
		connections += ", TLS"
	}
	d.text(x, y+11, "", clients)
	d.text(x, y+24, small+" "+grey, connections)
	x += labelWidth
	for _, s := range series {
		if len(r.Samples[s.role]) == 0 {
			continue
		}
		rate := r.medians(s.role).PerSecond
		lowest, highest := rate, rate
		for _, sample := range r.Samples[s.role] {
			lowest = min(lowest, sample.PerSecond)
			highest = max(highest, sample.PerSecond)
		}
		d.bar(x, y, max(int(rate*scale), 1), s.colour)
		fmt.Fprintf(d, `<path d="M%d %d.5H%d" stroke="#1f2328"/>`+"\n", x+int(lowest*scale), y+barHeight/2-1, x+int(highest*scale))
		label := thousands(rate)
		if ratio, ok := r.Ratios[etcd]; ok && s.role == ours {
			label += fmt.Sprintf(" (%.1f × etcd)", ratio.Median)
		}
		d.text(x+int(highest*scale)+5, y+10, small, label)
		y += barHeight
	}
	return y
}

func (d *drawing) bar(x, y, width int, colour string) {
	fmt.Fprintf(d, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", x, y, width, barHeight-2, colour)
}

func (d *drawing) text(x, y int, attributes, content string) {
	fmt.Fprintf(d, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(content))
}
