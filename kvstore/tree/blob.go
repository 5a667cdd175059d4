package tree

import (
	"fmt"
)

// A blob holds the bytes of one large value, or of what a long key has behind its
// first bytes. It is a list of runs, each a run of neighbouring pages. The first
// page of a run goes on behind its header (count is the number of pages) with
//
//	+16 next run 20 | +36 bytes of data u32 | +40 CRC32C of the other pages u32 | +44 data
//
// and the other pages hold data only. The checksum in the pointer covers the first
// page, so a blob can be freed without reading all of it. It is written from its
// end, since each run points to the one behind it.
const (
	runHead = 44
	// maxRun is the longest run in pages: 256 KiB.
	maxRun = 64

	blobRefSize = 20
)

// blobRef points to the first page of a run.
type blobRef struct {
	ref
	pages int  // in this run
	more  bool // another run follows
}

func (r blobRef) valid() bool { return r.page != 0 && r.pages > 0 && r.pages <= maxRun }

func (r blobRef) append(b []byte) []byte {
	var p [blobRefSize]byte
	r.put(p[:])
	le.PutUint16(p[16:], uint16(r.pages))
	if r.more {
		p[18] = 1
	}
	return append(b, p[:]...)
}

func getBlobRef(b []byte) blobRef {
	return blobRef{ref: getRef(b), pages: int(le.Uint16(b[16:])), more: b[18] != 0}
}

// runCapacity is how many bytes of data a run of that many pages holds.
func runCapacity(pages int) int { return pages*PageSize - runHead }

// runPages is how many pages, at most maxRun, the last run of n bytes should have.
func runPages(n int) int { return min((n+runHead+PageSize-1)/PageSize, maxRun) }

func layoutRun(b []byte) string {
	n := pageCount(b)
	data := le.Uint32(b[36:])
	if n < 1 || n > maxRun || data == 0 || int64(data) > int64(runCapacity(n)) {
		return fmt.Sprintf("run of %d pages with %d bytes", n, data)
	}
	return ""
}

// run is the first page of a run, decoded.
type run struct {
	next      blobRef
	dataBytes int // bytes of data in the run
	restCRC   uint32
}

// verifyRun verifies and decodes the first page of a run. Pointer and page must agree on the
// run's length.
func verifyRun(b []byte, r blobRef) (run, error) {
	if err := verifyPage(b, r.ref, kindRun, 0); err != nil {
		return run{}, err
	}
	got := run{next: getBlobRef(b[16:]), dataBytes: int(le.Uint32(b[36:])), restCRC: le.Uint32(b[40:])}
	if pageCount(b) != r.pages || got.next.valid() != r.more {
		return run{}, fmt.Errorf("%w: page %d (run): %d pages, not what the pointer to it says", ErrDamaged, r.page, pageCount(b))
	}
	return got, nil
}

// readBlob returns size bytes of a blob from its start. ErrDamaged if it has
// fewer, or, with whole, more.
func (f *pageReader) readBlob(r blobRef, size int, whole bool) ([]byte, error) {
	if size > maxEntry {
		return nil, fmt.Errorf("%w: page %d (run): the pointer to it says %d bytes", ErrDamaged, r.page, size)
	}
	first := r.page
	var out, buf []byte
	for {
		if n := r.pages * PageSize; cap(buf) < n {
			buf = make([]byte, n)
		}
		buf = buf[:r.pages*PageSize]
		got, err := f.readRun(buf, r)
		if err != nil {
			return nil, err
		}
		if len(out)+got.dataBytes > maxEntry {
			return nil, fmt.Errorf("%w: page %d (run): endless", ErrDamaged, first)
		}
		data := buf[runHead : runHead+got.dataBytes]
		if out == nil && !r.more {
			out = data // mostly it is all in one run
			break
		}
		if out == nil {
			out = make([]byte, 0, max(size, got.dataBytes))
		}
		out = append(out, data...)
		if len(out) >= size && !whole || !r.more {
			break
		}
		r = got.next
	}
	if len(out) < size || whole && len(out) != size {
		return nil, fmt.Errorf("%w: page %d (run): %d bytes, expected %d", ErrDamaged, first, len(out), size)
	}
	return out[:size], nil
}

// readBlobPrefix returns the first size bytes of a blob. It reads only the first page if that
// suffices.
func (f *pageReader) readBlobPrefix(r blobRef, size int) ([]byte, error) {
	if size > PageSize-runHead {
		return f.readBlob(r, size, false)
	}
	buf := make([]byte, PageSize)
	var got run
	err := f.readVerified(buf, r.page, func() (err error) {
		got, err = verifyRun(buf, r)
		return err
	})
	if err == nil && got.dataBytes < size {
		return f.readBlob(r, size, false)
	}
	return buf[runHead:][:size], err
}

// readRun fills buf with a whole run.
func (f *pageReader) readRun(buf []byte, r blobRef) (got run, err error) {
	err = f.readVerified(buf, r.page, func() error {
		if got, err = verifyRun(buf[:PageSize], r); err == nil && checksum(buf[PageSize:]) != got.restCRC {
			err = fmt.Errorf("%w: page %d (run): checksum of its %d pages", ErrDamaged, r.page, r.pages)
		}
		return err
	})
	return got, err
}

// runsOf calls fn for every run of a blob, reading first pages only.
func (f *pageReader) runsOf(r blobRef, fn func(page uint32, pages int)) error {
	var buf [PageSize]byte
	for {
		fn(r.page, r.pages)
		if !r.more {
			return nil
		}
		var got run
		if err := f.readVerified(buf[:], r.page, func() (err error) {
			got, err = verifyRun(buf[:], r)
			return err
		}); err != nil {
			return err
		}
		r = got.next
	}
}

// blobWriter writes a blob, one run per call of next, from its end.
type blobWriter struct {
	head, body []byte // the data is both, one behind the other
	left       int    // bytes not written yet
	ref        blobRef
}

// newBlob returns a writer for the part of key beyond maxInlineKey, followed by the value.
func newBlob(key string, value []byte) *blobWriter {
	b := &blobWriter{body: value}
	if len(key) > maxInlineKey {
		b.head = []byte(key[maxInlineKey:])
	}
	b.left = len(b.head) + len(b.body)
	return b
}

// done reports whether ref is the whole blob.
func (b *blobWriter) done() bool { return b.left == 0 }

// next writes the run before the ones written so far.
func (b *blobWriter) next(w *writer) error {
	n := runPages(b.left)
	page := w.allocateRun(n)
	data := min(b.left, runCapacity(n))
	buf, err := w.buffer(page, n)
	if err != nil {
		return err
	}
	setHeader(buf, kindRun, 0, n, page, w.ckpt)
	if b.ref.page != 0 {
		copy(buf[16:], b.ref.append(nil))
	}
	le.PutUint32(buf[36:], uint32(data))
	b.copyTo(buf[runHead:], b.left-data, data)
	le.PutUint32(buf[40:], checksum(buf[PageSize:]))
	b.ref = blobRef{ref: ref{page: page, crc: checksum(buf[:PageSize]), ckpt: w.ckpt}, pages: n, more: b.ref.page != 0}
	b.left -= data
	return nil
}

// copyTo copies n bytes of the data from off on.
func (b *blobWriter) copyTo(dst []byte, off, n int) {
	if off < len(b.head) {
		k := copy(dst[:n], b.head[off:])
		dst = dst[k:]
		off += k
		n -= k
	}
	copy(dst[:n], b.body[max(off-len(b.head), 0):])
}
