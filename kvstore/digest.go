package kvstore

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/zeebo/xxh3"
)

// Digest is a content digest: the sum, modulo 2^128, of the hashes of all entries. The digest of an
// empty store is zero.
type Digest = tree.Digest

// contentSum returns the content digest in the form that nodes exchange. It hashes the key count,
// the digest d of the native keys, and the remaining state in rest. The remaining state is the key
// count and digest of the MVCC tree, if any, followed by the encoded access policy, if any.
func contentSum(keys uint64, d Digest, rest []byte) [16]byte {
	sum := sha256.Sum256(append(appendTotals(nil, tree.Totals{Keys: keys, Sum: d}), rest...))
	return [16]byte(sum[:16])
}

// totalsBytes is the encoded size of a tree.Totals.
const totalsBytes = 3 * 8

func appendTotals(b []byte, t tree.Totals) []byte {
	le := binary.LittleEndian
	return le.AppendUint64(le.AppendUint64(le.AppendUint64(b, t.Keys), t.Sum.Hi), t.Sum.Lo)
}

func readTotals(b []byte) tree.Totals {
	le := binary.LittleEndian
	return tree.Totals{Keys: le.Uint64(b), Sum: Digest{Hi: le.Uint64(b[8:]), Lo: le.Uint64(b[16:])}}
}

// contentDigest returns the content digest of a checkpoint.
func contentDigest(root *tree.Root) core.Digest {
	m := root.Meta()
	rest := m.Extra
	if m.TwoTrees {
		rest = append(appendTotals(nil, root.Second().Totals()), m.Extra...)
	}
	return core.Digest{Instance: m.Applied, Kind: core.DigestContent, Sum: contentSum(root.Keys(), root.Sum(), rest)}
}

// FastHashSince is the first protocol version in which updates, large MVCC values and backups are hashed with XXH3.
// See "Hash functions" in DESIGN.md.
const FastHashSince = 8

// usesFastHash reports whether the next instance is hashed by the rules of FastHashSince. The version comes from
// the log, so every replica and every replay changes its rules at the same instance.
func (s *Store) usesFastHash() bool { return s.setting.Version >= FastHashSince }

// chainBuffer is the number of bytes that are buffered before they are hashed. A larger buffer does
// not improve performance.
const chainBuffer = 8 << 10

// Chain is a value of the apply chain, the running hash of all applied instances and their results.
type Chain [sha256.Size]byte

// String returns the full hash in hexadecimal.
func (c Chain) String() string { return hex.EncodeToString(c[:]) }

// digest converts the running hash c, taken after instance i, to the form that nodes exchange.
func (c Chain) digest(i core.Instance) core.Digest {
	return core.Digest{Instance: i, Kind: core.DigestChain, Sum: [16]byte(c[:16])}
}

// chainHasher computes the apply chain, the running hash of all applied instances and their
// results. For each instance, the new value is the SHA-256 of
//
//	previous chain, instance u64, count u32, then per update
//	length u32, encoded update, code u32, length u32, message,
//	0 u8 | 1 u8 and the length of the value u32, count u64
//
// with little-endian numbers. A control entry or a malformed batch has count 0, followed by its
// length as u32 and its value. From protocol version 8 on, the 16 bytes of its XXH3 hash take the place
// of the length and the bytes of each update.
//
// Only the length of a result's value is hashed, because a short update can return a large value.
// The content digests cover the bytes of such values.
//
// The message is hashed as the empty string for an authorization failure, and for a failed user
// change, feature change or MVCC update. For an executed MVCC update, the result of
// summaryOf is hashed.
type chainHasher struct {
	value Chain
	hash  hash.Hash
	buf   []byte // bytes that have not been hashed yet
	fast  bool   // see Store.usesFastHash
}

func newChainHasher() chainHasher { return chainHasher{hash: sha256.New()} }

func (c *chainHasher) begin(i core.Instance, updates int) {
	c.hash.Reset()
	if c.buf == nil { // allocated lazily, because many stores are only opened for reading
		c.buf = make([]byte, 0, chainBuffer)
	}
	c.buf = append(c.buf[:0], c.value[:]...)
	c.buf = binary.LittleEndian.AppendUint64(c.buf, uint64(i))
	c.buf = binary.LittleEndian.AppendUint32(c.buf, uint32(updates))
}

// hashUpdate hashes an update and its outcome.
func (c *chainHasher) hashUpdate(update []byte, o *outcome) {
	if c.fast {
		sum := xxh3.Hash128(update).Bytes()
		c.buf = append(c.buf, sum[:]...)
	} else {
		c.hashBytes(update)
	}
	c.buf = binary.LittleEndian.AppendUint32(c.buf, uint32(o.Code))
	if o.textUnchained {
		c.hashBytes(nil)
	} else {
		c.hashBytes([]byte(o.Message))
	}
	if o.some {
		c.buf = binary.LittleEndian.AppendUint32(append(c.buf, 1), uint32(o.value.Len()))
	} else {
		c.buf = append(c.buf, 0)
	}
	c.buf = binary.LittleEndian.AppendUint64(c.buf, uint64(o.Count))
}

// hashBytes hashes b, preceded by its length. A large b bypasses the buffer. The buffer always
// keeps enough free space for the fixed-size fields that are appended between two calls.
func (c *chainHasher) hashBytes(b []byte) {
	c.buf = binary.LittleEndian.AppendUint32(c.buf, uint32(len(b)))
	if len(c.buf)+len(b)+48 <= cap(c.buf) {
		c.buf = append(c.buf, b...)
		return
	}
	c.hash.Write(c.buf)
	c.hash.Write(b)
	c.buf = c.buf[:0]
}

func (c *chainHasher) end() {
	c.hash.Write(c.buf)
	c.hash.Sum(c.value[:0])
}
