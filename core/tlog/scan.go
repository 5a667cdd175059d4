package tlog

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// windowBytes is the size of the read buffer used to scan a segment.
const windowBytes = 256 << 10

// segmentReader provides random access to the uncompressed contents of a segment.
type segmentReader interface {
	ReadAt(p []byte, off int64) (int, error)
	Size() (int64, error)
	Close() error
}

// pager reads a file through a buffer, so that scanning many small batches needs few disk reads.
type pager struct {
	f    segmentReader
	size int64
	w    *window
}

// window is a read buffer that several pagers can share. It holds data from the file that was read
// most recently.
type window struct {
	owner *pager
	start int64
	buf   []byte
}

func newPager(f segmentReader, w *window) (*pager, error) {
	size, err := f.Size()
	return &pager{f: f, size: size, w: w}, err
}

// bytesAt returns n bytes at offset off, or fewer at the end of the file. n must not exceed
// windowBytes. The result is valid until the next read by any pager that shares the buffer.
func (p *pager) bytesAt(off int64, n int) ([]byte, error) {
	n = int(max(min(int64(n), p.size-off), 0))
	w := p.w
	if w.owner != p || off < w.start || off+int64(n) > w.start+int64(len(w.buf)) {
		if err := p.fill(off); err != nil {
			return nil, err
		}
		n = min(n, len(w.buf))
	}
	return w.buf[off-w.start:][:n], nil
}

// invalidate discards the buffered data, so that the next read goes to the file. Callers use it to
// reread data that fails verification. Otherwise a transient bad read could cause an intact batch
// to be discarded as torn or recorded as damaged.
func (p *pager) invalidate() { p.w.owner = nil }

func (p *pager) fill(off int64) error {
	w := p.w
	size := int(max(min(windowBytes, p.size), 1))
	w.owner = nil
	if cap(w.buf) < size {
		w.buf = make([]byte, size)
	}
	n, err := p.f.ReadAt(w.buf[:size], off)
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	w.owner = p
	w.start = off
	w.buf = w.buf[:n]
	return nil
}

// scanner iterates over the batches of one segment between the offsets off and end.
type scanner struct {
	pg      *pager
	segment uint64
	salt    uint64
	off     int64
	end     int64
}

// region is a byte range of a segment. It is either a batch with an intact header or, if head is
// nil, the gap between such batches.
type region struct {
	off, end int64
	head     *batchHeader
	zero     bool // true if the region is a gap that contains only zeros
}

// next returns the next region, or false at the end of the range. It scans each gap between batches
// twice, because a transient bad read could hide the next valid header. A damaged batch would then
// be mistaken for a torn one and silently discarded.
func (s *scanner) next() (region, bool, error) {
	from := s.off
	f, more, err := s.nextOnce()
	if err != nil || !more || f.head != nil {
		return f, more, err
	}
	s.pg.invalidate()
	s.off = from
	again, more, err := s.nextOnce()
	again.zero = again.zero && f.zero
	if err == nil && again.head == nil && f.end < again.end {
		again.end = f.end
		s.off = f.end
	}
	return again, more, err
}

// nextOnce scans for the next region without rereading. It checks every page for a batch header, so
// that a corrupt length field cannot hide later batches.
func (s *scanner) nextOnce() (region, bool, error) {
	f := region{off: s.off, zero: true}
	for s.off < s.end {
		b, err := s.pg.bytesAt(s.off, maxBatchHeader)
		if err != nil {
			return f, false, err
		}
		head, err := decodeBatchHeader(b, s.salt, s.segment, s.off)
		switch {
		case err == nil && s.off > f.off:
			f.end = s.off
			return f, true, nil // return the gap now and the batch on the next call
		case err == nil:
			s.off += head.size()
			return region{off: f.off, end: s.off, head: head}, true, nil
		}
		f.zero = f.zero && allZero(b[:min(pageBytes, len(b))])
		s.off += pageBytes
	}
	f.end = min(s.off, s.end)
	return f, f.end > f.off, nil
}

// checkBodies verifies the record bodies of a batch. It returns the indexes of the corrupt records
// and whether the padding after them is corrupt.
func (s *scanner) checkBodies(f region) (bad []int, padding bool, err error) {
	if bad, padding, err = s.checkBodiesOnce(f); err != nil || len(bad) == 0 && !padding {
		return bad, padding, err
	}
	s.pg.invalidate()
	// Either read may have returned bad data, so report only the corruption that both reads found.
	again, padded, err := s.checkBodiesOnce(f)
	bad = slices.DeleteFunc(bad, func(i int) bool { return !slices.Contains(again, i) })
	return bad, padding && padded, err
}

func (s *scanner) checkBodiesOnce(f region) (bad []int, padding bool, err error) {
	off := f.off + f.head.length
	for i, e := range f.head.table {
		crc, err := s.checksum(off, int64(e.length))
		if err != nil {
			return nil, false, err
		}
		if crc != e.crc {
			bad = append(bad, i)
		}
		off += int64(e.length)
	}
	b, err := s.pg.bytesAt(off, int(f.end-off))
	return bad, err == nil && (!allZero(b) || int64(len(b)) != f.end-off), err
}

// checksum returns the salted CRC of the n bytes at offset off. n may exceed the size of the read
// buffer.
func (s *scanner) checksum(off, n int64) (uint32, error) {
	crc := saltCRC(s.salt)
	for n > 0 {
		b, err := s.pg.bytesAt(off, int(min(n, windowBytes)))
		if err != nil {
			return 0, err
		}
		if len(b) == 0 {
			return ^crc, nil // the file is truncated, so force a checksum mismatch
		}
		crc = crcOf(crc, b)
		off += int64(len(b))
		n -= int64(len(b))
	}
	return crc, nil
}

// body reads and verifies the body of record i in batch f. The result is newly allocated.
func (s *scanner) body(f region, i int) ([]byte, error) {
	off := f.off + f.head.length
	for _, e := range f.head.table[:i] {
		off += int64(e.length)
	}
	return readBody(s.pg.f, s.salt, off, f.head.table[i])
}

// readBody reads a record body and verifies its checksum, retrying once on a mismatch.
func readBody(f segmentReader, salt uint64, off int64, e tableEntry) ([]byte, error) {
	b := make([]byte, e.length)
	for range 2 {
		if _, err := f.ReadAt(b, off); err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if crcOf(saltCRC(salt), b) == e.crc {
			return b, nil
		}
	}
	return nil, fmt.Errorf("%w: checksum mismatch in the %d-byte record of instance %d at offset %d", ErrDamaged,
		e.length, e.instance, off)
}
