package ocaml

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

// cabinetMagic begins a Tokyo Cabinet file.
const cabinetMagic = "ToKyO CaBiNeT\n"

// Offsets in the header of a Tokyo Cabinet file, and what stands there.
const (
	atKind      = 32
	atFlags     = 33
	atAlignment = 34 // links are offsets, shifted right by so many bits
	atOptions   = 36
	atBuckets   = 40 // their number; they follow the header
	atFileSize  = 56
	headerBytes = 256

	kindTree    = 1
	flagOpen    = 1
	flagFatal   = 2
	optionLarge = 1 // links have 8 bytes, not 4. All other options are compressions
)

// hashFile is the hash table in which Tokyo Cabinet keeps the pages of a B+tree. Each bucket links to a
// binary search tree of records:
//
//	0xc8 | second hash | left | right | padding u16 | key's length | value's length | key | value
type hashFile struct {
	name      string
	r         io.ReaderAt
	size      int64
	header    []byte
	linkBytes int
	order     binary.ByteOrder // little-endian, but for Debian's build of the library
}

const recordMagic = 0xc8

func openHashFile(name string, r io.ReaderAt, size int64) (*hashFile, error) {
	f := &hashFile{name: name, r: r, size: size, header: make([]byte, headerBytes), linkBytes: 4, order: binary.LittleEndian}
	if _, err := r.ReadAt(f.header, 0); err != nil {
		return nil, f.placeOf(0).unreadable("the header", err)
	}
	if binary.BigEndian.Uint64(f.header[atBuckets:]) < f.field(atBuckets) {
		f.order = binary.BigEndian
	}
	if f.header[atOptions]&optionLarge != 0 {
		f.linkBytes = 8
	}
	switch {
	case f.header[atKind] != kindTree || f.header[atOptions]&^optionLarge != 0:
		return nil, f.placeOf(atKind).damage("it is a Tokyo Cabinet file, but no B+tree without compression")
	case f.header[atFlags]&flagFatal != 0:
		return nil, f.placeOf(atFlags).damage("Tokyo Cabinet has marked it as broken")
	case f.field(atFileSize) > uint64(size):
		return nil, f.placeOf(size).damage("it ends here, and should have %d bytes", f.field(atFileSize))
	case f.field(atBuckets) == 0 || f.field(atBuckets) > uint64(size):
		return nil, f.placeOf(atBuckets).damage("it can't have %d buckets", f.field(atBuckets))
	}
	return f, nil
}

func (f *hashFile) placeOf(offset int64) Place { return Place{File: f.name, Offset: offset} }

func (f *hashFile) field(offset int) uint64 { return f.order.Uint64(f.header[offset:]) }

// maxChain bounds a search, which damaged links could lead in a circle.
const maxChain = 1 << 16

// find returns a reader of the value of a record.
func (f *hashFile) find(key string) (*fieldReader, error) {
	bucket, hash := f.hashes(key)
	r := f.readerAt(headerBytes+int64(bucket)*int64(f.linkBytes), int64(f.linkBytes))
	offset := f.link(r)
	for steps := 0; offset != 0 && r.err == nil && steps < maxChain; steps++ {
		r = f.readerAt(offset, f.size)
		if magic := r.byte(); magic != recordMagic && r.err == nil {
			return nil, r.place.damage("a link leads here, and no record begins here")
		}
		ownHash := r.byte()
		left := f.link(r)
		right := f.link(r)
		_ = r.bytes(2)
		keyLength, valueLength := r.number(), r.number()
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
		return nil, r.place.unreadable("a record", r.err)
	}
	return nil, r.place.damage("the search for page %s ends here", key)
}

// maxPageKey is more than the key of any page has, in bytes.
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
	return &fieldReader{place: f.placeOf(offset), in: bufio.NewReader(io.NewSectionReader(f.r, offset, min(length, f.size-offset))), left: uint64(length)}
}

// fieldReader reads fields from a part of the file. After an error it gives zeros.
type fieldReader struct {
	place Place // where the part begins
	in    *bufio.Reader
	left  uint64 // bytes
	err   error
}

var errLength = errors.New("a length is impossible")

func (r *fieldReader) more() bool { return r.err == nil && r.left > 0 }

// reserve reports whether n bytes more may be read.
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

// number reads digits of base 128, the lowest first. All but the last have their bits inverted.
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
