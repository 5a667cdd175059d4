package tree

import (
	"fmt"
)

// A blob stores a large value, the part of a long key that does not fit in a cell, or both. A
// checkpoint's Meta.State and Meta.Extra can also be stored in a blob (see extra.go). A blob is a
// linked list of runs, where a run is a range of contiguous pages. In the first page of a run, the
// count field of the header is the number of pages, and the header is followed by:
//
//	+16 next run 20 | +36 data length u32 | +40 CRC32C of the other pages u32 | +44 data
//
// The other pages contain only data. The checksum in a blobRef covers only the first page of the
// run, so a blob can be freed without reading all of it. Runs are written from last to first,
// because each run contains a reference to the next.
const (
	runHead = 44
	// maxRun is the maximum number of contiguous pages in one run of a blob (256 KiB).
	maxRun = 64

	blobRefSize = 20
)

// blobRef points to a run, which is a range of contiguous pages of a blob.
type blobRef struct {
	ref
	pages int  // number of pages in the run
	more  bool // whether another run follows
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

// runCapacity returns the number of blob data bytes that fit in the given number of contiguous
// pages.
func runCapacity(pages int) int { return pages*PageSize - runHead }

// runPages returns the number of pages needed to store n bytes of a blob, capped at maxRun.
func runPages(n int) int { return min((n+runHead+PageSize-1)/PageSize, maxRun) }

func checkRunLayout(b []byte) string {
	n := pageCount(b)
	data := le.Uint32(b[36:])
	if n < 1 || n > maxRun || data == 0 || int64(data) > int64(runCapacity(n)) {
		return fmt.Sprintf("invalid run header: %d pages, %d data bytes", n, data)
	}
	return ""
}

// run is the decoded header of a range of contiguous blob pages.
type run struct {
	next      blobRef
	dataBytes int
	restCRC   uint32
}

// verifyRun verifies and decodes the first page of a contiguous range of blob pages. It returns
// ErrDamaged if the page is corrupt or inconsistent with r.
func verifyRun(b []byte, r blobRef) (run, error) {
	if err := verifyPage(b, r.ref, kindRun, 0); err != nil {
		return run{}, err
	}
	got := run{next: getBlobRef(b[16:]), dataBytes: int(le.Uint32(b[36:])), restCRC: le.Uint32(b[40:])}
	if pageCount(b) != r.pages || got.next.valid() != r.more {
		return run{}, fmt.Errorf("%w: page %d (run): the header of a large value (%d pages) does not match the reference to it (%d pages)", ErrDamaged, r.page, pageCount(b), r.pages)
	}
	return got, nil
}

// verifyWholeRun is like verifyRun, but b holds all pages of the run.
func verifyWholeRun(b []byte, r blobRef) (run, error) {
	got, err := verifyRun(b[:PageSize], r)
	if err == nil && checksum(b[PageSize:]) != got.restCRC {
		err = fmt.Errorf("%w: page %d (run): checksum mismatch in a run of %d pages", ErrDamaged, r.page, r.pages)
	}
	return got, err
}

// readBlob returns the first size bytes of a blob. It returns ErrDamaged if the blob is shorter
// than size, or if whole is set and the blob is longer.
func (f *pageReader) readBlob(r blobRef, size int, whole bool) ([]byte, error) {
	if size > maxEntry {
		return nil, fmt.Errorf("%w: page %d (run): blob size of %d bytes exceeds the maximum", ErrDamaged, r.page, size)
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
			return nil, fmt.Errorf("%w: page %d (run): blob is longer than the maximum entry size", ErrDamaged, first)
		}
		data := buf[runHead : runHead+got.dataBytes]
		if out == nil && !r.more {
			out = data // avoid a copy in the common case of a single run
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
		return nil, fmt.Errorf("%w: page %d (run): blob has %d bytes, expected %d", ErrDamaged, first, len(out), size)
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

// readRun reads the contiguous blob pages that r points to into buf and verifies their checksums.
func (f *pageReader) readRun(buf []byte, r blobRef) (got run, err error) {
	err = f.readVerified(buf, r.page, func() error {
		got, err = verifyWholeRun(buf, r)
		return err
	})
	return got, err
}

// runsOf calls fn with each range of contiguous pages of a blob. It reads at most the first page of
// each range.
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

// blobWriter writes a blob from back to front. Each call to next writes one run of contiguous
// pages.
type blobWriter struct {
	head, body []byte // the two parts of the blob's data, in order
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

// done reports whether the blob is completely written, in which case b.ref points to its start.
func (b *blobWriter) done() bool { return b.left == 0 }

// next writes the last unwritten range of contiguous pages of the blob.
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

// copyTo copies n bytes of the blob's data, starting at offset off, to dst.
func (b *blobWriter) copyTo(dst []byte, off, n int) {
	if off < len(b.head) {
		k := copy(dst[:n], b.head[off:])
		dst = dst[k:]
		off += k
		n -= k
	}
	copy(dst[:n], b.body[max(off-len(b.head), 0):])
}
