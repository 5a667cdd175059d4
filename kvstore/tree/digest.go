package tree

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math/bits"
)

// Digest is a checksum of a set of entries: the sum of their hashes, modulo 2^128. It does not
// depend on the order in which the entries were added or removed. The empty set has the zero
// Digest.
type Digest struct{ Hi, Lo uint64 }

// Add returns the digest of the union of two disjoint sets of entries.
func (d Digest) Add(e Digest) Digest {
	lo, carry := bits.Add64(d.Lo, e.Lo, 0)
	hi, _ := bits.Add64(d.Hi, e.Hi, carry)
	return Digest{Hi: hi, Lo: lo}
}

// Sub returns the digest that results from removing the subset with digest e from the set with
// digest d.
func (d Digest) Sub(e Digest) Digest {
	lo, borrow := bits.Sub64(d.Lo, e.Lo, 0)
	hi, _ := bits.Sub64(d.Hi, e.Hi, borrow)
	return Digest{Hi: hi, Lo: lo}
}

// String returns the digest as 32 hexadecimal digits.
func (d Digest) String() string { return fmt.Sprintf("%016x%016x", d.Hi, d.Lo) }

// EntryDigest returns the hash of one entry: the first 16 bytes of the SHA-256 of the key length
// (u64), the key and the value. Including the length distinguishes (ab, c) from (a, bc). The
// scratch buffer may be nil. It is overwritten, and returned for reuse in the next call.
func EntryDigest(scratch []byte, key string, value []byte) (Digest, []byte) {
	return entryDigest(scratch, key, value)
}

func entryDigest[K string | []byte](scratch []byte, key K, value []byte) (Digest, []byte) {
	scratch = binary.LittleEndian.AppendUint64(scratch[:0], uint64(len(key)))
	scratch = append(append(scratch, key...), value...)
	sum := sha256.Sum256(scratch)
	if cap(scratch) > maxScratch {
		scratch = nil
	}
	return truncatedHash(sum), scratch
}

func truncatedHash(sum [sha256.Size]byte) Digest {
	return Digest{Hi: le.Uint64(sum[8:]), Lo: le.Uint64(sum[:])}
}

func (d Digest) append(b []byte) []byte { return le.AppendUint64(le.AppendUint64(b, d.Hi), d.Lo) }

func getDigest(b []byte) Digest { return Digest{Hi: le.Uint64(b), Lo: le.Uint64(b[8:])} }

// maxScratch is the maximum size of a scratch buffer that is kept for reuse, in bytes.
const maxScratch = 64 << 10
