package ocaml

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

// cabinetMagic is the signature at the start of a Tokyo Cabinet file.
const cabinetMagic = "ToKyO CaBiNeT\n"

// Field offsets and flag values in the header of a Tokyo Cabinet file.
const (
	atKind  = 32
	atFlags = 33
	// atAlignment is the offset of the alignment field. A link is shifted left by that many bits to
	// get a file offset.
	atAlignment = 34
	atOptions   = 36
	atBuckets   = 40 // offset of the number of hash buckets
	atFileSize  = 56
	headerBytes = 256

	kindTree  = 1
	flagOpen  = 1
	flagFatal = 2
	// optionLarge selects 8-byte links instead of 4-byte links. All other option bits enable
	// compression.
	optionLarge = 1
)

// hashFile is the on-disk hash table in which Tokyo Cabinet stores the pages of a B+tree. Each
// bucket links to a binary search tree of records with this layout:
//
//	0xc8 | second hash | left | right | padding u16 | key length | value length | key | value
type hashFile struct {
	name      string
	r         io.ReaderAt
	size      int64
	header    []byte
	linkBytes int
	order     binary.ByteOrder // little-endian, except in files written by Debian's library
}

const recordMagic = 0xc8

func openHashFile(name string, r io.ReaderAt, size int64) (*hashFile, error) {
	f := &hashFile{name: name, r: r, size: size, header: make([]byte, headerBytes), linkBytes: 4, order: binary.LittleEndian}
	if _, err := r.ReadAt(f.header, 0); err != nil {
		return nil, f.positionAt(0).unreadable("the header", err)
	}
	if binary.BigEndian.Uint64(f.header[atBuckets:]) < f.field(atBuckets) {
		f.order = binary.BigEndian
	}
	if f.header[atOptions]&optionLarge != 0 {
		f.linkBytes = 8
	}
	switch {
	case f.header[atKind] != kindTree || f.header[atOptions]&^optionLarge != 0:
		return nil, f.positionAt(atKind).corrupt("the Tokyo Cabinet file is not an uncompressed B+tree")
	case f.header[atFlags]&flagFatal != 0:
		return nil, f.positionAt(atFlags).corrupt("Tokyo Cabinet has marked the file as corrupt")
	case f.field(atFileSize) > uint64(size):
		return nil, f.positionAt(size).corrupt("the file ends here, but its header specifies %d bytes", f.field(atFileSize))
	case f.field(atBuckets) == 0 || f.field(atBuckets) > uint64(size):
		return nil, f.positionAt(atBuckets).corrupt("invalid bucket count %d", f.field(atBuckets))
	}
	return f, nil
}

func (f *hashFile) positionAt(offset int64) Position { return Position{File: f.name, Offset: offset} }

func (f *hashFile) field(offset int) uint64 { return f.order.Uint64(f.header[offset:]) }

// maxChain limits the number of records visited in one search, because corrupt links could form a
// cycle.
const maxChain = 1 << 16

// find looks up the record with the given key and returns a reader for its value.
func (f *hashFile) find(key string) (*fieldReader, error) {
	bucket, hash := f.hashes(key)
	r := f.readerAt(headerBytes+int64(bucket)*int64(f.linkBytes), int64(f.linkBytes))
	offset := f.link(r)
	for steps := 0; offset != 0 && r.err == nil && steps < maxChain; steps++ {
		r = f.readerAt(offset, f.size)
		if magic := r.byte(); magic != recordMagic && r.err == nil {
			return nil, r.pos.corrupt("a link points to this offset, but no record starts here")
		}
		ownHash := r.byte()
		left := f.link(r)
		right := f.link(r)
		_ = r.bytes(2)
		keyLength := r.number()
		valueLength := r.number()
		own := r.bytes(min(keyLength, maxPageKey))
		switch order := cmp.Or(cmp.Compare(hash, ownHash), len(key)-len(own), strings.Compare(key, string(own))); {
		case order > 0:
			offset = left
		case order < 0:
			offset = right
		default:
			r.left = valueLength
			return r, nil
		}
	}
	if r.err != nil {
		return nil, r.pos.unreadable("a record", r.err)
	}
	return nil, r.pos.corrupt("page %s not found", key)
}

// maxPageKey is an upper bound on the length of a page key in bytes.
const maxPageKey = 32

func (f *hashFile) hashes(key string) (bucket uint64, second byte) {
	bucket = 19780211
	second = 751 % 256
	for k := range len(key) {
		bucket = bucket*37 + uint64(key[k])
		second = second*31 ^ key[len(key)-1-k]
	}
	return bucket % f.field(atBuckets), second
}

func (f *hashFile) link(r *fieldReader) int64 {
	var link uint64
	switch b := r.bytes(uint64(f.linkBytes)); len(b) {
	case 4:
		link = uint64(f.order.Uint32(b))
	case 8:
		link = f.order.Uint64(b)
	}
	return int64(min(link<<f.header[atAlignment], uint64(f.size)))
}

func (f *hashFile) readerAt(offset, length int64) *fieldReader {
	return &fieldReader{pos: f.positionAt(offset), in: bufio.NewReader(io.NewSectionReader(f.r, offset, min(length, f.size-offset))), left: uint64(length)}
}

// fieldReader decodes fields from a region of the file. After the first error, all reads return
// zero values.
type fieldReader struct {
	pos  Position // start of the region
	in   *bufio.Reader
	left uint64 // bytes remaining in the region
	err  error
}

var errLength = errors.New("invalid length")

func (r *fieldReader) more() bool { return r.err == nil && r.left > 0 }

// reserve deducts n bytes from the region and reports whether they can be read.
func (r *fieldReader) reserve(n uint64) bool {
	if r.err == nil && (n > r.left || n > MaxEntryBytes) {
		r.err = errLength
	}
	r.left -= n
	return r.err == nil
}

func (r *fieldReader) bytes(n uint64) (b []byte) {
	if r.reserve(n) {
		b, r.err = readBytes(r.in, int(n))
	}
	return b
}

func (r *fieldReader) byte() (b byte) {
	if r.reserve(1) {
		b, r.err = r.in.ReadByte()
	}
	return b
}

// number reads a variable-length integer in base 128, least significant digit first. All digits
// except the last are stored with their bits inverted.
func (r *fieldReader) number() (number uint64) {
	for shift := 0; shift < 64; shift += 7 {
		digit := uint64(r.byte())
		if digit < 0x80 {
			return number | digit<<shift
		}
		number |= (digit ^ 0xff) << shift
	}
	r.err = errLength
	return 0
}
