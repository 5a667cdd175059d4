// Package svg draws the charts of docs/reference/performance.md. Coordinates are in pixels, from the
// top left corner.
package svg

import (
	"fmt"
	"html"
	"strings"
)

// The attributes of text.
const (
	Bold = `font-weight="600"`
	Grey = `fill="#59636e"`
)

// The colours of data.
const (
	Primary   = "#1f6fc5"
	Secondary = "#aab4c0"
)

// Drawing accumulates SVG elements. The zero value is an empty drawing.
type Drawing struct{ elements strings.Builder }

// Rect draws a filled rectangle.
func (d *Drawing) Rect(x, y, width, height int, colour string) {
	fmt.Fprintf(&d.elements, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`+"\n", x, y, width, height, colour)
}

// Line draws a straight line.
func (d *Drawing) Line(x1, y1, x2, y2, width int, colour string) {
	fmt.Fprintf(&d.elements, `<line x1="%d" y1="%d" x2="%d" y2="%d" stroke-width="%d" stroke="%s"/>`+"\n", x1, y1, x2, y2, width, colour)
}

// Dot draws a data point.
func (d *Drawing) Dot(x, y int, colour string) {
	fmt.Fprintf(&d.elements, `<circle cx="%d" cy="%d" r="3" fill="%s"/>`+"\n", x, y, colour)
}

// Text draws content with its baseline at y. The attributes are in SVG syntax, and may be empty.
func (d *Drawing) Text(x, y int, attributes, content string) {
	fmt.Fprintf(&d.elements, `<text x="%d" y="%d" %s>%s</text>`+"\n", x, y, attributes, html.EscapeString(content))
}

// Document returns an SVG file that shows the drawing on a white background.
func (d *Drawing) Document(width, height int) string {
	return fmt.Sprintf(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-family="sans-serif" font-size="13" fill="#1f2328">
<rect width="100%%" height="100%%" fill="#fff"/>
%s</svg>
`, width, height, d.elements.String())
}
