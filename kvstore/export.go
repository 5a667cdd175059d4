package kvstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// manifest describes a snapshot. A snapshot is a logical copy of the store: it lists the entries in
// ascending key order, and the receiver builds its own compact file from them.
//
// The manifest is encoded in little-endian byte order. The incarnation in its meta field is zero.
//
//	+---------+----------+------+--------+--------+---------+-------+--------+--------+
//	| version | instance | keys | sum hi | sum lo | meta    | meta  | policy | CRC32C |
//	|   u8    |   u64    | u64  |  u64   |  u64   | len u16 | bytes | bytes  |  u32   |
//	+---------+----------+------+--------+--------+---------+-------+--------+--------+
//
// The version is 1 if the policy is empty, 2 if it is not, and 3 if the MVCC store is enabled. In
// version 3, the key count and sum of the MVCC tree precede the policy, and each key in a chunk is
// prefixed with one byte that identifies its tree. The snapshot thus remains a single sorted list,
// and a transfer can still be resumed from a key.
//
// The entries are sent in chunks. The CRC covers the rest of the chunk.
//
//	+--------+-------+----------------------------------------------------+
//	| CRC32C | count | per entry: key length u32, value length u32, bytes |
//	|  u32   |  u32  |                                                    |
//	+--------+-------+----------------------------------------------------+
type manifest struct {
	applied core.Instance
	keys    uint64
	sum     Digest
	meta    meta
	policy  []byte       // the policy and the unfinished loads (see encodeExtra)
	second  *tree.Totals // totals of the MVCC tree, or nil if there is none
}

// In a snapshot that contains two trees, each key is prefixed with the tag of its tree.
const (
	firstTreeTag  = "\x00"
	secondTreeTag = "\x01"
)

// twoTreesManifest is the manifest version of a snapshot that includes the MVCC tree.
const twoTreesManifest = 3

var (
	errManifest = errors.New("kvstore: malformed snapshot manifest")
	errChunk    = errors.New("kvstore: malformed snapshot chunk")

	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

const (
	manifestHeader = 1 + 4*8 + 2
	chunkHeader    = 8
	entryHeader    = 8
)

func (m *manifest) version() byte {
	switch {
	case m.second != nil:
		return twoTreesManifest
	case len(m.policy) > 0:
		return 2
	default:
		return 1
	}
}

func (m *manifest) encode() []byte {
	le := binary.LittleEndian
	state := m.meta.encode()
	b := append(make([]byte, 0, manifestHeader+len(state)+len(m.policy)+4), m.version())
	b = appendTotals(le.AppendUint64(b, uint64(m.applied)), tree.Totals{Keys: m.keys, Sum: m.sum})
	b = append(le.AppendUint16(b, uint16(len(state))), state...)
	if m.second != nil {
		b = appendTotals(b, *m.second)
	}
	b = append(b, m.policy...)
	return le.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeManifest(b []byte) (manifest, error) {
	le := binary.LittleEndian
	if len(b) < manifestHeader+4 {
		return manifest{}, fmt.Errorf("%w: too short (%d bytes)", errManifest, len(b))
	}
	body := b[:len(b)-4]
	if crc32.Checksum(body, castagnoli) != le.Uint32(b[len(body):]) {
		return manifest{}, fmt.Errorf("%w: bad checksum", errManifest)
	}
	metaEnd := manifestHeader + int(le.Uint16(body[manifestHeader-2:]))
	if metaEnd > len(body) {
		return manifest{}, fmt.Errorf("%w: truncated metadata", errManifest)
	}
	first := readTotals(body[9:])
	rest := body[metaEnd:]
	m := manifest{applied: core.Instance(le.Uint64(body[1:])), keys: first.Keys, sum: first.Sum}
	if b[0] == twoTreesManifest && len(rest) >= totalsBytes {
		m.second = new(readTotals(rest))
		rest = rest[totalsBytes:]
	}
	m.policy = append([]byte(nil), rest...)
	if b[0] != m.version() {
		return manifest{}, fmt.Errorf("%w: version %d with a policy of %d bytes", errManifest, b[0], len(m.policy))
	}
	_, _, err := decodeExtra(m.policy)
	if err == nil {
		m.meta, err = decodeMeta(body[manifestHeader:metaEnd])
	}
	if err != nil {
		return manifest{}, fmt.Errorf("%w: %w", errManifest, err)
	}
	return m, nil
}

// export implements core.Export. It reads a checkpoint in chunks, for example to send it to a peer.
type export struct {
	root        *tree.Root
	file        *file
	manifest    manifest
	failedReads *atomic.Uint64 // counter of failed reads, shared with the Store
}

// Export implements core.StateMachine.
func (s *Store) Export() core.Export {
	o := &s.owner
	if o.file == nil || o.checkpointErr != nil && s.Damage() == nil && !s.readOnly {
		return nil
	}
	root := o.file.tree.Root()
	m, err := decodeMeta(root.Meta().State)
	if err != nil {
		// unreachable, because this process decoded or wrote the metadata
		panic(fmt.Sprintf("kvstore: cannot decode the metadata of the open store file: %v", err))
	}
	m.incarnation = core.Incarnation{}
	o.file.views.Add(1)
	e := &export{root: root, file: o.file, failedReads: &s.failedReads, manifest: manifest{applied: root.Meta().Applied, keys: root.Keys(), sum: root.Sum(), meta: m, policy: root.Meta().Extra}}
	if root.Meta().TwoTrees {
		e.manifest.second = new(root.Second().Totals())
	}
	return e
}

// Instance implements core.Export.
func (e *export) Instance() core.Instance { return e.manifest.applied }

// Manifest implements core.Export.
func (e *export) Manifest() []byte { return e.manifest.encode() }

// Close implements core.Export.
func (e *export) Close() {
	e.root.Release()
	e.file.views.Add(-1)
}

// Read implements core.Export.
func (e *export) Read(after []byte, begin bool, limit int) (chunk, last []byte, done bool, err error) {
	from := string(after)
	if !begin {
		from += "\x00" // the immediate successor of the last key sent
	}
	var w chunkWriter
	w.reset(limit)
	if e.manifest.second == nil {
		done, err = w.fill(e.root, "", from, "")
	} else {
		done, err = w.fill(e.root, firstTreeTag, from, "")
		if done && err == nil {
			done, err = w.fill(e.root.Second(), secondTreeTag, from, "")
		}
	}
	if err != nil {
		e.failedReads.Add(1)
		return nil, nil, false, err
	}
	finishChunk(w.chunk, w.count)
	if w.count == 0 {
		return w.chunk, after, done, nil
	}
	return w.chunk, w.last, done, nil
}
