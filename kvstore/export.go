package kvstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// A snapshot is logical: its entries in ascending order, so that the receiver
// builds a dense file of its own.
//
// Manifest, little-endian; the meta's incarnation is zero:
//
//	+---------+----------+------+--------+--------+---------+-------+--------+--------+
//	| version | instance | keys | sum hi | sum lo | meta    | meta  | policy | CRC32C |
//	|   u8    |   u64    | u64  |  u64   |  u64   | len u16 | bytes | bytes  |  u32   |
//	+---------+----------+------+--------+--------+---------+-------+--------+--------+
//
// The version is 1 if the policy is empty, else 2. With the revised key space it is 3: keys and sum of
// the second tree stand before the policy, and each key in a chunk has one byte in front, which says
// its tree. So the snapshot is still one ascending list, and a key still says where to resume.
//
// Chunk; its CRC covers what comes after it:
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
	policy  []byte       // auth.Policy, encoded
	second  *tree.Totals // nil: there is one tree
}

// What keys begin with in a snapshot of two trees.
const (
	firstTreeTag  = "\x00"
	secondTreeTag = "\x01"
)

const twoTreesManifest = 3 // its version

var (
	errManifest = errors.New("kvstore: malformed manifest of a snapshot")
	errChunk    = errors.New("kvstore: malformed chunk of a snapshot")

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
		return manifest{}, fmt.Errorf("%w: %d bytes", errManifest, len(b))
	}
	body := b[:len(b)-4]
	if crc32.Checksum(body, castagnoli) != le.Uint32(b[len(body):]) {
		return manifest{}, fmt.Errorf("%w: bad checksum", errManifest)
	}
	metaEnd := manifestHeader + int(le.Uint16(body[manifestHeader-2:]))
	if metaEnd > len(body) {
		return manifest{}, fmt.Errorf("%w: meta state cut short", errManifest)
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
	_, err := auth.Decode(m.policy)
	if err == nil {
		m.meta, err = decodeMeta(body[manifestHeader:metaEnd])
	}
	if err != nil {
		return manifest{}, fmt.Errorf("%w: %w", errManifest, err)
	}
	return m, nil
}

// export is a checkpoint that is read for a peer.
type export struct {
	root        *tree.Root
	file        *file
	manifest    manifest
	failedReads *atomic.Uint64 // points to Store.failedReads
}

// Export implements core.StateMachine.
func (s *Store) Export() core.Export {
	o := &s.owner
	if o.file == nil || o.checkpointErr != nil {
		return nil
	}
	root := o.file.tree.Root()
	m, err := decodeMeta(root.Meta().State)
	if err != nil {
		panic(fmt.Sprintf("kvstore: own meta state: %v", err)) // it was decoded or written by this process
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
	w := chunkWriter{chunk: make([]byte, chunkHeader, chunkHeader+min(limit, 1<<20)), last: after, limit: limit, lowestKey: string(after)}
	if !begin {
		w.lowestKey += "\x00" // the first key above it
	}
	if e.manifest.second == nil {
		done, err = w.fill(e.root, "")
	} else if done, err = w.fill(e.root, firstTreeTag); done && err == nil {
		done, err = w.fill(e.root.Second(), secondTreeTag)
	}
	if err != nil {
		e.failedReads.Add(1)
		return nil, nil, false, err
	}
	finishChunk(w.chunk, w.count)
	return w.chunk, w.last, done, nil
}

// chunkWriter fills one chunk.
type chunkWriter struct {
	lowestKey   string // the lowest key that it may hold
	limit       int
	chunk, last []byte
	count       uint32
}

// fill adds the entries of a tree, each key behind the tag, and reports whether it has come to their end.
func (w *chunkWriter) fill(root *tree.Root, tag string) (done bool, err error) {
	from, inside := strings.CutPrefix(max(w.lowestKey, tag), tag)
	if !inside {
		return true, nil // earlier chunks had all of this tree
	}
	c := root.Cursor()
	at := c.SeekGE(from)
	for ; at; at = c.Next() {
		key := c.Key()
		if size := entryHeader + len(tag) + len(key) + c.ValueLen(); w.count > 0 && len(w.chunk)+size > w.limit {
			break
		}
		value := c.Value()
		if c.Err() != nil {
			break
		}
		w.last = append(append(make([]byte, 0, len(tag)+len(key)), tag...), key...)
		w.chunk = appendEntry(w.chunk, w.last, value)
		w.count++
	}
	return !at, c.Err()
}

func appendEntry(chunk, key, value []byte) []byte {
	chunk = binary.LittleEndian.AppendUint32(chunk, uint32(len(key)))
	chunk = binary.LittleEndian.AppendUint32(chunk, uint32(len(value)))
	return append(append(chunk, key...), value...)
}

// finishChunk fills in the chunk's header: count and checksum.
func finishChunk(chunk []byte, count uint32) {
	binary.LittleEndian.PutUint32(chunk[4:], count)
	binary.LittleEndian.PutUint32(chunk, crc32.Checksum(chunk[4:], castagnoli))
}

// eachEntry calls fn with the entries of a chunk until one gives an error; values
// are slices of the chunk.
func eachEntry(b []byte, fn func(key string, value []byte) error) error {
	le := binary.LittleEndian
	if len(b) < chunkHeader || crc32.Checksum(b[4:], castagnoli) != le.Uint32(b) {
		return fmt.Errorf("%w: bad checksum over %d bytes", errChunk, len(b))
	}
	rest := b[chunkHeader:]
	for range le.Uint32(b[4:]) {
		if len(rest) < entryHeader {
			return fmt.Errorf("%w: entry cut short", errChunk)
		}
		keyLen := uint64(le.Uint32(rest))
		valueLen := uint64(le.Uint32(rest[4:]))
		rest = rest[entryHeader:]
		if keyLen+valueLen > uint64(len(rest)) {
			return fmt.Errorf("%w: entry cut short", errChunk)
		}
		if err := fn(string(rest[:keyLen]), rest[keyLen:keyLen+valueLen]); err != nil {
			return err
		}
		rest = rest[keyLen+valueLen:]
	}
	if len(rest) > 0 {
		return fmt.Errorf("%w: %d bytes behind its entries", errChunk, len(rest))
	}
	return nil
}

// checkChunk verifies a chunk's format and that its keys ascend, from above last if some is set.
func checkChunk(b []byte, last string, some bool) error {
	return eachEntry(b, func(key string, _ []byte) error {
		if some && key <= last {
			return fmt.Errorf("%w: key %.40q comes after %.40q", errChunk, key, last)
		}
		last = key
		some = true
		return nil
	})
}
