//go:build e2e && linux

package monitoring

import (
	"bytes"
	"cmp"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// compressPNG converts a PNG image to a palette, which halves the size of a screenshot of text.
func compressPNG(t *testing.T, data []byte) []byte {
	original, err := png.Decode(bytes.NewReader(data))
	require.NoError(t, err)
	paletted := image.NewPaletted(original.Bounds(), choosePalette(original))
	draw.Draw(paletted, paletted.Rect, original, original.Bounds().Min, draw.Src)
	var out bytes.Buffer
	encoder := png.Encoder{CompressionLevel: png.BestCompression}
	require.NoError(t, encoder.Encode(&out, paletted))
	return out.Bytes()
}

// choosePalette returns the most frequent colours of an image. After the first 16 it skips colours
// that resemble a chosen one, because the greys of antialiased text would otherwise fill the palette.
func choosePalette(img image.Image) color.Palette {
	counts := map[color.RGBA]int{}
	for y := range img.Bounds().Dy() {
		for x := range img.Bounds().Dx() {
			counts[color.RGBAModel.Convert(img.At(x, y)).(color.RGBA)]++
		}
	}
	byFrequency := slices.SortedFunc(maps.Keys(counts), func(a, b color.RGBA) int { return cmp.Compare(counts[b], counts[a]) })

	var palette color.Palette
	chosen := map[color.RGBA]bool{}
	for _, c := range byFrequency {
		coarse := color.RGBA{R: c.R >> 4, G: c.G >> 4, B: c.B >> 4}
		if len(palette) < 16 || !chosen[coarse] && len(palette) < 256 {
			palette = append(palette, c)
			chosen[coarse] = true
		}
	}
	return palette
}
