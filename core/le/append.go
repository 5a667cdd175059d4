package le

import "encoding/binary"

// AppendBool appends the byte 1 if v is true, and 0 otherwise.
func AppendBool(dst []byte, v bool) []byte {
	if v {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// AppendText appends the encoding that Reader.Text reads: a u16 length and the bytes of s. The caller must
// ensure that the length fits.
func AppendText(dst []byte, s string) []byte {
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(s)))
	return append(dst, s...)
}
