package tree

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/zeebo/xxh3"
)

// A split value is a value in the second tree that is longer than MaxInlineValue and has this form:
//
//	0 u8 | n u8 | head of n bytes, at most MaxHead | body
//
// The byte n may also have the bit FastHashFlag, which selects the function that hashes the value.
//
// In a file with Meta.Packed, the leaf holds a copy of the first 2+n bytes, so Value.Head needs no
// read. A split value also has its own rule for the entry digest (see SecondEntryDigest), which lets
// a checkpoint move it to another key without reading it (see Edit.Source). Neither shortcut applies
// to a key that is longer than 512 bytes.
//
// Whether a value is split, and how it is hashed, depends only on its bytes. It must not depend on how the
// value is stored, because nodes compare their digests and convert their files at different times.
const (
	// MaxInlineValue is the length, in bytes, above which a value is never stored in a leaf.
	MaxInlineValue = maxInlineEntry
	// MaxHead is the maximum length of the head of a split value, in bytes.
	MaxHead = 64
	// FastHashFlag marks a split value that is hashed with XXH3 instead of SHA-256. Releases before protocol
	// version 8 do not recognize such a value as split, and would compute another digest for it.
	FastHashFlag = 0x80

	headPrefix = 2 // the zero byte and the length
)

// headLen returns the length of the head at the start of b, including its prefix, or -1 if b does
// not start with a head.
func headLen(b []byte) int {
	if len(b) < headPrefix || b[0] != 0 {
		return -1
	}
	n := int(b[1] &^ FastHashFlag)
	if n > MaxHead || len(b) < headPrefix+n {
		return -1
	}
	return headPrefix + n
}

// isSplit reports whether a value of the second tree is a split value.
func isSplit(value []byte) bool { return len(value) > MaxInlineValue && headLen(value) > 0 }

// SecondEntryDigest is like EntryDigest for an entry of the second tree. The two differ only for a
// split value, whose entry digest covers the hash of the value instead of the value itself.
func SecondEntryDigest(scratch []byte, key string, value []byte) (Digest, []byte) {
	if !isSplit(value) {
		return entryDigest(scratch, key, value)
	}
	return splitDigest(scratch, key, valueHash(value))
}

// digestFunc returns the function that computes the entry digests of the first or second tree.
func digestFunc(inSecond bool) func(scratch []byte, key string, value []byte) (Digest, []byte) {
	if inSecond {
		return SecondEntryDigest
	}
	return EntryDigest
}

// valueHash returns the hash of a split value.
func valueHash(value []byte) Digest {
	if value[1]&FastHashFlag != 0 {
		return Digest(xxh3.Hash128(value))
	}
	return truncatedHash(sha256.Sum256(value))
}

// splitFlag is set in the key length that splitDigest hashes, so that its input differs from that of
// every ordinary entry.
const splitFlag = 1 << 63

// splitDigest returns the digest of an entry whose split value has the given hash.
func splitDigest[K string | []byte](scratch []byte, key K, hash Digest) (Digest, []byte) {
	scratch = binary.LittleEndian.AppendUint64(scratch[:0], uint64(len(key))|splitFlag)
	scratch = hash.append(append(scratch, key...))
	return truncatedHash(sha256.Sum256(scratch)), scratch
}
