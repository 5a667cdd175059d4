package kvstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// meta is what a state holds besides its entries and its policy (tree.Meta.Extra).
// It is stored with every checkpoint (tree.Meta.State), little-endian:
//
//	+---------+------+-------------+-------+---------+-------+----------------+--------------------------+
//	| version | flags| incarnation | chain | entries | bytes | setting        | digests                  |
//	|   u8=1  |  u8  |   16 bytes  |  32   |   u64   |  u64  | len u16, bytes | count u8, (u64, 16 bytes)|
//	+---------+------+-------------+-------+---------+-------+----------------+--------------------------+
//
// flags: 1 a freeze point; 2 there is a setting. The content digest of the
// checkpoint itself isn't among the digests: the tree's own sums give it. Beside a long
// setting the oldest digests are left out, so that all fits the page.
type meta struct {
	incarnation    core.Incarnation // of the log directory that it belongs to; zero: none yet
	atFreezePoint  bool             // the checkpoint's instance is a freeze point
	chain          Chain
	entries        uint64 // entries written since the last freeze point
	bytes          uint64 // bytes of their keys and values
	setting        []byte // core.Setting, encoded; nil: none
	contentDigests []core.Digest
}

// keptContentDigests is how many of the latest freeze points keep their content digest.
const keptContentDigests = 16

const (
	metaVersion     = 1
	metaFreezePoint = 1
	metaSetting     = 2
	metaHeader      = 2 + 16 + 32 + 8 + 8
	metaDigestBytes = 8 + 16
)

// errMeta is given for bytes that are no meta.
var errMeta = errors.New("kvstore: malformed meta state")

func (m *meta) encode() []byte {
	le := binary.LittleEndian
	flags := byte(0)
	if m.atFreezePoint {
		flags |= metaFreezePoint
	}
	if m.setting != nil {
		flags |= metaSetting
	}
	b := append(make([]byte, 0, metaHeader+3+len(m.setting)+len(m.contentDigests)*metaDigestBytes), metaVersion, flags)
	b = append(append(b, m.incarnation[:]...), m.chain[:]...)
	b = le.AppendUint64(le.AppendUint64(b, m.entries), m.bytes)
	b = append(le.AppendUint16(b, uint16(len(m.setting))), m.setting...)
	fitting := (tree.MaxState - len(b) - 1) / metaDigestBytes
	digests := m.contentDigests[max(0, len(m.contentDigests)-fitting):]
	b = append(b, byte(len(digests)))
	for _, digest := range digests {
		b = append(le.AppendUint64(b, uint64(digest.Instance)), digest.Sum[:]...)
	}
	return b
}

func decodeMeta(b []byte) (meta, error) {
	le := binary.LittleEndian
	if len(b) < metaHeader+3 {
		return meta{}, fmt.Errorf("%w: %d bytes", errMeta, len(b))
	}
	if b[0] != metaVersion || b[1]&^(metaFreezePoint|metaSetting) != 0 {
		return meta{}, fmt.Errorf("%w: version %d, flags %#x", errMeta, b[0], b[1])
	}
	m := meta{atFreezePoint: b[1]&metaFreezePoint != 0, incarnation: core.Incarnation(b[2:18]), chain: Chain(b[18:50]),
		entries: le.Uint64(b[50:]), bytes: le.Uint64(b[58:])}
	size := int(le.Uint16(b[66:]))
	rest := b[68:]
	if size > core.MaxSettingBytes || size >= len(rest) || size > 0 && b[1]&metaSetting == 0 {
		return meta{}, fmt.Errorf("%w: setting of %d bytes", errMeta, size)
	}
	if b[1]&metaSetting != 0 {
		m.setting = append(make([]byte, 0, size), rest[:size]...)
	}
	count := int(rest[size])
	rest = rest[size+1:]
	if count > keptContentDigests || len(rest) != count*metaDigestBytes {
		return meta{}, fmt.Errorf("%w: %d marks in %d bytes", errMeta, count, len(rest))
	}
	for ; count > 0; count-- {
		m.contentDigests = append(m.contentDigests, core.Digest{Instance: core.Instance(le.Uint64(rest)), Kind: core.DigestContent, Sum: [16]byte(rest[8:24])})
		rest = rest[metaDigestBytes:]
	}
	return m, nil
}

// withDigest returns a copy of digests with m appended, cut to the newest keptContentDigests.
func withDigest(digests []core.Digest, m core.Digest) []core.Digest {
	digests = append(slices.Clone(digests), m)
	return digests[max(0, len(digests)-keptContentDigests):]
}
