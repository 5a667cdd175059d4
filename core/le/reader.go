// Package le reads little-endian fields from bytes that may be damaged or hostile. Messages,
// log records and the explorer's states are all read by it.
//
//	bytes ──> Reader.U32, Take, Text, … ──> fields, and one look at Failed at the end
package le

import "encoding/binary"

// Reader consumes Rest. The first field that is not there sets Failed, and every later read
// gives zeros, so a caller checks once. It never panics.
type Reader struct {
	Rest   []byte // not read yet
	Failed bool   // a caller may set it too, for a field that makes no sense
}

// Done reports whether every field was there, and nothing is left.
func (r *Reader) Done() bool { return !r.Failed && len(r.Rest) == 0 }

// Take returns the next n bytes without copying them; nil if there are fewer.
func (r *Reader) Take(n int) []byte {
	if r.Failed || n < 0 || n > len(r.Rest) {
		r.Failed = true
		return nil
	}
	p := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return p
}

// U8 reads one byte.
func (r *Reader) U8() byte {
	if p := r.Take(1); p != nil {
		return p[0]
	}
	return 0
}

// U16 reads two bytes.
func (r *Reader) U16() uint16 {
	if p := r.Take(2); p != nil {
		return binary.LittleEndian.Uint16(p)
	}
	return 0
}

// U32 reads four bytes.
func (r *Reader) U32() uint32 {
	if p := r.Take(4); p != nil {
		return binary.LittleEndian.Uint32(p)
	}
	return 0
}

// U64 reads eight bytes.
func (r *Reader) U64() uint64 {
	if p := r.Take(8); p != nil {
		return binary.LittleEndian.Uint64(p)
	}
	return 0
}

// Bool reads one byte; any but 0 is true.
func (r *Reader) Bool() bool { return r.U8() != 0 }

// Text reads a length of two bytes, and a string of as many.
func (r *Reader) Text() string { return string(r.Take(int(r.U16()))) }
