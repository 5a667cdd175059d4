package tlog

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/le"
)

// pageBytes is the unit of the files, in bytes: batches and headers begin at its
// multiples, so no sector ever holds parts of two of them.
const pageBytes = 4096

// Everything in the files is little endian. Strings are a u16 length and bytes.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// salted returns the CRC32C to begin with: that of the salt's eight bytes. So
// stale bytes of another segment, whatever its number, don't pass.
func salted(salt uint64) uint32 {
	crc := ^uint32(0)
	for range 8 { // byte by byte: so few are not worth a slice, and it is asked for at every page
		crc = castagnoli[byte(crc)^byte(salt)] ^ crc>>8
		salt >>= 8
	}
	return ^crc
}

func crcOf(begin uint32, b []byte) uint32 { return crc32.Update(begin, castagnoli, b) }

// padded returns n rounded up to whole pages.
func padded(n int64) int64 { return (n + pageBytes - 1) / pageBytes * pageBytes }

// pad appends zeros up to a whole page.
func pad(b []byte) []byte {
	n := int(padded(int64(len(b)))) - len(b)
	return append(b, zeros[:n]...)
}

var zeros [64 << 10]byte

func allZero(b []byte) bool {
	for len(b) > 0 {
		n := min(len(b), len(zeros))
		if !bytes.Equal(b[:n], zeros[:n]) {
			return false
		}
		b = b[n:]
	}
	return true
}

// decoder adds the types of the log's formats to a byte reader.
type decoder struct{ le.Reader }

func newDecoder(b []byte) decoder { return decoder{le.Reader{Rest: b}} }

func (f *decoder) incarnation() (i core.Incarnation) {
	copy(i[:], f.Take(len(i)))
	return i
}

func (f *decoder) ballot() core.Ballot {
	return core.Ballot{Round: f.U64(), Member: core.MemberID(f.U32())}
}

func (f *decoder) hardState() core.HardState {
	return core.HardState{Promised: f.ballot(), Commit: core.Instance(f.U64()),
		LongestLease: time.Duration(f.U64())}
}

var endian = binary.LittleEndian

func appendStr(dst []byte, s string) []byte {
	return append(endian.AppendUint16(dst, uint16(len(s))), s...)
}

func appendBallot(dst []byte, b core.Ballot) []byte {
	return endian.AppendUint32(endian.AppendUint64(dst, b.Round), uint32(b.Member))
}

func appendHardState(dst []byte, s core.HardState) []byte {
	dst = appendBallot(dst, s.Promised)
	dst = endian.AppendUint64(dst, uint64(s.Commit))
	return endian.AppendUint64(dst, uint64(s.LongestLease))
}

// saneState reports whether a decoded state is one that we could have written.
func saneState(s core.HardState) bool {
	return s.Commit <= maxInstance && s.LongestLease >= 0
}
