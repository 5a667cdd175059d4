package core

import (
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/core/le"
)

// decoder extends le.Reader with methods that decode the types of this package.
type decoder struct{ le.Reader }

func newDecoder(b []byte) decoder { return decoder{le.Reader{Rest: b}} }

// Bool reads a byte that appendBool has written. Unlike le.Reader.Bool, it fails on any value other
// than 0 and 1, so that a decoded value encodes to the same bytes again.
func (d *decoder) Bool() bool {
	b := d.U8()
	if b > 1 {
		d.Failed = true
	}
	return b == 1
}

func (d *decoder) incarnation() (i Incarnation) {
	copy(i[:], d.Take(len(i)))
	return i
}

func (d *decoder) ballot() Ballot {
	return Ballot{Round: d.U64(), Member: MemberID(d.U32())}
}

func (d *decoder) value() Value {
	n := d.U32()
	if n > MaxValueBytes {
		d.Failed = true
		return nil
	}
	return Value(d.Take(int(n)))
}

func appendBallot(dst []byte, b Ballot) []byte {
	dst = binary.LittleEndian.AppendUint64(dst, b.Round)
	return binary.LittleEndian.AppendUint32(dst, uint32(b.Member))
}

func appendValue(dst []byte, v Value) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(v)))
	return append(dst, v...)
}
