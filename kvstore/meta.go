package kvstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/le"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// meta holds the store's state other than its entries and the contents of tree.Meta.Extra (see
// encodeExtra). It is saved in tree.Meta.State with every checkpoint, in little-endian byte
// order:
//
//	+---------+------+-------------+-------+---------+-------+----------------+--------------------------+
//	| version | flags| incarnation | chain | entries | bytes | setting        | digests                  |
//	|   u8=1  |  u8  |   16 bytes  |  32   |   u64   |  u64  | len u16, bytes | count u8, (u64, 16 bytes)|
//	+---------+------+-------------+-------+---------+-------+----------------+--------------------------+
//
// Flag 1 marks a checkpoint at a freeze point, and flag 2 indicates that a setting is present.
// Flag 4 indicates that the fence (round u64, member u32) follows the setting. Flag 8 indicates that
// the revision floor (u64) follows, which only a recovered cluster has. Flag 16 indicates that the
// clock (time u64, elapsed nanoseconds u64) follows. It is set once the log has a stamp.
//
// The digests do not include the content digest of the checkpoint itself, which is computed from
// the sums in the tree. If the setting is long, the oldest digests are omitted so that the encoding
// fits in the page.
type meta struct {
	// incarnation identifies the log directory that the store belongs to, or is zero if there is
	// none.
	incarnation core.Incarnation
	// atFreezePoint is true if the checkpoint was taken at a freeze point, an instance at which all
	// nodes checkpoint.
	atFreezePoint  bool
	chain          Chain
	entries        uint64 // entries written since the last cluster-wide checkpoint
	bytes          uint64 // bytes written since the last cluster-wide checkpoint
	log            core.LogState
	revisionFloor  int64 // see Store.RevisionFloor
	contentDigests []core.Digest
}

// keptContentDigests is the number of recent content digests that are kept for comparison with
// other nodes.
const keptContentDigests = 16

const (
	metaVersion     = 1
	metaFreezePoint = 1
	metaSetting     = 2
	metaFence       = 4
	metaFloor       = 8
	metaClock       = 16
	metaClockBytes  = 8 + 8
	metaFloorBytes  = 8
	metaFenceBytes  = 8 + 4
	metaHeader      = 2 + 16 + 32 + 8 + 8
	metaDigestBytes = 8 + 16
)

// errMeta is wrapped by every error that decodeMeta returns.
var errMeta = errors.New("kvstore: malformed checkpoint metadata")

func (m *meta) encode() []byte {
	order := binary.LittleEndian
	flags := byte(0)
	if m.atFreezePoint {
		flags |= metaFreezePoint
	}
	if m.log.Setting != nil {
		flags |= metaSetting
	}
	if !m.log.Fence.IsZero() {
		flags |= metaFence
	}
	if m.revisionFloor != 0 {
		flags |= metaFloor
	}
	if m.log.Clock.Time != 0 {
		flags |= metaClock
	}
	const fixedBytes = metaHeader + 3 + metaFenceBytes + metaFloorBytes + metaClockBytes
	b := append(make([]byte, 0, fixedBytes+len(m.log.Setting)+len(m.contentDigests)*metaDigestBytes), metaVersion, flags)
	b = append(append(b, m.incarnation[:]...), m.chain[:]...)
	b = order.AppendUint64(order.AppendUint64(b, m.entries), m.bytes)
	b = append(order.AppendUint16(b, uint16(len(m.log.Setting))), m.log.Setting...)
	if !m.log.Fence.IsZero() {
		b = order.AppendUint32(order.AppendUint64(b, m.log.Fence.Round), uint32(m.log.Fence.Member))
	}
	if m.revisionFloor != 0 {
		b = order.AppendUint64(b, uint64(m.revisionFloor))
	}
	if m.log.Clock.Time != 0 {
		b = order.AppendUint64(order.AppendUint64(b, uint64(m.log.Clock.Time)), uint64(m.log.Clock.Elapsed))
	}
	fitting := (tree.MaxState - len(b) - 1) / metaDigestBytes
	digests := m.contentDigests[max(0, len(m.contentDigests)-fitting):]
	b = append(b, byte(len(digests)))
	for _, digest := range digests {
		b = append(order.AppendUint64(b, uint64(digest.Instance)), digest.Sum[:]...)
	}
	return b
}

func decodeMeta(b []byte) (meta, error) {
	r := le.Reader{Rest: b}
	version := r.U8()
	flags := r.U8()
	if version != metaVersion || flags&^(metaFreezePoint|metaSetting|metaFence|metaFloor|metaClock) != 0 {
		return meta{}, fmt.Errorf("%w: unsupported version %d or flags %#x", errMeta, version, flags)
	}
	m := meta{atFreezePoint: flags&metaFreezePoint != 0}
	copy(m.incarnation[:], r.Take(len(m.incarnation)))
	copy(m.chain[:], r.Take(len(m.chain)))
	m.entries = r.U64()
	m.bytes = r.U64()
	size := int(r.U16())
	if flags&metaSetting != 0 {
		m.log.Setting = append([]byte{}, r.Take(size)...)
	}
	if flags&metaFence != 0 {
		m.log.Fence = core.Ballot{Round: r.U64(), Member: core.MemberID(r.U32())}
	}
	if flags&metaFloor != 0 {
		m.revisionFloor = int64(r.U64())
	}
	if flags&metaClock != 0 {
		m.log.Clock = core.LogClock{Time: core.WallTime(r.U64()), Elapsed: time.Duration(r.U64())}
	}
	for range r.U8() {
		digest := core.Digest{Instance: core.Instance(r.U64()), Kind: core.DigestContent}
		copy(digest.Sum[:], r.Take(len(digest.Sum)))
		m.contentDigests = append(m.contentDigests, digest)
	}
	switch {
	case !r.Done() || size != len(m.log.Setting) || size > core.MaxSettingBytes ||
		len(m.contentDigests) > keptContentDigests:
		return meta{}, fmt.Errorf("%w: invalid lengths (a setting of %d bytes and %d digests in %d bytes)",
			errMeta, size, len(m.contentDigests), len(b))
	case flags&metaFence != 0 && m.log.Fence.IsZero():
		return meta{}, fmt.Errorf("%w: the fence is present but zero", errMeta)
	case flags&metaFloor != 0 && m.revisionFloor <= 0:
		return meta{}, fmt.Errorf("%w: invalid revision floor %d", errMeta, m.revisionFloor)
	case flags&metaClock != 0 && (m.log.Clock.Time <= 0 || m.log.Clock.Elapsed < 0):
		return meta{}, fmt.Errorf("%w: invalid clock (time %d, elapsed %d)", errMeta, m.log.Clock.Time, m.log.Clock.Elapsed)
	}
	return m, nil
}

// withDigest returns a copy of digests with m appended, keeping only the newest keptContentDigests
// elements.
func withDigest(digests []core.Digest, m core.Digest) []core.Digest {
	digests = append(slices.Clone(digests), m)
	return digests[max(0, len(digests)-keptContentDigests):]
}
