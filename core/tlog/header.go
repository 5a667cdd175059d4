package tlog

import (
	"bytes"
	"fmt"
)

// headerFormat describes the preamble shared by the ID file and the headers of plain and compressed
// segments:
//
//	offset  size  field
//	     0     8  magic
//	     8     4  format version
//	    12     4  CRC32C of bytes 16..H-1
//	    16     4  H, the length of the header
//
// Future versions must keep this preamble, so that a corrupt version field can be distinguished
// from a newer format.
type headerFormat struct {
	magic           string
	oldest, version uint32 // lowest and highest format version
	minLen, maxLen  uint32 // bounds on the header length, in bytes
	errInvalid      error  // wrapped by the errors returned for an invalid header
}

// preambleLen is the combined size of the magic, version, checksum and length fields.
const preambleLen = 20

// begin returns a new buffer that contains the preamble. The checksum and length are left zero for
// end to fill in.
func (h headerFormat) begin() []byte {
	b := endian.AppendUint32(append(make([]byte, 0, 2*pageBytes), h.magic...), h.version)
	return append(b, make([]byte, preambleLen-len(b))...)
}

// end fills in the length and checksum of the header in b and pads it to a page boundary.
func (h headerFormat) end(b []byte) []byte {
	endian.PutUint32(b[16:], uint32(len(b)))
	endian.PutUint32(b[12:], crcOf(0, b[16:]))
	return pad(b)
}

// withSecondCopy appends a second copy to an encoded header. The copies differ only in the copy
// number, which is the first field, and in the checksum.
func (h headerFormat) withSecondCopy(one []byte) []byte {
	both := append(one, one...)
	two := both[len(one):]
	two[preambleLen] = 2
	endian.PutUint32(two[12:], crcOf(0, two[16:endian.Uint32(two[16:])]))
	return both
}

// isSecondCopy reports whether the buffer two starts with a valid second copy of a header. The
// buffer one must hold the valid first copy.
func (h headerFormat) isSecondCopy(one, two []byte) bool {
	f, length, version, err := h.open(two)
	return err == nil && version == endian.Uint32(one[8:]) && f.copyNumber(2) == nil &&
		length == endian.Uint32(one[16:]) && len(two) >= len(one) && bytes.Equal(f.Rest, one[preambleLen+1:length]) &&
		allZero(two[length:len(one)])
}

// open validates the header at the start of b. It returns a decoder for the fields after the
// preamble, the total header length and the format version.
func (h headerFormat) open(b []byte) (f decoder, length, version uint32, err error) {
	f = newDecoder(b)
	magic, version, crc, length := f.Take(8), f.U32(), f.U32(), f.U32()
	switch {
	case f.Failed || string(magic) != h.magic:
		return f, 0, 0, h.errInvalid
	case version > h.version && (int64(length) > int64(len(b)) || length >= preambleLen && crcOf(0, b[16:length]) == crc):
		return f, 0, 0, fmt.Errorf("%w: version %d", errNewerSegment, version)
	case length < h.minLen || length > h.maxLen || int(length) > len(b):
		return f, 0, 0, fmt.Errorf("%w: invalid length %d", h.errInvalid, length)
	case version < h.oldest || version > h.version || crcOf(0, b[16:length]) != crc:
		return f, 0, 0, fmt.Errorf("%w: checksum mismatch", h.errInvalid)
	}
	return newDecoder(b[preambleLen:length]), length, version, nil
}

// copyNumber decodes the field that identifies the first or second copy of a header. It returns an
// error if the value is not the expected one.
func (f *decoder) copyNumber(which byte) error {
	if got := f.U8(); got != which {
		return fmt.Errorf("%w: found copy %d, expected copy %d", errSegment, got, which)
	}
	return nil
}
