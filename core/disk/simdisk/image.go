package simdisk

import (
	"bytes"
	"slices"
)

// image holds the contents of a file as a list of copy-on-write chunks. Copies share the chunks and
// the list until one of them is modified, so copying is cheap. Chunks that have only ever contained
// zeros use no memory. The zero value is an empty image.
type image struct {
	chunks []*chunk // a nil chunk contains only zeros
	// own[i] is true if chunk i is not shared and may be modified in place. own is nil if the
	// chunks slice itself is shared.
	own  []bool
	size int64
	// tag identifies the contents, so images with the same non-nil tag are identical. It is
	// assigned on demand and cleared on modification.
	tag *byte
}

const chunkBytes = 4096

// chunk is a fixed-size part of an image. Any bytes past the end of the image are zero.
type chunk [chunkBytes]byte

// share returns a copy-on-write copy of the image.
func (g *image) share() image {
	g.own = nil
	return image{g.chunks, nil, g.size, g.tagged()}
}

func (g *image) tagged() *byte {
	if g.tag == nil {
		g.tag = new(byte)
	}
	return g.tag
}

// beginChange prepares the image for modification by clearing its tag and cloning the chunk list if
// it is shared.
func (g *image) beginChange() {
	g.tag = nil
	if g.own == nil {
		g.chunks = slices.Clone(g.chunks)
		g.own = make([]bool, len(g.chunks))
	}
}

// readAt copies the data at offset off into p and returns the number of bytes copied.
func (g *image) readAt(p []byte, off int64) int {
	p = p[:max(0, min(int64(len(p)), g.size-off))]
	n := len(p)
	for len(p) > 0 {
		at := int(off % chunkBytes)
		part := p[:min(len(p), chunkBytes-at)]
		if c := g.chunks[off/chunkBytes]; c != nil {
			copy(part, c[at:])
		} else {
			clear(part)
		}
		p = p[len(part):]
		off += int64(len(part))
	}
	return n
}

// writeAt writes p at offset off, extending the image if necessary. The image may retain parts of
// p, so the caller must not modify p afterwards.
func (g *image) writeAt(p []byte, off int64) {
	if end := off + int64(len(p)); end > g.size {
		g.resize(end)
	}
	for len(p) > 0 {
		c, at := int(off/chunkBytes), int(off%chunkBytes)
		part := p[:min(len(p), chunkBytes-at)]
		switch zero := isZero(part); {
		case zero && g.chunks[c] == nil:
		case len(part) < chunkBytes:
			copy(g.writable(c)[at:], part)
		default:
			g.beginChange()
			g.chunks[c] = (*chunk)(part)
			g.own[c] = false
			if zero {
				g.chunks[c] = nil
			}
		}
		p = p[len(part):]
		off += int64(len(part))
	}
}

// writable returns chunk c for modification, copying it first if it is shared.
func (g *image) writable(c int) *chunk {
	g.beginChange()
	if !g.own[c] {
		fresh := new(chunk)
		if old := g.chunks[c]; old != nil {
			*fresh = *old
		}
		g.chunks[c] = fresh
		g.own[c] = true
	}
	return g.chunks[c]
}

// edit calls change to modify the n bytes at offset off, which must lie within the image.
func (g *image) edit(off int64, n int, change func([]byte)) {
	b := make([]byte, n)
	g.readAt(b, off)
	change(b)
	g.writeAt(b, off)
}

// resize truncates the image or extends it with zeros.
func (g *image) resize(size int64) {
	if size == g.size {
		return
	}
	if c, at := int(size/chunkBytes), int(size%chunkBytes); size < g.size && at > 0 && g.chunks[c] != nil {
		clear(g.writable(c)[at:])
	}
	g.beginChange()
	n := int((size + chunkBytes - 1) / chunkBytes)
	if n <= len(g.chunks) {
		clear(g.chunks[n:]) // allow the dropped chunks to be garbage collected
		g.chunks = g.chunks[:n]
		g.own = g.own[:n]
	} else {
		more := n - len(g.chunks)
		g.chunks = append(g.chunks, make([]*chunk, more)...)
		g.own = append(g.own, make([]bool, more)...)
	}
	g.size = size
}

// isZero reports whether part, which must be no longer than a chunk, contains only zeros.
func isZero(part []byte) bool { return bytes.Equal(part, zeros[:len(part)]) }

// zeros is a shared buffer of zero bytes. It must not be modified.
var zeros [16 * chunkBytes]byte

// cloneData returns a copy of p that must not be modified. If p is all zeros, as is common with
// preallocation, it returns a shared buffer instead of allocating.
func cloneData(p []byte) []byte {
	if len(p) <= len(zeros) && bytes.Equal(p, zeros[:len(p)]) {
		return zeros[:len(p)]
	}
	return bytes.Clone(p)
}
