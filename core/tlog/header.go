package tlog

import (
	"bytes"
	"fmt"
)

// headerFormat is how ID and the headers of segments begin:
//
//	magic 8 | version u32 | CRC32C of all from +16 on u32 | +16 length u32 | fields …
//
// Later versions begin like this as well, so that a damaged version is told from a newer
// format.
type headerFormat struct {
	magic          string
	version        uint32
	minLen, maxLen uint32 // the least and the greatest length, in bytes
	errInvalid     error  // wrapped by the errors for bytes that are no such header
}

// preambleLen is the length of magic, version, checksum and length together.
const preambleLen = 20

// begin returns the preamble, with checksum and length still zero, in a buffer of two pages.
func (h headerFormat) begin() []byte {
	b := endian.AppendUint32(append(make([]byte, 0, 2*pageBytes), h.magic...), h.version)
	return append(b, make([]byte, preambleLen-len(b))...)
}

// end fills in length and checksum, and pads.
func (h headerFormat) end(b []byte) []byte {
	endian.PutUint32(b[16:], uint32(len(b)))
	endian.PutUint32(b[12:], crcOf(0, b[16:]))
	return pad(b)
}

// withSecondCopy appends the second copy to the first. They differ in the first field, which is
// the number of the copy, and so in the checksum.
func (h headerFormat) withSecondCopy(one []byte) []byte {
	both := append(one, one...)
	two := both[len(one):]
	two[preambleLen] = 2
	endian.PutUint32(two[12:], crcOf(0, two[16:endian.Uint32(two[16:])]))
	return both
}

// isSecondCopy reports whether two begins with an intact second copy of the intact header one.
func (h headerFormat) isSecondCopy(one, two []byte) bool {
	f, length, version, err := h.open(two)
	return err == nil && version == endian.Uint32(one[8:]) && f.copyNumber(2) == nil &&
		length == endian.Uint32(one[16:]) && len(two) >= len(one) && bytes.Equal(f.Rest, one[preambleLen+1:length]) &&
		allZero(two[length:len(one)])
}

// open checks the beginning of b, and returns the fields, the length of the whole,
// and its version.
func (h headerFormat) open(b []byte) (f decoder, length, version uint32, err error) {
	f = newDecoder(b)
	magic, version, crc, length := f.Take(8), f.U32(), f.U32(), f.U32()
	switch {
	case f.Failed || string(magic) != h.magic:
		return f, 0, 0, h.errInvalid
	case version > h.version && (int64(length) > int64(len(b)) || length >= preambleLen && crcOf(0, b[16:length]) == crc):
		return f, 0, 0, fmt.Errorf("%w: version %d", errNewerSegment, version)
	case length < h.minLen || length > h.maxLen || int(length) > len(b):
		return f, 0, 0, fmt.Errorf("%w: %d bytes", h.errInvalid, length)
	case version == 0 || version > h.version || crcOf(0, b[16:length]) != crc:
		return f, 0, 0, fmt.Errorf("%w: checksum", h.errInvalid)
	}
	return newDecoder(b[preambleLen:length]), length, version, nil
}

// copyNumber reads which of the two copies this is.
func (f *decoder) copyNumber(which byte) error {
	if got := f.U8(); got != which {
		return fmt.Errorf("%w: copy %d where copy %d belongs", errSegment, got, which)
	}
	return nil
}
