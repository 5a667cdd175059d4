package kvstore

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"hash"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Digest is the content digest: the sum, modulo 2^128, of a hash per entry. The
// empty content has the zero Digest.
type Digest = tree.Digest

// contentSum is the content digest as nodes exchange it: a hash of the number of keys, of d, and
// of the rest: the totals of the second tree, if there is one, and the encoded policy, if there are users.
func contentSum(keys uint64, d Digest, rest []byte) [16]byte {
	sum := sha256.Sum256(append(appendTotals(nil, tree.Totals{Keys: keys, Sum: d}), rest...))
	return [16]byte(sum[:16])
}

// totalsBytes is the length of what appendTotals appends.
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

// maxScratch is the largest buffer that is kept between uses, in bytes.
const maxScratch = 64 << 10

// chainBuffer is how many bytes are buffered before they are hashed. A larger buffer is no
// faster.
const chainBuffer = 8 << 10

// Chain is the apply chain after some instance.
type Chain [sha256.Size]byte

// String prints all of it in hex.
func (c Chain) String() string { return hex.EncodeToString(c[:]) }

// digest returns the chain after instance i in the form that nodes exchange.
func (c Chain) digest(i core.Instance) core.Digest {
	return core.Digest{Instance: i, Kind: core.DigestChain, Sum: [16]byte(c[:16])}
}

// chainHasher computes the apply chain. Per instance it is SHA-256 of
//
//	previous chain, instance u64, count u32, then per update
//	length u32, encoded update, code u32, length u32, message,
//	0 u8 | 1 u8 length u32 value, count u64
//
// with little-endian numbers. A control entry has count 0, then length u32 and
// the value.
//
// From version 2 of the cluster on only the length of a result's value is hashed, not its
// bytes: a short update may give a large one. The digests of the content cover those.
// The message of a denial, or of a change of users that failed, counts as empty.
// Of a revised update the chain has summaryOf, without the text of a refusal.
type chainHasher struct {
	value Chain
	hash  hash.Hash
	buf   []byte // bytes that are not hashed yet
}

func newChainHasher() chainHasher { return chainHasher{hash: sha256.New()} }

func (c *chainHasher) begin(i core.Instance, updates int) {
	c.hash.Reset()
	if c.buf == nil { // many stores are only opened and read
		c.buf = make([]byte, 0, chainBuffer)
	}
	c.buf = append(c.buf[:0], c.value[:]...)
	c.buf = binary.LittleEndian.AppendUint64(c.buf, uint64(i))
	c.buf = binary.LittleEndian.AppendUint32(c.buf, uint32(updates))
}

// hashUpdate hashes an update and its outcome. If whole is set it hashes value, the bytes of the
// outcome's value; otherwise only their length.
func (c *chainHasher) hashUpdate(update []byte, o *outcome, message string, value []byte, whole bool) {
	c.hashBytes(update)
	c.buf = binary.LittleEndian.AppendUint32(c.buf, uint32(o.Code))
	c.hashBytes([]byte(message))
	switch {
	case !o.some:
		c.buf = append(c.buf, 0)
	case whole:
		c.buf = append(c.buf, 1)
		c.hashBytes(value)
	default:
		c.buf = binary.LittleEndian.AppendUint32(append(c.buf, 1), uint32(o.value.Len()))
	}
	c.buf = binary.LittleEndian.AppendUint64(c.buf, uint64(o.Count))
}

// maxChainedText is the longest text of a failure in the chain before version 2, in bytes.
const maxChainedText = 1 << 20

// chainsValues reports whether the chain covers the values and long failure texts of a batch's
// results, as it does before version 2. The batch's own kind decides, not the cluster's present
// version, so that a replay gives the same chain on every node.
func chainsValues(batch core.Value) bool { return batch.Kind() == core.KindBatch }

// hashBytes hashes the length of b and b. A large b bypasses the buffer. Enough of the buffer
// stays free for the fixed fields between two calls.
func (c *chainHasher) hashBytes(b []byte) {
	c.buf = binary.LittleEndian.AppendUint32(c.buf, uint32(len(b)))
	if len(c.buf)+len(b)+32 <= cap(c.buf) {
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
