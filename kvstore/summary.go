package kvstore

import (
	"cmp"
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// Summary describes the state in a snapshot.
type Summary struct {
	Instance core.Instance
	core.LogState
	Chain  Chain
	Keys   uint64 // number of native keys
	Users  int
	Policy *auth.Policy // nil if there are no users
	MVCC   bool         // whether the feature "revisions" is enabled
	// Entries is the number of entries in the snapshot's chunks, including the history of the MVCC
	// store.
	Entries uint64
}

// Summarize decodes the manifest of a snapshot (see core.Export).
func Summarize(manifest []byte) (Summary, error) {
	m, err := decodeManifest(manifest)
	if err != nil {
		return Summary{}, err
	}
	policy, _, err := decodeExtra(m.policy)
	if err != nil {
		return Summary{}, err
	}
	s := Summary{Instance: m.applied, LogState: m.meta.log, Chain: m.meta.chain, Keys: m.keys, Entries: m.keys,
		Users: policy.Len(), Policy: policy}
	if m.second != nil {
		s.MVCC = true
		s.Entries += m.second.Keys
	}
	return s, nil
}

// ExportCounters reads the counters of the MVCC store in e, which must come from Store.Export. They
// are zero if the MVCC store is disabled. The call may read from the disk.
func ExportCounters(e core.Export) (mvcc.Counters, error) {
	m, err := decodeManifest(e.Manifest())
	if err != nil || m.second == nil {
		return mvcc.Counters{}, err
	}
	r := ExportedMVCC(e)
	counters, err := mvcc.ReadCounters(r)
	return counters, cmp.Or(r.Err(), err)
}

// SnapshotCheck makes the same checks on a snapshot as an import does, but writes no file.
type SnapshotCheck struct {
	manifest      manifest
	first, second tree.Totals
	chunks        chunkReader
	scratch       []byte
}

// NewSnapshotCheck starts to check the snapshot with the given manifest.
func NewSnapshotCheck(manifest []byte) (*SnapshotCheck, error) {
	m, err := decodeManifest(manifest)
	return &SnapshotCheck{manifest: m}, err
}

// Add checks the next chunk.
func (c *SnapshotCheck) Add(chunk []byte) error {
	return c.chunks.each(chunk, c.manifest.second != nil, c.addEntry)
}

func (c *SnapshotCheck) addEntry(second bool, key string, value []byte) error {
	totals := &c.first
	digestOf := tree.EntryDigest
	if second {
		totals = &c.second
		digestOf = tree.SecondEntryDigest
	}
	var digest tree.Digest
	digest, c.scratch = digestOf(c.scratch, key, value)
	totals.Keys++
	totals.Sum = totals.Sum.Add(digest)
	return nil
}

// Finish returns an error that wraps core.ErrSnapshot if the entries differ from the manifest in
// their number or their digest.
func (c *SnapshotCheck) Finish() error {
	m := &c.manifest
	if c.first != (tree.Totals{Keys: m.keys, Sum: m.sum}) || m.second != nil && c.second != *m.second {
		return core.ErrSnapshot
	}
	return nil
}

// ChunkEntries returns the number of entries in a chunk of a snapshot.
func ChunkEntries(chunk []byte) int {
	if len(chunk) < chunkHeader {
		return 0
	}
	return int(binary.LittleEndian.Uint32(chunk[4:]))
}

// EmptyChunk returns a chunk of a snapshot that has no entries.
func EmptyChunk() []byte {
	chunk := make([]byte, chunkHeader)
	finishChunk(chunk, 0)
	return chunk
}
