package tlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/s2"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// A compressed segment is a file named NNN.tlx. Readers see the exact contents of the original
// NNN.tlog, with the same offsets and checksums. The file contains two copies of a header, each
// padded with zeros to a multiple of 4096 bytes, followed by the compressed blocks. The header has
// this layout:
//
//	offset  size  field
//	     0     8  magic "ARKTLX2\n"
//	     8     4  format version, 2
//	    12     4  CRC32C of bytes 16..H-1
//	    16     4  H, the length of this copy
//	    20     1  copy number, 1 or 2
//	    21     8  segment number
//	    29     8  uncompressed length of the segment
//	    37     4  B, the length of both copies of the original segment header
//	    41     4  c, the compressed length of the original segment header
//	    45     4  n, the number of blocks
//	    49   8·n  for each block, its length (u32) and its CRC32C (u32), seeded
//	              with the segment number
//	     …     c  the original segment header, compressed
//	     H     …  zero padding
//
// Block k, counting from 0, holds F bytes of the segment starting at offset B+k·F. The last block
// holds the remainder. Each block is compressed independently in the S2 block format, so a read
// decompresses only the blocks that it overlaps. F starts at 2^20, and is halved until it
// is at most an eighth of the segment's length or reaches 2^12, so that the small segments used in
// tests also have several blocks.
//
// A block with a checksum mismatch is never decompressed. It reads as zeros, which the batch
// checksums then detect as damage.
const (
	compressedMagic   = "ARKTLX2\n"
	compressedVersion = 2
	compressedFixed   = 49
	blockBytes        = 1 << 20
	minBlockBytes     = 1 << 12
	maxBlocks         = 1 << 14
	maxRawHeader      = 2 * (maxSegmentHead + pageBytes) // maximum combined size of both copies of a segment header
	// maxCompressedHead is a generous upper bound on the header size of a compressed segment.
	maxCompressedHead = compressedFixed + 8*maxBlocks + 2*maxRawHeader
)

// block describes the location and checksum of one compressed block in the file.
type block struct {
	off    int64
	length uint32
	crc    uint32
}

// compressedHead is the decoded header of a compressed segment.
type compressedHead struct {
	number     uint64
	rawBytes   int64  // uncompressed length of the segment
	blockBytes int64  // uncompressed length of a full block
	rawHeader  []byte // header of the original segment, uncompressed
	blocks     []block
}

// newCompressedHead returns a header without blocks for a segment whose uncompressed length is raw.
func newCompressedHead(number uint64, raw int64) compressedHead {
	h := compressedHead{number: number, rawBytes: raw, blockBytes: blockBytes}
	for h.blockBytes > max(raw/8, minBlockBytes) {
		h.blockBytes /= 2
	}
	return h
}

// blockCount returns the number of blocks needed for the data that follows a segment header of
// headerLen bytes.
func (h *compressedHead) blockCount(headerLen int64) int64 {
	return (h.rawBytes - headerLen + h.blockBytes - 1) / h.blockBytes
}

// blockLen returns the uncompressed length of block k.
func (h *compressedHead) blockLen(k int) int {
	return int(min(h.rawBytes-int64(len(h.rawHeader))-int64(k)*h.blockBytes, h.blockBytes))
}

// compressBlock returns raw in the block format of S2. It uses the memory of buffer if that is large enough.
func compressBlock(buffer, raw []byte) []byte {
	//lint:ignore SA1019 The successor of S2 has another format, which earlier releases could not read.
	return s2.Encode(buffer, raw)
}

