package simdisk

import (
	"bytes"
	"slices"
)

// image is the bytes of a file, in chunks. Copies share their chunks, and the list of
// them, until one of them writes, so a copy costs nothing; nor do zeros that were never
// anything else. The zero image is empty.
type image struct {
	chunks []*chunk // nil: zeros
	own    []bool   // which of them nobody else has; nil: others have the list, too
	size   int64
	tag    *byte // images with the same one have the same bytes; nil: it has none yet
}

const chunkBytes = 4096

// chunk's bytes behind the image's end are zeros.
type chunk [chunkBytes]byte

// share returns a copy.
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

// change prepares for a change of the list of chunks.
func (g *image) change() {
	g.tag = nil
	if g.own == nil {
		g.chunks, g.own = slices.Clone(g.chunks), make([]bool, len(g.chunks))
	}
}

// readAt copies the bytes at off into p, and says how many there are.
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

// writeAt puts p at off, behind the end as well. The image keeps p where it is a whole
// chunk, so nobody may change it any more.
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
			g.change()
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

// writable returns a chunk that only this image has.
func (g *image) writable(c int) *chunk {
	g.change()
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

// edit lets change work on the n bytes at off, all of which the image has.
func (g *image) edit(off int64, n int, change func([]byte)) {
	b := make([]byte, n)
	g.readAt(b, off)
	change(b)
	g.writeAt(b, off)
}

// resize cuts the image, or extends it with zeros.
func (g *image) resize(size int64) {
	if size == g.size {
		return
	}
	if c, at := int(size/chunkBytes), int(size%chunkBytes); size < g.size && at > 0 && g.chunks[c] != nil {
		clear(g.writable(c)[at:])
	}
	g.change()
	n := int((size + chunkBytes - 1) / chunkBytes)
	if n <= len(g.chunks) {
		clear(g.chunks[n:]) // for whoever collects them
		g.chunks = g.chunks[:n]
		g.own = g.own[:n]
	} else {
		more := n - len(g.chunks)
		g.chunks = append(g.chunks, make([]*chunk, more)...)
		g.own = append(g.own, make([]bool, more)...)
	}
	g.size = size
}

// isZero reports whether a part of a chunk is only zeros.
func isZero(part []byte) bool { return bytes.Equal(part, zeros[:len(part)]) }

// zeros are shared by all that was only ever zero; nobody writes here.
var zeros [16 * chunkBytes]byte

// keep returns a copy of what was written. Zeros, of which preallocation makes many, are
// not copied.
func keep(p []byte) []byte {
	if len(p) <= len(zeros) && bytes.Equal(p, zeros[:len(p)]) {
		return zeros[:len(p)]
	}
	return bytes.Clone(p)
}
