package tree

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// counted counts the reads of a file.
type counted struct {
	disk.File
	reads, bytes int
	waits        int   // calls that wait for the disk: single reads and batches
	fail         error // returned by every read of more than a page
}

func (f *counted) ReadAt(p []byte, off int64) (int, error) {
	f.waits++
	f.reads++
	f.bytes += len(p)
	if f.fail != nil && len(p) > PageSize {
		return 0, f.fail
	}
	return f.File.ReadAt(p, off)
}

func (f *counted) ReadBatch(reads []disk.Read) {
	waits := f.waits
	disk.ReadBatch(struct{ disk.File }{f}, reads)
	f.waits = waits + 1
}

// wide creates a tree of about 800 leaves in a file that counts reads.
func wide(t *testing.T) (*Tree, *counted) {
	d := simdisk.NewMem(0)
	tr, err := Create(d, file, metaAt(0), Options{})
	require.NoError(t, err)
	require.NoError(t, finish(tr, tr.Begin(metaAt(1), &changes{edits: ascending(24_000, 100)})))
	require.NoError(t, tr.Close())
	f, err := d.Open(file)
	require.NoError(t, err)
	c := &counted{File: f}
	tr, err = open(d, c, Options{Cache: NewCache(1)})
	require.NoError(t, err)
	c.reads, c.bytes = 0, 0
	return tr, c
}

// A checkpoint that visits all leaves reads many at once, and a checkpoint of a single change reads
// only its path. Neither depends on a read that fails.
func TestCheckpoint_ReadsNeighboursAtOnce(t *testing.T) {
	tr, f := wide(t)
	require.NoError(t, finish(tr, tr.Begin(metaAt(2), &changes{edits: ascending(24_000, 90)})))
	require.Less(t, f.reads, 60)
	require.Less(t, f.bytes, 900*PageSize)

	tr, f = wide(t)
	require.NoError(t, finish(tr, tr.Begin(metaAt(2), &changes{edits: ascending(12_000, 90)[11_999:]})))
	require.LessOrEqual(t, f.bytes, 4*PageSize)

	tr, f = wide(t)
	f.fail = disk.ErrIO
	require.NoError(t, finish(tr, tr.Begin(metaAt(2), &changes{edits: ascending(24_000, 90)})))
	require.Greater(t, f.reads, 700)
	require.EqualValues(t, 24_000, tr.newest().root.keys)
}

func TestRoot_FindAllReadsLeavesInBatchesAndDoesNotCacheThem(t *testing.T) {
	tr, f := wide(t)
	root := tr.Root()
	defer root.Release()
	root.f.cache = NewCache(16 << 20)
	edits := ascending(24_000, 100)
	keys := []string{"missing"}
	for k := range 1000 {
		keys = append(keys, edits[k*7919%len(edits)].Key)
	}

	values, err := root.FindAll(keys)
	require.NoError(t, err)
	require.Less(t, f.waits, 20)
	for _, key := range keys {
		leaf, err := root.leafRef(key)
		require.NoError(t, err)
		require.False(t, root.f.cache.has(root.f.tree, leaf), "the leaf of %s is in the cache", key)
	}
	for k, key := range keys {
		want, _, err := root.Get(key)
		require.NoError(t, err)
		got, err := values[k].Read()
		require.NoError(t, err)
		require.Equal(t, want, got, key)
	}
}
