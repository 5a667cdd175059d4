package kvstore

import (
	"bytes"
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
	// errChunk wraps core.ErrSnapshot, so that a restore treats it as damage and tries an older backup.
	errChunk = fmt.Errorf("%w: malformed chunk", core.ErrSnapshot)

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
	ahead       entryBatch
	closed      bool
}

// maxBatchChunks is the maximum number of chunks that an export loads together. The values of
// neighboring keys are adjacent in the file if the same checkpoint wrote them. One chunk contains only
// a few values from each checkpoint, so several chunks together need far fewer reads.
const maxBatchChunks = 8

// entryBatch holds entries that an export has loaded before they were requested.
type entryBatch struct {
	from    string // tagged key at which the next consecutive chunk starts
	entries []byte // encoded entries from that key on
	final   bool   // true if no entry of the checkpoint follows entries
	chunks  int    // size of the last batch, in chunks
	buffer  chunkWriter
}

// nextChunk returns the length, the count and the last key of the entries that form the next chunk.
// complete is false if entries that are not loaded yet might belong to that chunk.
func (b *entryBatch) nextChunk(limit int) (length int, count uint32, last []byte, complete bool) {
	for rest := b.entries; len(rest) > 0; count++ {
		key, _, after, _ := cutEntry(rest) // b.buffer has encoded the entry
		end := len(b.entries) - len(after)
		if count > 0 && chunkHeader+end > limit {
			return length, count, last, true
		}
		length = end
		last = key
		rest = after
	}
	return length, count, last, b.final || count > 0 && chunkHeader+length >= limit
}

// Export implements core.Snapshotter.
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
	// A second call would release the reference of another reader, whose pages could then be reused.
	assert(!e.closed, "an export is closed only once")
	e.closed = true
	e.root.Release()
	e.file.views.Add(-1)
}

// Read implements core.Export.
func (e *export) Read(after []byte, begin bool, limit int) (chunk, last []byte, done bool, err error) {
	assert(!e.closed, "an export is read only while it is open")
	from := string(after)
	if !begin {
		from += "\x00" // the immediate successor of the last key sent
	}
	b := &e.ahead
	if from != b.from {
		*b = entryBatch{from: from, buffer: b.buffer}
	}
	length, count, last, complete := b.nextChunk(limit)
	if !complete {
		if err := e.loadBatch(limit); err != nil {
			e.failedReads.Add(1)
			e.ahead = entryBatch{}
			return nil, nil, false, err
		}
		length, count, last, _ = b.nextChunk(limit)
	}
	chunk = append(make([]byte, chunkHeader, chunkHeader+length), b.entries[:length]...)
	finishChunk(chunk, count)
	last = bytes.Clone(last)
	if count == 0 {
		last = after
	}
	b.from = string(last) + "\x00"
	b.entries = b.entries[length:]
	done = b.final && len(b.entries) == 0
	if done {
		e.ahead = entryBatch{}
	}
	return chunk, last, done, nil
}

// loadBatch replaces the entries of e.ahead. The batches double in size while the caller asks for
// consecutive chunks, so that a caller that jumps between positions causes no unnecessary reads.
func (e *export) loadBatch(chunkLimit int) (err error) {
	b := &e.ahead
	b.chunks = min(max(2*b.chunks, 1), maxBatchChunks)
	w := &b.buffer
	w.reset(max(chunkLimit, min(chunkLimit, copyChunk)*b.chunks))
	if e.manifest.second == nil {
		b.final, err = w.fill(e.root, "", b.from, "")
	} else {
		b.final, err = w.fill(e.root, firstTreeTag, b.from, "")
		if b.final && err == nil {
			b.final, err = w.fill(e.root.Second(), secondTreeTag, b.from, "")
		}
	}
	b.entries = w.chunk[chunkHeader:]
	return err
}
