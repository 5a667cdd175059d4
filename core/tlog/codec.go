package tlog

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/le"
)

// pageBytes is the alignment of batches and headers in a file. It ensures that no two of them share
// a disk sector.
const pageBytes = 4096

// All integers on disk are little-endian. Strings are stored as a u16 length followed by the bytes.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// saltCRC returns the CRC32C of the salt's eight bytes, which seeds the checksums in a segment.
// Stale data from another segment therefore fails verification, even if that segment had the same
// number.
func saltCRC(salt uint64) uint32 {
	crc := ^uint32(0)
	// Process the salt byte by byte to avoid allocating a slice, because scans call this function
	// for every page.
	for range 8 {
		crc = castagnoli[byte(crc)^byte(salt)] ^ crc>>8
		salt >>= 8
	}
	return ^crc
}

func crcOf(begin uint32, b []byte) uint32 { return crc32.Update(begin, castagnoli, b) }

// padded returns n rounded up to a multiple of the page size.
func padded(n int64) int64 { return (n + pageBytes - 1) / pageBytes * pageBytes }

// pad appends zeros to b up to the next page boundary.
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

// decoder extends le.Reader with methods for the types used in the log's file formats.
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

func appendBallot(dst []byte, b core.Ballot) []byte {
	return endian.AppendUint32(endian.AppendUint64(dst, b.Round), uint32(b.Member))
}

func appendHardState(dst []byte, s core.HardState) []byte {
	dst = appendBallot(dst, s.Promised)
	dst = endian.AppendUint64(dst, uint64(s.Commit))
	return endian.AppendUint64(dst, uint64(s.LongestLease))
}

// validState reports whether the fields of a decoded hard state are within range.
func validState(s core.HardState) bool {
	return s.Commit <= maxInstance && s.LongestLease >= 0
}
