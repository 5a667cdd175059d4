package etcdsnapshot

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

// writerSpace implements mvcc.Space in memory.
type writerSpace struct {
	mvcctest.Space
	batches []int // number of keys in each call of GetAll
}

func (s *writerSpace) execute(t *testing.T, r mvcc.Request) mvcc.Result {
	result := mvcc.Execute(s, mvcc.Encode(r))
	require.NoError(t, result.Err())
	return result
}

func (s *writerSpace) GetAll(keys []string) (values [][]byte) {
	s.batches = append(s.batches, len(keys))
	for _, key := range keys {
		value, _ := s.Get(key)
		values = append(values, value)
	}
	return values
}

// writerScratch implements Scratch, and checks that no file grows without a reservation.
type writerScratch struct {
	t       *testing.T
	disk    *simdisk.Mem
	allowed int64 // total size up to which the files may grow
	calls   int
	failAt  int // number of the call of Reserve that fails, or 0
}

func newScratch(t *testing.T) *writerScratch { return &writerScratch{t: t, disk: simdisk.NewMem(0)} }

var errScratchFull = errors.New("the scratch space is full")

func (s *writerScratch) Create() (File, error) { return s.disk.Create("index") }

func (s *writerScratch) Reserve(bytes int64) error {
	size := s.disk.Counters().BytesWritten
	require.LessOrEqual(s.t, size, s.allowed, "the files have outgrown the reservation")
	s.allowed = size + bytes
	s.calls++
	if s.calls == s.failAt {
		return errScratchFull
	}
	return nil
}

// testRunBytes makes the index of scatteredSpace need several runs.
const testRunBytes = 1 << 10

var testSavedAt = time.UnixMilli(1_800_000_000_000)

func (s *writerScratch) write(space *writerSpace) ([]byte, error) {
	w, err := newWriter(space, nil, testSavedAt, s, testRunBytes)
	if err != nil {
		return nil, err
	}
	file, err := writeWithChecksum(w)
	if err != nil {
		return nil, err
	}
	require.EqualValues(s.t, w.Size(), len(file))
	return file, nil
}

// writeWithChecksum returns the complete snapshot file of w.
func writeWithChecksum(w *Writer) ([]byte, error) {
	var file bytes.Buffer
	if err := w.WriteDatabase(&file); err != nil {
		return nil, err
	}
	sum := sha256.Sum256(file.Bytes())
	return append(file.Bytes(), sum[:]...), nil
}

// openWithBolt opens a copy of a database, and checks its consistency.
func openWithBolt(t *testing.T, file []byte) *bolt.DB {
	path := filepath.Join(t.TempDir(), "db")
	require.NoError(t, os.WriteFile(path, file, 0o600))
	db, err := bolt.Open(path, 0, &bolt.Options{NoSync: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, db.Close()) })
	requireConsistent(t, db)
	return db
}

func requireConsistent(t *testing.T, db *bolt.DB) {
	require.NoError(t, db.View(func(tx *bolt.Tx) (all error) {
		for err := range tx.Check() {
			all = errors.Join(all, err)
		}
		return all
	}))
}

// writerOutput holds the contents of a snapshot. It implements mvcc.Saver.
type writerOutput struct {
	revision  int64
	leases    map[int64]int64
	entries   []mvcc.Entry
	deletions []string // keys that are deleted at the revision
}

func (o *writerOutput) Revision(revision int64) error {
	o.revision = revision
	return nil
}

func (o *writerOutput) Lease(l mvcc.Lease) error {
	o.leases[l.ID] = l.TTL
	return nil
}

func (o *writerOutput) Entry(e mvcc.Entry) error {
	e.Value = bytes.Clone(e.Value)
	o.entries = append(o.entries, e)
	return nil
}

// writeAndRead writes a snapshot, and checks it with bbolt and with Read.
func writeAndRead(t *testing.T, space *writerSpace) *writerOutput {
	file, err := newScratch(t).write(space)
	require.NoError(t, err)
	snapshot, err := Read(bytes.NewReader(file), int64(len(file)))
	require.NoError(t, err)
	out := &writerOutput{leases: map[int64]int64{}}
	require.NoError(t, snapshot.Save(out))

	require.NoError(t, openWithBolt(t, file[:len(file)-checksumSize]).View(func(tx *bolt.Tx) error {
		compacted := position{revision: out.revision}.encode()
		require.Equal(t, compacted, tx.Bucket([]byte(bucketMeta)).Get([]byte(metaFinishedCompaction)))
		c := tx.Bucket([]byte(bucketKey)).Cursor()
		key, value := c.Seek(compacted)
		require.NotNil(t, key, "etcdutl finds no change at the revision of the snapshot")
		for ; key != nil; key, value = c.Next() {
			var kv mvccpb.KeyValue
			require.NoError(t, proto.Unmarshal(value, &kv))
			if len(key) > positionSize {
				out.deletions = append(out.deletions, string(kv.Key))
			}
		}
		return nil
	}))
	return out
}

// scatteredSpace returns a key space that needs several runs and batches. The order of its
// revisions differs from that of its keys, and each revision has keys in several runs.
func scatteredSpace(t *testing.T) *writerSpace {
	space := &writerSpace{}
	space.execute(t, mvcc.Grant{ID: 7, TTL: 60})
	space.execute(t, mvcc.Grant{ID: -1, TTL: 90})
	for revision := range 30 {
		var txn mvcc.Txn
		for i := range 10 {
			value := bytes.Repeat([]byte{byte(revision)}, 1+i*i*800)
			txn.Then = append(txn.Then, mvcc.Put{Key: fmt.Sprint(i, "/", revision*7%25), Value: value, Lease: int64(i % 2 * 7)})
		}
		space.execute(t, txn)
	}
	return space
}

