package tlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/s2"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// A compressed segment is a file NNN.tlx. It stands for the bytes of NNN.tlog:
// a reader sees those, at the offsets that they had, with all their
// checksums. It holds a header twice, each copy padded with zeros to a multiple
// of 4096, and then the blocks, back to back. A copy of the header is
//
//	offset  size  field
//	     0     8  magic "ARKTLX2\n"
//	     8     4  version of the format, 1 or 2
//	    12     4  CRC32C of bytes 16..H-1
//	    16     4  H, the length of this copy
//	    20     1  which copy: 1 or 2
//	    21     8  number of the segment
//	    29     8  length of the segment, uncompressed
//	    37     4  B, length of the segment's own header, both copies
//	    41     4  c, length of that, compressed
//	    45     4  n, number of blocks
//	    49   8·n  for each block: its length (u32), and its CRC32C (u32), begun
//	              with the number of the segment
//	     …     c  the segment's own header, compressed
//	     H     …  zeros
//
// Block k (from 0) holds the F bytes of the segment from B+k·F on; the last block holds the
// rest. Each is compressed on its own, in S2's block format, so that a read needs one or two. F
// is 2^20. Since version 2 it is halved, down to 2^12, until it is at most an eighth of the
// segment's length: so small segments, as in tests, have several blocks too.
//
// A block that fails its checksum is never decompressed. It reads as zeros, which
// the checksums of the batches take for what they are: damage.
const (
	compressedMagic   = "ARKTLX2\n"
	compressedVersion = 2
	compressedFixed   = 49
	blockBytes        = 1 << 20
	minBlockBytes     = 1 << 12
	maxBlocks         = 1 << 14
	maxRawHeader      = 2 * (maxSegmentHead + pageBytes) // the segment's, both copies
	// maxCompressedHead is far above any header of ours.
	maxCompressedHead = compressedFixed + 8*maxBlocks + 2*maxRawHeader
)

// block locates one compressed block in the file. Reports of damage call it a "frame".
type block struct {
	off    int64
	length uint32
	crc    uint32
}

// compressedHead is what both copies of the header say.
type compressedHead struct {
	number     uint64
	rawBytes   int64  // length of the segment
	blockBytes int64  // length of a block, uncompressed
	rawHeader  []byte // the segment's own header
	blocks     []block
}

// newCompressedHead begins the header of a segment of raw bytes.
func newCompressedHead(version uint32, number uint64, raw int64) compressedHead {
	h := compressedHead{number: number, rawBytes: raw, blockBytes: blockBytes}
	for version > 1 && h.blockBytes > max(raw/8, minBlockBytes) {
		h.blockBytes /= 2
	}
	return h
}

// blockCount returns how many blocks follow a segment header of the given length.
func (h *compressedHead) blockCount(headerLen int64) int64 {
	return (h.rawBytes - headerLen + h.blockBytes - 1) / h.blockBytes
}

// blockLen returns how many bytes the uncompressed block k has.
func (h *compressedHead) blockLen(k int) int {
	return int(min(h.rawBytes-int64(len(h.rawHeader))-int64(k)*h.blockBytes, h.blockBytes))
}

// encode returns both copies, padded.
func (h *compressedHead) encode() []byte {
	packed := s2.Encode(nil, h.rawHeader)
	b := append(compressedFormat.begin(), 1)
	b = endian.AppendUint64(endian.AppendUint64(b, h.number), uint64(h.rawBytes))
	for _, n := range []int{len(h.rawHeader), len(packed), len(h.blocks)} {
		b = endian.AppendUint32(b, uint32(n))
	}
	for _, f := range h.blocks {
		b = endian.AppendUint32(endian.AppendUint32(b, f.length), f.crc)
	}
	b = append(b, packed...)
	return compressedFormat.withSecondCopy(compressedFormat.end(b))
}

var compressedFormat = headerFormat{magic: compressedMagic, version: compressedVersion, minLen: compressedFixed,
	maxLen: maxCompressedHead, errInvalid: errSegment}

// decodeCompressedHead reads one copy; size is its padded length. Its errors are
// those of a segment's header.
func decodeCompressedHead(b []byte, which byte) (h *compressedHead, size int64, err error) {
	h, packed, size, err := checkCompressedHead(b, which)
	if err != nil {
		return nil, 0, err
	}
	if h.rawHeader, err = s2.Decode(nil, packed); err != nil {
		return nil, 0, fmt.Errorf("%w: the segment's own: %w", errSegment, err)
	}
	return h, size, nil
}

