//go:build e2e

package bench

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/svg"
)

// The dimensions of the matrix, in pixels.
const (
	margin     = 24
	legendSize = 14
	matrixLeft = 210
	matrixTop  = 154
	cellWidth  = 112
	cellHeight = 42
	cellGap    = 2
	groupGap   = 10
)

// The colours of the cells.
const (
	fasterColour  = "#a5cbf3"
	similarColour = "#dcebfa"
	slowerColour  = "#fbd0a8"
)

// fasterRatio is the lowest ratio of a cell with fasterColour.
const fasterRatio = 1.5

// drawing is a chart in progress.
type drawing struct{ svg.Drawing }

const centred = `text-anchor="middle" `

// matrixChart returns the matrix as an SVG table. The cells that were not measured stay empty.
func (p *report) matrixChart() string {
	var d drawing
	d.Text(margin, 34, `font-size="18" `+svg.Bold, "Speed relative to "+p.Names[etcd]+", with etcd's own client")
	d.Text(margin, 56, svg.Grey, "Three nodes on one machine. "+p.setting()+".")
	d.Text(margin, 74, svg.Grey, "Below each ratio: operations per second or mean latency, as Arakoon / etcd.")
	d.Text(margin, 92, svg.Grey, fmt.Sprintf("Round trips are between the nodes. %s has TLS, a password, "+
		"%d ms between the nodes and %d ms to the clients.",
		production.heading, production.nodeRoundTrip.Milliseconds(), production.clientRoundTrip.Milliseconds()))
	for i, line := range matrixRows {
		d.Text(margin, matrixTop+i*cellHeight+25, "", line.label)
	}

	x := matrixLeft
	for _, cond := range conditions {
		d.Text(x+len(matrixClients)*cellWidth/2, matrixTop-28, centred+svg.Bold, cond.heading)
		for _, clients := range matrixClients {
			heading := fmt.Sprint(clients, " clients")
			if clients == 1 {
				heading = "1 client"
			}
			d.Text(x+cellWidth/2, matrixTop-8, centred+svg.Grey, heading)
			for i, line := range matrixRows {
				cell, exists := line.cell(clients)
				if r, measured := p.find(cond.name, cell.name()); exists && measured {
					d.cell(x, matrixTop+i*cellHeight, p, r)
				}
			}
			x += cellWidth
		}
		x += groupGap
	}

	y := matrixTop + len(matrixRows)*cellHeight + groupGap
	for i, entry := range []struct{ colour, meaning string }{
		{fasterColour, fmt.Sprint("at least ", fasterRatio)},
		{similarColour, fmt.Sprint("at least ", cellTarget)},
		{slowerColour, "lower (two ratios are two measurements)"},
	} {
		left := matrixLeft + i*(cellWidth+margin)
		d.Rect(left, y, legendSize, legendSize, entry.colour)
		d.Text(left+legendSize+6, y+12, svg.Grey, entry.meaning)
	}
	return d.Document(x-groupGap+margin, y+legendSize+margin/2)
}

// cell draws the result r of the report p, with its top left corner at x and y.
func (d *drawing) cell(x, y int, p *report, r result) {
	colour := similarColour
	switch ratio := r.Ratios[etcd].Median; {
	case ratio < cellTarget:
		colour = slowerColour
	case ratio >= fasterRatio:
		colour = fasterColour
	}
	ratios := fmt.Sprintf("%.2f×", r.Ratios[etcd].Median)
	if second, ok := p.find(r.API+secondTry, r.row.name()); ok {
		ratios += fmt.Sprintf(", %.2f×", second.Ratios[etcd].Median)
	}
	d.Rect(x, y, cellWidth-cellGap, cellHeight-cellGap, colour)
	d.Text(x+cellWidth/2, y+18, centred+svg.Bold, ratios)
	d.Text(x+cellWidth/2, y+33, centred+`font-size="10"`, r.speed(ours)+" / "+r.speed(etcd))
}