func TestWriter_KeepsKeysRevisionsVersionsAndLeases(t *testing.T) {
	space := scatteredSpace(t)
	want := space.execute(t, mvcc.Range{Span: mvcc.Span{Key: "\x00", End: mvcc.NoEnd}})
	got := writeAndRead(t, space)
	require.Equal(t, want.Revision, got.revision)
	require.Equal(t, map[int64]int64{7: 60, -1: 90}, got.leases)
	require.Len(t, got.entries, len(want.Entries))
	require.True(t, reflect.DeepEqual(want.Entries, got.entries))
	require.Empty(t, got.deletions)
}

func TestWriter_KeepsARevisionThatNoKeyHas(t *testing.T) {
	space := &writerSpace{}
	require.EqualValues(t, 1, writeAndRead(t, space).revision, "a new key space")

	for _, key := range []string{"a", "b", "c", "d"} {
		space.execute(t, mvcc.Put{Key: key})
	}
	space.execute(t, mvcc.DeleteRange{Span: mvcc.Span{Key: "d"}})
	revision := space.execute(t, mvcc.DeleteRange{Span: mvcc.Span{Key: "a", End: "c"}}).Revision
	for range 2 {
		got := writeAndRead(t, space)
		require.Equal(t, revision, got.revision)
		require.Len(t, got.entries, 1)
		require.Equal(t, []string{"a", "b"}, got.deletions, "a watch from the revision must see its events")
		// The compaction closes the history segment that holds the events.
		mvcc.Execute(space, mvcc.Encode(mvcc.Compact{Revision: revision}))
	}

	restored := &writerSpace{}
	require.NoError(t, mvcc.Restore(restored, mvcc.Part{Revision: 1 << 50, Last: true}))
	require.EqualValues(t, 1<<50, writeAndRead(t, restored).revision, "a revision that a restore has skipped to")
}

func TestWriter_RefusesAnIncompleteKeySpace(t *testing.T) {
	space := &writerSpace{}
	require.NoError(t, mvcc.Restore(space, mvcc.Part{Revision: 100}))
	_, err := newScratch(t).write(space)
	require.ErrorIs(t, err, mvcc.ErrRestoring)

	unreadable := &writerSpace{Space: mvcctest.Space{Failure: errors.New("the checkpoint was withdrawn")}}
	_, err = newScratch(t).write(unreadable)
	require.ErrorIs(t, err, unreadable.Failure)
}

func TestWriter_StopsWhereverTheSpaceRunsOut(t *testing.T) {
	space := scatteredSpace(t)
	for failAt := 1; ; failAt++ {
		scratch := newScratch(t)
		scratch.failAt = failAt
		_, err := scratch.write(space)
		if scratch.calls < failAt {
			require.NoError(t, err)
			require.Greater(t, failAt, 2)
			return
		}
		require.ErrorIs(t, err, errScratchFull)
	}
}

// closedOutput is an io.Writer that fails.
type closedOutput struct{}

func (closedOutput) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

func TestWriter_KeepsNoValuesOnDiskAndLoadsThemAsItWrites(t *testing.T) {
	space := scatteredSpace(t)
	scratch := newScratch(t)
	w, err := newWriter(space, nil, testSavedAt, scratch, testRunBytes)
	require.NoError(t, err)
	require.Empty(t, space.batches)
	require.Less(t, scratch.disk.Counters().BytesWritten, w.Size()/500)

	require.ErrorIs(t, w.WriteDatabase(closedOutput{}), io.ErrClosedPipe)
	require.Len(t, space.batches, 1)
	require.Greater(t, w.Size(), int64(2*loadBytes))

	space.Failure = errors.New("the checkpoint was withdrawn")
	require.ErrorIs(t, w.WriteDatabase(io.Discard), space.Failure)
}

// The sizes are those at which a branch or a level is added.
func TestBuilder_BoltCanReadAndEmptyTreesOfAnyHeight(t *testing.T) {
	const twoLevels = (branchChildren + minBranchChildren) * branchChildren
	sizes := []int{0, 1, 2, branchChildren + 1, branchChildren + 2, 2*branchChildren + 1}
	if !testing.Short() {
		sizes = append(sizes, twoLevels+2)
	}
	value := make([]byte, 950)
	keyOf := func(i int) []byte { return position{revision: int64(i)}.encode() }
	for _, leaves := range sizes {
		keys := leaves * minLeafEntries
		w := &Writer{space: &writerSpace{}}
		fill := func(tree *treeBuilder) error {
			for i := range keys {
				tree.put(keyOf(i), value)
			}
			return nil
		}
		counted, err := w.build(newBuilder(nil), fill)
		require.NoError(t, err)
		var file bytes.Buffer
		b := newBuilder(bufio.NewWriter(&file))
		b.writeHeaders(counted)
		_, err = w.build(b, fill)
		require.NoError(t, errors.Join(err, b.out.Flush()))

		db := openWithBolt(t, file.Bytes())
		// Deleting the last keys first makes bbolt rebalance the smallest branches.
		for _, keep := range []int{max(keys-minLeafEntries, 0), 0} {
			require.NoError(t, db.Update(func(tx *bolt.Tx) error {
				bucket := tx.Bucket([]byte(bucketKey))
				require.Equal(t, keys, bucket.Stats().KeyN)
				for ; keys > keep; keys-- {
					if bucket.Get(keyOf(keys-1)) == nil {
						return fmt.Errorf("key %d is missing from a tree of %d leaves", keys-1, leaves)
					}
					if err := bucket.Delete(keyOf(keys - 1)); err != nil {
						return err
					}
				}
				return nil
			}))
			requireConsistent(t, db)
		}
	}
}