// checkCompressedHead reads one copy, but doesn't unpack the segment's own header: the
// checksum vouches for it.
func checkCompressedHead(b []byte, which byte) (h *compressedHead, packed []byte, size int64, err error) {
	f, length, version, err := compressedFormat.open(b)
	if err == nil {
		err = f.copyNumber(which)
	}
	if err != nil {
		return nil, nil, 0, err
	}
	head := newCompressedHead(version, f.U64(), int64(f.U64()))
	h = &head
	headerLen := int64(f.U32())
	inFile := int(f.U32())
	n := int64(f.U32())
	size = padded(int64(length))
	if headerLen > maxRawHeader || h.rawBytes < headerLen || h.rawBytes > maxBlocks*blockBytes || n != h.blockCount(headerLen) || n*8 > int64(len(f.Rest)) {
		return nil, nil, 0, fmt.Errorf("%w: %d frames for %d bytes behind %d", errSegment, n, h.rawBytes, headerLen)
	}
	off := 2 * size
	h.blocks = make([]block, n)
	for k := range h.blocks {
		h.blocks[k] = block{off, f.U32(), f.U32()}
		off += int64(h.blocks[k].length)
	}
	packed = f.Take(inFile)
	if got, err := s2.DecodedLen(packed); !f.Done() || err != nil || int64(got) != headerLen {
		return nil, nil, 0, fmt.Errorf("%w: the segment's own", errSegment)
	}
	return h, packed, size, nil
}

// compressedReader is the segmentReader of a compressed segment.
type compressedReader struct {
	*compressedHead
	f           disk.File
	bytes       int64
	damage      []string // found so far
	loadedBlock int      // block in buf; -1: none
	buf         []byte
	packed      []byte
}

// openCompressed reads the header of a compressed segment. It takes the file over.
func openCompressed(f disk.File) (*compressedReader, error) {
	c := &compressedReader{f: f, loadedBlock: -1}
	err := c.readHead()
	if errors.Is(err, errSegment) { // one read has both copies: it may have been wrong
		err = c.readHead()
	}
	if err != nil {
		closeQuietly(f)
		return nil, err
	}
	return c, nil
}

func (c *compressedReader) readHead() (err error) {
	if c.bytes, err = c.f.Size(); err != nil {
		return err
	}
	for n := min(c.bytes, 4*pageBytes); ; n = min(c.bytes, n*8) {
		b, err := readFront(c.f, make([]byte, n))
		if err != nil && !errors.Is(err, disk.ErrIO) {
			return err
		}
		found, notFound := c.findHead(b)
		if found {
			return nil
		}
		if n >= min(c.bytes, 2*(maxCompressedHead+pageBytes)) {
			return cmp.Or(err, notFound)
		}
	}
}

// findHead looks for the copies in the first bytes of the file. It reports false if they
// aren't there, or if more bytes may show the second one.
func (c *compressedReader) findHead(b []byte) (found bool, err error) {
	one, size, err1 := decodeCompressedHead(b, 1)
	if err1 == nil {
		c.compressedHead = one
		n := int64(len(b))
		_, _, _, err2 := checkCompressedHead(b[min(size, n):], 2)
		if all := n >= min(2*size, c.bytes); err2 == nil || !all {
			return err2 == nil, nil
		}
		c.damage = append(c.damage, fmt.Sprintf("second copy of the compressed header: %v", err2))
		return true, nil
	}
	for at := int64(pageBytes); at+pageBytes <= int64(len(b)); at += pageBytes {
		if two, size, err := decodeCompressedHead(b[at:], 2); err == nil && size == at {
			c.compressedHead = two
			c.damage = append(c.damage, fmt.Sprintf("first copy of the compressed header: %v", err1))
			return true, nil
		}
	}
	return false, err1
}

// Size implements segmentReader: the uncompressed length.
func (c *compressedReader) Size() (int64, error) { return c.rawBytes, nil }

// Close implements segmentReader.
func (c *compressedReader) Close() error { return c.f.Close() }

