package tlog

import (
	"errors"
	"fmt"
	"io"
	"slices"
)

// windowBytes is how much of a file is read at a time.
const windowBytes = 256 << 10

// segmentReader gives the uncompressed bytes of a segment.
type segmentReader interface {
	ReadAt(p []byte, off int64) (int, error)
	Size() (int64, error)
	Close() error
}

// pager reads one file through a window, so that a walk over small batches
// costs few reads.
type pager struct {
	f    segmentReader
	size int64
	w    *window
}

// window buffers a part of a file. Pagers that are used in turn share one window, which belongs
// to the pager that read last.
type window struct {
	owner *pager
	start int64
	buf   []byte
}

func newPager(f segmentReader, w *window) (*pager, error) {
	size, err := f.Size()
	return &pager{f: f, size: size, w: w}, err
}

// bytesAt returns the n bytes at off, fewer at the end of the file. They are valid
// until the next call of a pager with this window; n is at most windowBytes.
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

// invalidate makes the next read come from the file. Bytes that fail a check are read twice: a
// drive may return the wrong bytes once, and an intact batch would be cut as torn or recorded as
// damaged.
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

// scanner walks over the batches of one segment, from one offset to another.
type scanner struct {
	pg      *pager
	segment uint64
	salt    uint64
	off     int64
	end     int64
}

// region is a part of a segment: a batch with an intact header, or (head nil) the bytes between
// such batches.
type region struct {
	off, end int64
	head     *batchHeader
	zero     bool // no header: only zeros
}

// next returns the next region; false at the end. A region without a header is read twice, all
// the way to the next header. If one wrong read hid that header, a damaged batch would pass for
// a torn one, and its loss would be forgotten.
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
		again.end, s.off = f.end, f.end
	}
	return again, more, err
}

// nextOnce looks for a header at every page, so that a damaged length hides no later batch.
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
			return f, true, nil // the batch is found again at the next call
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

// checkBodies reads the bodies of a batch and returns the indexes of the records
// that are damaged; padding tells whether what lies behind them is.
func (s *scanner) checkBodies(f region) (bad []int, padding bool, err error) {
	if bad, padding, err = s.checkBodiesOnce(f); err != nil || len(bad) == 0 && !padding {
		return bad, padding, err
	}
	s.pg.invalidate()
	again, padded, err := s.checkBodiesOnce(f) // this read may be wrong too, so both must agree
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

// checksum returns the salted CRC of n bytes, which may be more than a window.
func (s *scanner) checksum(off, n int64) (uint32, error) {
	crc := salted(s.salt)
	for n > 0 {
		b, err := s.pg.bytesAt(off, int(min(n, windowBytes)))
		if err != nil {
			return 0, err
		}
		if len(b) == 0 {
			return ^crc, nil // the file ends too early
		}
		crc = crcOf(crc, b)
		off += int64(len(b))
		n -= int64(len(b))
	}
	return crc, nil
}

// body reads the bytes of record i of a batch into fresh memory.
func (s *scanner) body(f region, i int) ([]byte, error) {
	off := f.off + f.head.length
	for _, e := range f.head.table[:i] {
		off += int64(e.length)
	}
	return readBody(s.pg.f, s.salt, off, f.head.table[i])
}

// readBody reads one body and checks it, twice if need be.
func readBody(f segmentReader, salt uint64, off int64, e tableEntry) ([]byte, error) {
	b := make([]byte, e.length)
	for range 2 {
		if _, err := f.ReadAt(b, off); err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if crcOf(salted(salt), b) == e.crc {
			return b, nil
		}
	}
	return nil, fmt.Errorf("%w: the %d bytes of instance %d at offset %d have changed", ErrDamaged,
		e.length, e.instance, off)
}
