// Package le decodes little-endian fields from input that may be corrupt or malicious. It is used
// for messages, log records and the states of the state-space explorer. It also encodes the fields for
// which package encoding/binary has no function.
//
//	bytes ──> Reader.U32, Take, Text, … ──> fields (check Failed once at the end)
package le

import "encoding/binary"

// Reader decodes fields from the front of Rest. If the input is too short for a field, Failed is
// set, and that read and all later reads return zero values. The caller therefore needs to check
// for failure only once, at the end. Reader never panics.
type Reader struct {
	Rest []byte // unread input
	// Failed is set when a read runs past the end of the input. The caller may also set it to
	// reject an invalid field.
	Failed bool
}

// Done reports whether all reads succeeded and the input has been fully consumed.
func (r *Reader) Done() bool { return !r.Failed && len(r.Rest) == 0 }

// Take returns the next n bytes without copying them. If fewer than n bytes remain, it sets Failed
// and returns nil.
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

// U16 reads a little-endian uint16.
func (r *Reader) U16() uint16 {
	if p := r.Take(2); p != nil {
		return binary.LittleEndian.Uint16(p)
	}
	return 0
}

// U32 reads a little-endian uint32.
func (r *Reader) U32() uint32 {
	if p := r.Take(4); p != nil {
		return binary.LittleEndian.Uint32(p)
	}
	return 0
}

// U64 reads a little-endian uint64.
func (r *Reader) U64() uint64 {
	if p := r.Take(8); p != nil {
		return binary.LittleEndian.Uint64(p)
	}
	return 0
}

// Bool reads one byte and reports whether it is nonzero.
func (r *Reader) Bool() bool { return r.U8() != 0 }

// Text reads a string that is prefixed with its length as a uint16.
func (r *Reader) Text() string { return string(r.Take(int(r.U16()))) }