// ReadAt implements segmentReader.
func (c *compressedReader) ReadAt(p []byte, off int64) (int, error) {
	n := 0
	for n < len(p) && off < c.rawBytes {
		from := c.rawHeader
		if headerLen := int64(len(c.rawHeader)); off >= headerLen {
			k := (off - headerLen) / c.blockBytes
			if err := c.load(int(k)); err != nil {
				return n, err
			}
			from = c.buf[off-headerLen-k*c.blockBytes:]
		} else {
			from = from[off:]
		}
		m := copy(p[n:], from)
		n += m
		off += int64(m)
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// load brings block k into buf: zeros where it is damaged. It reads twice if need be: a
// caller that doesn't trust the result, and asks again, gets the same.
func (c *compressedReader) load(k int) error {
	if c.loadedBlock == k {
		return nil
	}
	c.loadedBlock = -1
	f, length := c.blocks[k], c.blockLen(k)
	if cap(c.buf) < length {
		c.buf = make([]byte, length) // a small segment has one small block
	}
	c.buf = c.buf[:length]
	ok, err := c.unpack(f)
	if err == nil && !ok {
		ok, err = c.unpack(f)
	}
	if err != nil {
		return err
	}
	if !ok {
		clear(c.buf)
		c.damage = append(c.damage, fmt.Sprintf("frame %d at offset %d, %d bytes: checksum", k, f.off, f.length))
	}
	c.loadedBlock = k
	return nil
}

// unpack reads a block into buf, and reports whether it is in order.
func (c *compressedReader) unpack(f block) (bool, error) {
	if int(f.length) > s2.MaxEncodedLen(blockBytes) {
		return false, nil
	}
	c.packed = append(c.packed[:0], make([]byte, f.length)...)
	if _, err := c.f.ReadAt(c.packed, f.off); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	got, err := s2.DecodedLen(c.packed)
	if crcOf(salted(c.number), c.packed) != f.crc || err != nil || got != len(c.buf) {
		return false, nil
	}
	_, err = s2.Decode(c.buf, c.packed)
	return err == nil, nil
}

// segmentFile is a segment's file, compressed or not.
type segmentFile struct {
	segmentReader
	file  *reopeningFile
	name  string
	tlx   bool
	bytes int64 // on the disk
}

// suspend closes the file and frees the block buffers until the next read: a start visits more
// segments than a process may have open.
func (o *segmentFile) suspend() {
	o.file.suspend()
	if c, ok := o.segmentReader.(*compressedReader); ok {
		c.loadedBlock = -1
		c.buf = nil
		c.packed = nil
	}
}

// reopeningFile is a file that can be closed and is opened again by the next read.
type reopeningFile struct {
	disk.File // nil: suspended
	d         disk.Disk
	path      string
}

func (f *reopeningFile) suspend() {
	closeQuietly(f)
	f.File = nil
}

// ReadAt implements segmentReader.
func (f *reopeningFile) ReadAt(p []byte, off int64) (int, error) {
	if f.File == nil {
		file, err := f.d.Open(f.path)
		if err != nil {
			return 0, err
		}
		f.File = file
	}
	return f.File.ReadAt(p, off)
}

// Close implements segmentReader.
func (f *reopeningFile) Close() error {
	if f.File == nil {
		return nil
	}
	return f.File.Close()
}

// openSegmentFile opens a segment. While a running log compresses it, both files are
// there or the compressed one is. disk.ErrNotExist if neither is.
func openSegmentFile(d disk.Disk, dir string, number uint64) (*segmentFile, error) {
	name := segmentName(number)
	f, err := openReopening(d, join(dir, name))
	if errors.Is(err, disk.ErrNotExist) {
		name = compressedName(number)
		if f, err = openReopening(d, join(dir, name)); err != nil {
			return nil, err
		}
		c, err := openCompressed(f)
		switch {
		case errors.Is(err, errNewerSegment):
			return nil, newerFile(join(dir, name), err)
		case errors.Is(err, errSegment):
			return nil, damagedf("%s: %v, in both copies; "+joinAnew, join(dir, name), err)
		case err != nil:
			return nil, err
		}
		return &segmentFile{c, f, name, true, c.bytes}, nil
	}
	if err != nil {
		return nil, err
	}
	size, err := f.Size()
	if err != nil {
		closeQuietly(f)
		return nil, err
	}
	return &segmentFile{f, f, name, false, size}, nil
}

func openReopening(d disk.Disk, path string) (*reopeningFile, error) {
	f, err := d.Open(path)
	return &reopeningFile{f, d, path}, err
}