// encode returns both copies of the header, each padded to a page boundary.
func (h *compressedHead) encode() []byte {
	packed := compressBlock(nil, h.rawHeader)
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

var compressedFormat = headerFormat{magic: compressedMagic, oldest: compressedVersion, version: compressedVersion,
	minLen: compressedFixed, maxLen: maxCompressedHead, errInvalid: errSegment}

// decodeCompressedHead decodes one copy of a compressed segment's header and returns its padded
// size. It returns the same errors as decodeSegmentHeader.
func decodeCompressedHead(b []byte, which byte) (h *compressedHead, size int64, err error) {
	h, packed, size, err := checkCompressedHead(b, which)
	if err != nil {
		return nil, 0, err
	}
	if h.rawHeader, err = s2.Decode(nil, packed); err != nil {
		return nil, 0, fmt.Errorf("%w: cannot decompress the embedded header: %w", errSegment, err)
	}
	return h, size, nil
}

// checkCompressedHead is like decodeCompressedHead but does not decompress the embedded segment
// header, because the checksum is enough to verify it.
func checkCompressedHead(b []byte, which byte) (h *compressedHead, packed []byte, size int64, err error) {
	f, length, _, err := compressedFormat.open(b)
	if err == nil {
		err = f.copyNumber(which)
	}
	if err != nil {
		return nil, nil, 0, err
	}
	head := newCompressedHead(f.U64(), int64(f.U64()))
	h = &head
	headerLen := int64(f.U32())
	inFile := int(f.U32())
	n := int64(f.U32())
	size = padded(int64(length))
	if headerLen > maxRawHeader || h.rawBytes < headerLen || h.rawBytes > maxBlocks*blockBytes || n != h.blockCount(headerLen) || n*8 > int64(len(f.Rest)) {
		return nil, nil, 0, fmt.Errorf("%w: inconsistent sizes: %d blocks, segment length %d, header length %d", errSegment, n, h.rawBytes, headerLen)
	}
	off := 2 * size
	h.blocks = make([]block, n)
	for k := range h.blocks {
		h.blocks[k] = block{off, f.U32(), f.U32()}
		off += int64(h.blocks[k].length)
	}
	packed = f.Take(inFile)
	if got, err := s2.DecodedLen(packed); !f.Done() || err != nil || int64(got) != headerLen {
		return nil, nil, 0, fmt.Errorf("%w: the embedded header is malformed", errSegment)
	}
	return h, packed, size, nil
}

// compressedReader implements segmentReader for a compressed segment.
type compressedReader struct {
	*compressedHead
	f           disk.File
	bytes       int64
	damage      []string // descriptions of the corruption found so far
	loadedBlock int      // index of the block in buf, or -1 if none
	buf         []byte
	packed      []byte
}

// openCompressed reads the header of a compressed segment and returns a reader for it. It takes
// ownership of f and closes it on error.
func openCompressed(f disk.File) (*compressedReader, error) {
	c := &compressedReader{f: f, loadedBlock: -1}
	err := c.readHead()
	// Retry once, because a single bad read can affect both copies of the header.
	if errors.Is(err, errSegment) {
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
		b, err := readPrefix(c.f, make([]byte, n))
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

// findHead decodes the header from b, which holds the start of the file. It returns false if b
// contains no intact copy, or if more bytes are needed to check the second copy.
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

// Size implements segmentReader. It returns the uncompressed length of the segment.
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

// load decompresses block k into c.buf, or fills c.buf with zeros if the block is corrupt. It
// retries a bad read itself, because a caller that rereads would only get the cached block again.
func (c *compressedReader) load(k int) error {
	if c.loadedBlock == k {
		return nil
	}
	c.loadedBlock = -1
	f := c.blocks[k]
	length := c.blockLen(k)
	if cap(c.buf) < length {
		c.buf = make([]byte, length) // allocate only as much as needed, because blocks may be small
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
		c.damage = append(c.damage, fmt.Sprintf("compressed block %d at offset %d (%d bytes) is corrupt", k, f.off, f.length))
	}
	c.loadedBlock = k
	return nil
}

// unpack reads a block, decompresses it into c.buf and reports whether it is valid.
func (c *compressedReader) unpack(f block) (bool, error) {
	if int(f.length) > s2.MaxEncodedLen(blockBytes) {
		return false, nil
	}
	c.packed = append(c.packed[:0], make([]byte, f.length)...)
	if _, err := c.f.ReadAt(c.packed, f.off); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	got, err := s2.DecodedLen(c.packed)
	if crcOf(saltCRC(c.number), c.packed) != f.crc || err != nil || got != len(c.buf) {
		return false, nil
	}
	_, err = s2.Decode(c.buf, c.packed)
	return err == nil, nil
}

// segmentFile is an open segment file, which may be compressed.
type segmentFile struct {
	segmentReader
	file  *reopeningFile
	name  string
	tlx   bool
	bytes int64 // size of the file on disk
}

// suspend closes the file and frees its decompression buffers until the next read. Open may visit
// more segments than the process can have files open.
func (o *segmentFile) suspend() {
	o.file.suspend()
	if c, ok := o.segmentReader.(*compressedReader); ok {
		c.loadedBlock = -1
		c.buf = nil
		c.packed = nil
	}
}

// reopeningFile is a file that can be closed temporarily and is reopened by the next read.
type reopeningFile struct {
	disk.File // nil while the file is temporarily closed
	d         disk.Disk
	path      string
}

func (f *reopeningFile) suspend() {
	closeQuietly(f)
	f.File = nil
}

func (f *reopeningFile) resume() error {
	if f.File != nil {
		return nil
	}
	file, err := f.d.Open(f.path)
	if err != nil {
		return err
	}
	f.File = file
	return nil
}

// ReadAt implements segmentReader.
func (f *reopeningFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.resume(); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

// Size implements segmentReader.
func (f *reopeningFile) Size() (int64, error) {
	if err := f.resume(); err != nil {
		return 0, err
	}
	return f.File.Size()
}

// Close implements segmentReader.
func (f *reopeningFile) Close() error {
	if f.File == nil {
		return nil
	}
	return f.File.Close()
}

// openSegmentFile opens the plain or compressed file of a segment, and returns disk.ErrNotExist if
// neither exists. It tries the plain file first, which is safe during concurrent compression
// because the compressed file is in place before the plain one is removed.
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
			return nil, damagedf("%s: both copies of the header are corrupt (%v)", join(dir, name), err)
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
