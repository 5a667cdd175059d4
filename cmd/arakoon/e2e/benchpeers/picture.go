package benchpeers

import (
	"fmt"
	"html"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
)

// The picture's measures, in pixels.
const (
	panelWidth, margin   = 490, 24
	labelWidth, barWidth = 130, 220
	barHeight, rowGap    = 13, 9
)

// colours are those of etcd, the earlier build and ours.
var colours = [3]string{"#d98a2b", "#aab4c0", "#1f6fc5"}

// drawing is an SVG under way.
type drawing struct{ strings.Builder }

// picture has a panel for each kind of load, with a scale of its own: updates on the left, reads on the right.
func (p *report) picture() string {
	var d drawing
	d.text(margin, 34, `font-size="18" font-weight="600"`, "Requests per second, three nodes on one machine")
	d.text(margin, 54, `fill="#59636e"`, p.setting()+". Thin lines: the slowest and the fastest round.")
	for i, name := range []string{p.Etcd, "Arakoon " + p.Reference, "Arakoon, this build"} {
		d.bar(margin+i*170, 68, barHeight, colours[i])
		d.text(margin+i*170+20, 79, "", name)
	}
	d.text(margin+3*170, 79, `fill="#59636e"`, "etcd always has a shared connection, in clear text.")
	height := 0
	for column, kinds := range [][]load.Kind{{load.Updates, load.Sequences}, {load.Reads, load.Ranges}} {
		y := 96
		for _, kind := range kinds {
			y = d.panel(margin+column*panelWidth, y, slices.DeleteFunc(slices.Clone(p.Results), func(r result) bool { return r.load.Kind != kind }))
		}
		height = max(height, y+margin/2)
	}
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="12" fill="#1f2328">
<rect width="100%%" height="100%%" fill="#fff"/>
%s</svg>
`, 2*panelWidth+margin, height, d.String())
}

// panel draws the rows of one kind from y down, and returns where it has ended.
func (d *drawing) panel(x, y int, rows []result) int {
	if len(rows) == 0 {
		return y
	}
	d.text(x, y+20, `font-size="14" font-weight="600"`, rows[0].title())
	y += 30
	most := 1.0
	for _, r := range rows {
		for _, s := range slices.Concat(r.Ours, r.Etcd.Samples, r.Reference.Samples) {
			most = max(most, s.PerSecond)
		}
	}
	for i := range rows {
		y = d.row(x, y, &rows[i], barWidth/most) + rowGap
	}
	return y
}

func (d *drawing) row(x, y int, r *result, scale float64) int {
	d.text(x, y+11, "", fmt.Sprintf("%d client%s", r.load.Clients, map[bool]string{true: "s"}[r.load.Clients > 1]))
	d.text(x, y+24, `font-size="11" fill="#59636e"`, "connections: "+r.row.wiring.String())
	x += labelWidth
	for i, samples := range [][]sample{r.Etcd.Samples, r.Reference.Samples, r.Ours} {
		if len(samples) == 0 {
			continue
		}
		rate := typical(samples).PerSecond
		least, most := rate, rate
		for _, s := range samples {
			least, most = min(least, s.PerSecond), max(most, s.PerSecond)
		}
		d.bar(x, y, max(int(rate*scale), 1), colours[i])
		fmt.Fprintf(d, `<path d="M%d %d.5H%d" stroke="#1f2328"/>`+"\n", x+int(least*scale), y+barHeight/2-1, x+int(most*scale))
		label := thousands(rate)
		if i == 2 {
			label += figure(" (%.1f × etcd)", r.Etcd.Median)
		}
		d.text(x+int(most*scale)+5, y+10, `font-size="11"`, label)
		y += barHeight
	}
	return y
}

func (d *drawing) bar(x, y, width int, colour string) {
	fmt.Fprintf(d, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", x, y, width, barHeight-2, colour)
}

func (d *drawing) text(x, y int, attributes, words string) {
	fmt.Fprintf(d, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(words))
}
